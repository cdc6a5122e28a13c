using Graft.Consensus;

namespace Graft.Tests.Machines;

public sealed class ApplyProgressTests
{
    internal static readonly RebuildRequest Rebuild = new(
        new ApplyHaltedException(new GroupId(1), new LogIndex(6), "It threw."),
        Whole: new LogIndex(8),
        Skip: LogIndex.Zero,
        Alone: new LogIndex(6),
        FromNothing: true
    );

    private readonly ApplyProgress _progress = new() { Applied = EntryId.Of(1, 5) };

    [Theory]
    [InlineData(7UL, true)]
    [InlineData(8UL, false)]
    public void Reads_are_refused_until_a_rebuild_has_caught_up(ulong applied, bool isRefused)
    {
        _progress.BeginRebuild(Rebuild);

        _progress.Applied = EntryId.Of(1, applied);

        Assert.Same(isRefused ? Rebuild.Why : null, _progress.ReadRefusal);
    }

    [Fact]
    public void An_interrupted_rebuild_does_not_forget_which_entries_were_reported()
    {
        _progress.BeginRebuild(Rebuild);
        _progress.Applied = EntryId.Of(1, 2);

        _progress.BeginRebuild(Rebuild);

        Assert.False(_progress.IsUnreported(new LogIndex(5)));
        Assert.True(_progress.IsUnreported(new LogIndex(6)));
    }

    [Theory]
    [InlineData(4UL, false)]
    [InlineData(5UL, true)]
    [InlineData(8UL, true)]
    [InlineData(9UL, false)]
    public void A_rebuild_ends_the_batch_before_and_after_each_suspect(ulong entry, bool endsBatch)
    {
        _progress.BeginRebuild(Rebuild);

        Assert.Equal(endsBatch, _progress.IsAppliedAlone(new LogIndex(entry)));
    }
}
