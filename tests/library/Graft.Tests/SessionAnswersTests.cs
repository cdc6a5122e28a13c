using Graft.Consensus;

namespace Graft.Tests;

public sealed class SessionAnswersTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1, 3)]
    [InlineData(2, 40)]
    [InlineData(3, 500)]
    public void The_responses_match_those_of_a_sorted_dictionary(int seed, int spread)
    {
        var random = new Random(seed);
        var answers = new SessionAnswers();
        var expected = new SortedDictionary<ulong, SessionAnswer>();

        for (int step = 0; step < 2000; step++)
        {
            ulong sequence = (ulong)((step / 4) + random.Next(spread));
            var answer = new SessionAnswer(new LogIndex((ulong)step), default, CachedResponseState.Kept);
            Assert.Equal(
                expected.TryGetValue(sequence, out SessionAnswer old),
                answers.TryGetValue(sequence, out SessionAnswer found)
            );
            Assert.Equal(old, found);
            if (random.Next(5) < 2 && expected.Count > 0)
            {
                expected.Remove(expected.Keys.First());
                answers.RemoveFirst();
            }
            else
            {
                Assert.Equal(!expected.ContainsKey(sequence), answers.TryAdd(sequence, default));
                expected[sequence] = answer;
                answers.Replace(sequence, answer);
            }

            Assert.Equal(expected.Select(static each => (each.Key, each.Value)), answers.Items.ToArray());
        }
    }
}
