namespace Graft.Cli.Tests;

/// <summary>Type detection parses one number of each form, with the same result as if it parsed all.</summary>
public sealed class NumberFormTests
{
    [Theory]
    [InlineData("123.456", "987.651")]
    [InlineData("-12,50", "-34,70")]
    public void A_number_of_a_known_form_is_not_parsed(string first, string next)
    {
        var guess = new ColumnGuess();
        guess.Add(first, 1);
        guess.Add(first, 2);
        long before = GC.GetAllocatedBytesForCurrentThread();

        for (int line = 0; line < 1000; line++)
        {
            guess.Add(next, line);
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 10_000);
    }

    [Fact]
    public void The_statistics_equal_those_of_parsing_every_cell()
    {
        var random = new Random(1);
        for (int column = 0; column < 5000; column++)
        {
            // The cells of a column differ only in their digits, so that most forms recur.
            string[] patterns = [DrawPattern(random), DrawPattern(random)];
            var guess = new ColumnGuess();
            NumberStats[] parsed = [new(hasDecimalComma: false), new(hasDecimalComma: true)];
            for (int line = 1; line <= 8; line++)
            {
                string cell = string.Concat(
                    patterns[random.Next(2)].Select(each => each == '#' ? "0019"[random.Next(4)] : each)
                );
                guess.Add(cell, line);
                foreach (NumberStats stats in parsed)
                {
                    stats.Add(new FileCell(cell, line), WrittenNumber.Parse(cell, stats.HasDecimalComma));
                }
            }

            Assert.Equal(Describe(parsed[0]), Describe(guess.Stats));
            guess.ChooseDecimal(specified: true, proven: null, separator: ';');
            Assert.Equal(Describe(parsed[guess.Stats.HasDecimalComma ? 1 : 0]), Describe(guess.Stats));
        }
    }

    private static string DrawPattern(Random random)
    {
        int[] lengths = [1, 1, 2, 2, 3, 3, 4, 5, 9, 14];
        string whole = (random.Next(4) == 0 ? "-" : "") + new string('#', lengths[random.Next(lengths.Length)]);
        return random.Next(4) == 0
            ? whole
            : whole + ".,"[random.Next(2)] + new string('#', lengths[random.Next(lengths.Length)]);
    }

    private static object?[] Describe(NumberStats stats) =>
        [
            stats.Type,
            stats.Numbers,
            stats.Others,
            stats.Other,
            stats.Changed,
            stats.Separated,
            stats.Thousands,
            stats.HasComma,
            stats.HasBothSeparators,
            stats.Rounded,
            stats.RoundedAsReal,
            stats.Code,
            stats.Versions,
        ];
}
