using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Restores the newest moment, and compares the state on the way with what the nodes had.</summary>
internal static class TrialRestore
{
    /// <param name="source">The archive.</param>
    /// <param name="replay">Has the newest moment afterwards.</param>
    /// <param name="cancellation">Gives up.</param>
    /// <returns>
    /// What the nodes had, and the replay too; null if the log says nothing of it behind the last snapshot. And the
    /// last entry that the archive knows of, which may be one that can't be restored.
    /// </returns>
    /// <exception cref="OtherStateException">The replay has come to another state.</exception>
    /// <exception cref="MissingMomentException">Nothing can be restored.</exception>
    /// <exception cref="ArchiveException">The storage doesn't answer, or the archive can't be read.</exception>
    internal static async Task<(StateReport? Report, LogIndex End)> RunAsync(
        GroupSource source, GroupReplay replay, CancellationToken cancellation)
    {
        GroupHistory? history = await source.ListAsync(cancellation) is [var newest, ..] ? newest : null;
        StateReport? report = history is null ? null : await FindReportAsync(source, history, cancellation);
        if (report is not null)
        {
            await replay.GoToAsync(Moment.After(report.Entry), cancellation);
            if (await replay.DigestAsync(cancellation) != report.Digest)
            {
                throw new OtherStateException(report);
            }
        }

        await replay.GoToAsync(Moment.Newest, cancellation);
        return (report, history?.Known?.Last ?? default);
    }

    // What was said of earlier states needs an earlier snapshot, and more of the log.
    private static async Task<StateReport?> FindReportAsync(
        GroupSource source, GroupHistory history, CancellationToken cancellation)
    {
        if (history.Restorable is not [.., var newest])
        {
            return null;
        }

        ArchivedBase? begin = history.Bases.LastOrDefault(each => each.Last <= newest.Last);
        using var scan = new LogScan(source, begin?.Name.Time ?? DateTimeOffset.MinValue);
        StateReport? report = await StateReport.FindLastAsync(scan, begin?.Last ?? default, cancellation);
        return report?.Entry <= newest.Last ? report : null;
    }
}

/// <summary>A replay has come to another state than the nodes had.</summary>
internal sealed class OtherStateException(StateReport report)
    : Exception($"The state after entry {report.Entry.Value} is another one than {report.Nodes} nodes had.");
