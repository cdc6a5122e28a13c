using Graft.Consensus;

namespace Graft.Archive.Tests;

/// <summary>
/// Models a log that two leaders uploaded, each with its own segment boundaries and with some segments lost, and a
/// possibly stale listing of it.
/// </summary>
internal sealed class HistoryModel
{
    private readonly Random _random;

    internal HistoryModel(int seed)
    {
        _random = new Random(seed);

        // Leaders' clocks differ, so time may go backwards. An entry without a timestamp inherits the previous one.
        int second = 0;
        Seconds = [0, .. Enumerable.Range(0, _random.Next(1, 40)).Select(_ => second += _random.Next(-2, 4))];
        int first = _random.Next(3) == 0 ? _random.Next(1, Seconds.Length) : 1;
        var pieces = new List<ArchivedSegment>();
        for (int leader = 0; leader < 2; leader++)
        {
            Cut(pieces, first, most: 4, isSealed: false, leader);
            Cut(pieces, first, most: 12, isSealed: true, leader);
        }

        Pieces = [.. pieces.Where(_ => _random.Next(4) > 0)];
        Bases = [.. Enumerable.Range(0, _random.Next(4)).Select(_ => BaseAt(_random.Next(first, Seconds.Length)))];
        History = new(Sample.Group, Sample.Epoch, Pieces.OrderBy(_ => _random.Next()), Bases, []);
    }

    /// <summary>The time of each entry in seconds, by log index. Element 0 stands for the empty log.</summary>
    internal int[] Seconds { get; }

    internal ArchivedSegment[] Pieces { get; }

    internal ArchivedBase[] Bases { get; }

    internal GroupHistory History { get; }

    internal int Last => Seconds.Length - 1;

    internal static DateTimeOffset At(int second) => Sample.Noon.AddSeconds(second);

    /// <summary>Whether a listed object contains this entry.</summary>
    internal bool Has(int index) => Pieces.Any(piece => Has(piece, index));

    /// <summary>Whether the state after an entry can be restored, determined by brute force.</summary>
    internal bool CanRestore(int index)
    {
        for (int from = index; from >= 0; from--)
        {
            if (from == 0 || Bases.Any(each => each.Last.Value == (ulong)from))
            {
                return true;
            }

            if (!Has(from))
            {
                return false;
            }
        }

        return false;
    }

    /// <summary>Executes a plan as a restore would.</summary>
    /// <param name="plan">The plan to execute.</param>
    /// <param name="until">Stops before the first entry later than this time.</param>
    /// <returns>The index of the last entry applied.</returns>
    internal int Run(RestorePlan plan, int until = int.MaxValue)
    {
        int state = plan.Base is { } begin ? (int)begin.Last.Value : 0;
        Assert.True(plan.Base is null || Bases.Contains(plan.Base));
        foreach (PlannedSegment planned in plan.Log)
        {
            Assert.Contains(planned.Piece, Pieces);
            for (int index = (int)planned.First.Value; index <= (int)planned.Last.Value; index++)
            {
                Assert.Equal(state + 1, index);
                Assert.True(Has(planned.Piece, index));
                if (Seconds[index] > until)
                {
                    return state;
                }

                state = index;
            }
        }

        return state;
    }

    private static bool Has(ArchivedSegment piece, int index) =>
        piece.First.Value <= (ulong)index && piece.Last.Value >= (ulong)index;

    private void Cut(List<ArchivedSegment> pieces, int first, int most, bool isSealed, int leader)
    {
        int last;
        for (int from = first; from <= Last; from = last + 1)
        {
            last = Math.Min(Last, from + _random.Next(most));
            (LogIndex begin, LogIndex end) = (new((ulong)from), new((ulong)last));
            DateTimeOffset time = At(Seconds.Take(from..(last + 1)).Max());
            ObjectName name = isSealed
                ? new LogName(Sample.Cluster, Sample.Group, Sample.Epoch, begin, end, time)
                : Sample.Tail((ulong)from) with
                {
                    Node = new((ulong)leader),
                };
            pieces.Add(new(name, begin, end, time, Bytes: 100));
        }
    }

    private ArchivedBase BaseAt(int index) =>
        new(
            new(
                Sample.Cluster,
                Sample.Group,
                Sample.Epoch,
                EntryId.Of(3, (ulong)index),
                At(Seconds.Take(1..(index + 1)).Max()),
                (ulong)_random.NextInt64()
            ),
            Parts: 1,
            FileBytes: 1000,
            Bytes: 500
        );
}
