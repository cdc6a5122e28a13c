namespace Graft.Run.Supervisor.Tests;

public sealed class RangeSetTests
{
    [Fact]
    [Trait("Tier", "All")]
    public void A_full_set_stays_bounded_and_loses_no_range()
    {
        var set = new RangeSet();
        ByteRange[] added =
        [
            .. Enumerable.Range(0, 10_000).Select(static n => ByteRange.Of(n * 7919L * n % 100_000_007, 10)),
        ];

        Array.ForEach(added, set.Add);
        ByteRange[] taken = set.Take();

        Assert.InRange(taken.Length, 2, RangeSet.CountMax);
        Assert.All(taken.Zip(taken.Skip(1)), static pair => Assert.True(pair.First.To < pair.Second.From));
        Assert.All(added, range => Assert.Contains(taken, each => each.From <= range.From && each.To >= range.To));
        Assert.True(set.IsEmpty);
    }
}
