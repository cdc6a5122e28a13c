using Graft.Consensus;

namespace Graft.Archive;

/// <summary>
/// Verifies an archive by restoring the latest state. Along the way, compares the state's digest with the digest that
/// the nodes reported.
/// </summary>
internal static class TrialRestore
{
    /// <param name="source">The archive.</param>
    /// <param name="replay">The replay, which holds the latest state afterwards.</param>
    /// <param name="cancellation">Cancels the restore.</param>
    /// <returns>
    /// The nodes' report that the replay matched, or null if the log has none after the last snapshot. Also the last
    /// entry known to the archive, which may not be restorable.
    /// </returns>
    /// <exception cref="StateMismatchException">The replay produced a different state.</exception>
    /// <exception cref="RestorePointUnavailableException">Nothing can be restored.</exception>
    /// <exception cref="ArchiveException">The storage doesn't respond, or the archive is unreadable.</exception>
    internal static async Task<(StateReport? Report, LogIndex End)> RunAsync(
        GroupSource source,
        GroupReplay replay,
        CancellationToken cancellation
    )
    {
        GroupHistory? history = await source.ListAsync(cancellation) is [var newest, ..] ? newest : null;
        StateReport? report = history is null ? null : await FindReportAsync(source, history, cancellation);
        if (report is not null)
        {
            await replay.GoToAsync(RestorePoint.After(report.Entry) with { Epoch = history!.Epoch }, cancellation);
            if (await replay.DigestAsync(cancellation) != report.Digest)
            {
                throw new StateMismatchException(report);
            }
        }

        await replay.GoToAsync(RestorePoint.Newest, cancellation);
        return (report, history?.Known?.Last ?? default);
    }

    // Search only after the last snapshot. Checking an earlier report would need an older snapshot and more of the log.
    private static async Task<StateReport?> FindReportAsync(
        GroupSource source,
        GroupHistory history,
        CancellationToken cancellation
    )
    {
        if (history.Restorable is not [.., var newest])
        {
            return null;
        }

        ArchivedBase? begin = history.Bases.LastOrDefault(each => each.Last <= newest.Last);
        source = source with { Epoch = history.Epoch };
        using var scan = new LogScan(source, begin?.Name.Time ?? DateTimeOffset.MinValue);
        StateReport? report = await StateReport.FindLastAsync(scan, begin?.Last ?? default, cancellation);
        return report?.Entry <= newest.Last ? report : null;
    }
}

/// <summary>Thrown when a replay produces a different state than the nodes reported.</summary>
internal sealed class StateMismatchException(StateReport report)
    : Exception(
        $"The restored state after entry {report.Entry.Value} differs from the state that {report.Nodes} "
            + "node(s) reported."
    );
