namespace Graft;

/// <content>Backs up the cluster's state.</content>
public sealed partial class GraftNode
{
    /// <summary>
    /// Writes a backup of all groups to a stream. Works on any node that is not a witness and has a state machine for
    /// every group. <see cref="GraftBackup.Restore"/> creates a new cluster from the backup.
    /// </summary>
    /// <remarks>
    /// The node takes a snapshot of one group after another, while writes continue. Each group's state is consistent,
    /// and includes every write that was acknowledged before the call. The groups are not captured at the same instant.
    /// If the call fails, discard the bytes written so far.
    /// </remarks>
    /// <param name="destination">The stream to write to, which is flushed but not closed.</param>
    /// <param name="allowStale">
    /// Whether to back up this node's state as it is, which may lack recent writes. This works without a quorum.
    /// </param>
    /// <param name="cancellation">Cancels the backup.</param>
    /// <returns>A description of the backup.</returns>
    /// <exception cref="ReadFailedException">
    /// A group has no quorum, or this node has halted, has stopped or doesn't have a group's state.
    /// </exception>
    /// <exception cref="NotSupportedException">A state machine does not support snapshots.</exception>
    /// <exception cref="Storage.SnapshotException">
    /// There is not enough disk space for a snapshot. Other exceptions from the disk, the stream or
    /// <see cref="IStateImage.WriteAsync"/> are also propagated.
    /// </exception>
    /// <exception cref="RejectedException">The node has stopped, or its log has failed.</exception>
    /// <exception cref="OperationCanceledException">The backup was canceled.</exception>
    public Task<BackupInfo> BackupAsync(
        Stream destination,
        bool allowStale = false,
        CancellationToken cancellation = default
    ) => WriteBackupAsync(destination, allowStale, allowPartial: false, cancellation);

    /// <summary>
    /// Writes a backup like <see cref="BackupAsync"/>, but omits the groups that this node can't capture, and lists
    /// them in <see cref="BackupInfo.MissingGroups"/>. The default group can't be omitted.
    /// </summary>
    /// <inheritdoc cref="BackupAsync"/>
    public Task<BackupInfo> BackupPartialAsync(
        Stream destination,
        bool allowStale = false,
        CancellationToken cancellation = default
    ) => WriteBackupAsync(destination, allowStale, allowPartial: true, cancellation);

    private async Task<BackupInfo> WriteBackupAsync(
        Stream destination,
        bool allowStale,
        bool allowPartial,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(destination);
        var backup = new BackupWriter(_runtime, allowStale, readTimeout: default) { AllowsPartial = allowPartial };
        await foreach (ReadOnlyMemory<byte> chunk in backup.ProduceAsync(cancellation))
        {
            await destination.WriteAsync(chunk, cancellation);
        }

        await destination.FlushAsync(cancellation);
        if (backup.Info!.MissingGroups.Count == 0)
        {
            _runtime.Callbacks.BackedUp?.Invoke();
        }

        AuditEvent.InProcess("write a backup").Write(_runtime.Events, AuditEvent.Succeeded);
        return backup.Info;
    }
}
