namespace Graft.Coordination;

/// <summary>Creates and classifies the exceptions of lock requests.</summary>
internal static class LockFailures
{
    private static readonly TimeSpan FullPause = TimeSpan.FromSeconds(5);

    internal static RejectedException Of(LockOutcome outcome, LockKey key) =>
        outcome switch
        {
            LockOutcome.LineFull => new OverloadedException(
                $"Too many waiters for {key}: the limit is {LockLimits.WaitersMax}. Retry later.",
                FullPause
            ),
            LockOutcome.GroupFull => new OverloadedException(
                $"The cluster has reached its limit of {LockLimits.OwnersMax} processes that use locks, or of "
                    + $"{LockLimits.RequestsMax} lock requests. Retry later.",
                FullPause
            ),
            _ => new RejectedException(
                RejectReason.Malformed,
                "The nodes run an older version that doesn't support this lock request. Upgrade the nodes."
            ),
        };

    /// <summary>
    /// Whether an exception is a normal failure of the cluster or the connection. This includes calls to a client or
    /// node that was stopped before the lock client was disposed.
    /// </summary>
    internal static bool IsExpected(Exception failure) =>
        failure is GraftException or ObjectDisposedException or OperationCanceledException;

    /// <summary>Whether the failure is transient, so that a retry may succeed.</summary>
    internal static bool IsTransient(GraftException failure) =>
        failure
            is UnknownOutcomeException
                or RejectedException
                {
                    Reason: RejectReason.NotLeader
                        or RejectReason.NoLeader
                        or RejectReason.NoQuorum
                        or RejectReason.Overloaded
                        or RejectReason.DiskFull
                        or RejectReason.Superseded
                        or RejectReason.SessionExpired
                        or RejectReason.TimedOut
                };
}
