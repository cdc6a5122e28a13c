namespace Graft.Sqlite;

/// <content>Serves the stream of row changes.</content>
public sealed partial class SqliteStateMachine
{
    /// <summary>
    /// Gets how long row changes are retained, as of this node's applied log; null if they are off. Thread-safe.
    /// </summary>
    public ChangeRetention? ChangeRetention => _replica?.Settings?.Changes;

    /// <summary>The statistics, at most about a second old; null if row changes are off. Thread-safe.</summary>
    internal ChangeStatistics? ChangeStatistics => ChangeRetention is null ? null : _services.Changes.Statistics;

    string? IDiskStateMachine.HistoryAdvice => ChangeSpace?.Advise(DatabaseNames.FlagOf(State?.Name));

    private ChangeSpace? ChangeSpace =>
        ChangeRetention is null ? null : new(ChangeStatistics, Webhooks.Current, DatabaseBytes);

    byte[]? IDiskStateMachine.CreateTrim(long bytes) => ChangeSpace?.TrimFor(bytes);

    /// <summary>
    /// Lets this state machine send the commands that delete expired row changes and abandoned uploads, and that
    /// update the statistics.
    /// </summary>
    /// <returns>This state machine.</returns>
    internal SqliteStateMachine MaintainChangesIn(GraftGroup group)
    {
        _services.Changes.Maintenance.Attach(() => MaintainChangesAsync(group));
        _services.Upkeep.Attach(group, () => _services.Space is { IsUnderPressure: true });
        return this;
    }

    private async Task MaintainChangesAsync(GraftGroup group)
    {
        CallerContext.Leave();
        try
        {
            // The node doesn't dispose a state machine while one of its reads is running.
            await group.AskAsync(
                _services.Changes.RefreshStatisticsAsync,
                TimeSpan.FromSeconds(10),
                ReadConsistency.Local,
                default,
                CancellationToken.None
            );
            long now = Time.GetUtcNow().ToUnixTimeMilliseconds();
            if (
                group.HasLeaderRole
                && ChangeRetention is { } retention
                && ChangeStatistics?.OldestTime is { } oldest
                && ChangeTable.IsOverdue(retention, oldest.ToUnixTimeMilliseconds(), now)
            )
            {
                byte[] command = [SqlFormat.Version, (byte)SqlCommandKind.ExpireChanges];
                await group.WriteOwnedAsync(command, default, CancellationToken.None);
            }

            if (group.HasLeaderRole && FindTrimAhead() is { } trim)
            {
                await group.WriteOwnedAsync(trim, default, CancellationToken.None);
            }
        }
        catch (Exception failure) when (failure is GraftException or OperationCanceledException)
        {
            // The node is stopping, or can't read or write now. The next round tries again.
        }
    }

    // Deleting changes doesn't shrink the file, so it can't help while other files have filled the disk.
    private byte[]? FindTrimAhead() =>
        _services is { DiskAccount: { } disk, Space: { IsShort: false } space }
            ? ChangeSpace?.TrimAhead(Math.Max(0, disk.StateBytesMax - DatabaseBytes) + space.ReusableBytes)
            : null;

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
                ChangePage.Encode(
                    Conversion.WhyNot("stream row changes") is { } reason
                        ? ChangeErrors.Unconverted(reason)
                        : ChangeErrors.Disabled()
                )
            );
}
