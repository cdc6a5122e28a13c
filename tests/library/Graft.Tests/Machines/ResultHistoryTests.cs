using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests.Machines;

public sealed class ResultHistoryTests
{
    [Fact]
    public void Equal_results_never_differ_wherever_the_histories_begin_and_end()
    {
        var random = new SeededRandom(1);
        for (int i = 0; i < 300; i++)
        {
            ResultHistory Draw()
            {
                // A rebuild or a snapshot makes a node continue at another entry.
                var history = new ResultHistory();
                for (int restores = random.Next(1, 4); restores > 0; restores--)
                {
                    int first = random.Next(1, 1 << random.Next(1, 11));
                    Add(history, first, first + random.Next(0, 1 << random.Next(1, 11)));
                }

                return history;
            }

            Assert.Null(Draw().FindDifference(Send(Draw())));
        }
    }

    [Theory]
    [InlineData(1, 3, 3, 3, 3)]
    [InlineData(1001, 1003, 1001, 1001, 1001)]
    [InlineData(1, 100, 20, 17, 24)]
    [InlineData(1, 100_000, 5, 1, 32_768)]
    [InlineData(500, 5000, 600, 513, 1024)]
    public void A_difference_names_the_smallest_common_range(int first, int last, int wrong, ulong from, ulong to)
    {
        ResultHistory replayed = Add(new ResultHistory(), 1, last + 2);
        ResultHistory restored = Add(new ResultHistory(), first, last, index => index == wrong ? -1 : index);

        Assert.Equal((new LogIndex(from), new LogIndex(to)), replayed.FindDifference(Send(restored)));
    }

    [Fact]
    public void Results_in_another_order_differ()
    {
        ResultHistory swapped = Add(new ResultHistory(), 1, 100, static index => index is 2 or 3 ? index ^ 1 : index);

        Assert.NotNull(Add(new ResultHistory(), 1, 100).FindDifference(swapped));
    }

    [Theory]
    [InlineData(false, false, true)]
    [InlineData(true, false, false)]
    [InlineData(false, true, false)]
    public void Cached_results_and_states_with_other_skips_are_not_compared(bool isCached, bool skips, bool differs)
    {
        ResultChecksums Apply(byte result, bool hasSkipped)
        {
            var skipped = new SkippedEntrySet();
            if (hasSkipped)
            {
                skipped.Add(new LogIndex(1));
            }

            ResultChecksums checksums = ResultChecksums.For(new TestMachine())!;
            var executedAt = new LogIndex(isCached ? 2UL : 5UL);
            checksums.Add([new(EntryId.Of(1, 5), RejectReason.None, executedAt, new[] { result })], skipped);
            return checksums;
        }

        byte[] bytes = new byte[ResultHistory.EncodedBytesMax];
        var writer = new WireWriter(bytes);
        Apply(1, skips).Write(ref writer);
        var reader = new WireReader(bytes);

        Assert.Equal(differs, Apply(2, hasSkipped: false).FindDifference(ResultHistory.Read(ref reader)) is not null);
    }

    [Fact]
    public void Adding_a_result_allocates_nothing()
    {
        ResultChecksums checksums = ResultChecksums.For(new TestMachine())!;
        List<EntryOutcome> outcomes = [new(EntryId.Of(1, 1), RejectReason.None, new LogIndex(1), new byte[8])];
        var skips = new SkippedEntrySet();
        checksums.Add(outcomes, skips);

        long before = GC.GetAllocatedBytesForCurrentThread();
        checksums.Add(outcomes, skips);

        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
    }

    private static ResultHistory Add(ResultHistory history, int first, int last, Func<int, int>? resultAt = null)
    {
        for (int index = first; index <= last; index++)
        {
            history.Add(new LogIndex((ulong)index), BitConverter.GetBytes(resultAt?.Invoke(index) ?? index));
        }

        return history;
    }

    private static ResultHistory Send(ResultHistory history)
    {
        byte[] bytes = new byte[ResultHistory.EncodedBytesMax];
        var writer = new WireWriter(bytes);
        history.Write(ref writer);
        var reader = new WireReader(bytes.AsSpan(0, writer.Position));
        var read = ResultHistory.Read(ref reader);
        Assert.True(reader is { HasFailed: false, Remaining: 0 });
        return read;
    }
}
