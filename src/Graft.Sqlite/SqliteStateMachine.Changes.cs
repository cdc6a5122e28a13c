namespace Graft.Sqlite;

/// <content>Serves the stream of row changes.</content>
public sealed partial class SqliteStateMachine
{
    /// <summary>
    /// Gets how long row changes are retained, as of this node's applied log; null if they are off. Thread-safe.
    /// </summary>
    public ChangeRetention? ChangeRetention => _replica?.Settings?.Changes;

    /// <summary>
    /// The statistics as of the last <see cref="RefreshChangeStatisticsAsync"/>; null if row changes are off.
    /// Thread-safe.
    /// </summary>
    internal ChangeStatistics? ChangeStatistics => ChangeRetention is null ? null : _services.Changes.Statistics;

    /// <summary>Whether, by the last statistics, the oldest change should have been deleted. Thread-safe.</summary>
    internal bool HasOverdueChanges =>
        ChangeRetention is { } retention
        && ChangeStatistics?.OldestTime is { } oldest
        && ChangeTable.IsOverdue(retention, oldest.ToUnixTimeMilliseconds(), Time.GetUtcNow().ToUnixTimeMilliseconds());

    /// <inheritdoc cref="ChangeService.RefreshStatisticsAsync"/>
    internal ValueTask RefreshChangeStatisticsAsync(CancellationToken cancellation) =>
        _services.Changes.RefreshStatisticsAsync(cancellation);

    private ValueTask<byte[]> AnswerSubscriberAsync(
        ReadOnlyMemory<byte> query,
        QueryPrincipal asker,
        string? user,
        CancellationToken cancellation
    ) =>
        _replica is EffectsReplica replica
            ? _services.Changes.AnswerAsync(
                ChangeQuery.Decode(query),
                asker,
                user,
                (_self, replica.OpenCancelableReader),
                cancellation
            )
            : ValueTask.FromResult(
                ChangePage.Encode(HasAgreed ? ChangeErrors.StatementReplication : ChangeErrors.Disabled)
            );
}
