namespace Graft.Sqlite;

/// <summary>Explains why a transaction that asked for the write lock had a conflict.</summary>
internal static class LockOutcomes
{
    /// <summary>Adds the cause to a conflict. The cause is local to one node, so the log can't contain it.</summary>
    internal static SqlFailure Explain(this LockOutcome outcome, SqlFailure failure)
    {
        string? cause = outcome switch
        {
            LockOutcome.Off => "The cluster's write lock is off. To make transactions wait for each other, run "
                + $"{ClusterSetting.WriteLock.EnableCommand}, which requires effects replication",
            LockOutcome.Yielded => "The transaction lost the write lock because it kept other writers waiting "
                + "while it was idle for the cluster's write-lock setting, or for a sixth of it after another holder "
                + "had stalled. Shorten the pause, or raise the setting",
            LockOutcome.Lost => "The transaction lost the write lock because the leader changed or was unreachable",
            LockOutcome.Disconnected => "The transaction lost the write lock because its connection closed",
            LockOutcome.Held => "A transaction loses the write lock if the leader changes, or if it is idle "
                + "for the cluster's write-lock setting while other writers wait. In that case, shorten the pause, "
                + "or raise the setting",
            _ => null,
        };
        return cause is not null && failure.Code == ResultCode.BusySnapshot
            ? failure with
            {
                Message = $"{failure.Message.TrimEnd('.')}. {cause}",
            }
            : failure;
    }
}
