namespace Graft.Coordination;

/// <summary>Creates and classifies the exceptions of lock requests.</summary>
internal static class LockFailures
{
    private static readonly TimeSpan FullPause = TimeSpan.FromSeconds(5);

    internal static RejectedException Of(LockOutcome outcome, LockKey key) =>
        outcome switch
        {
            LockOutcome.LineFull => new OverloadedException(
                $"{LockLimits.WaitersMax} wait for {key}, and no more may. Ask again later.",
                FullPause
            ),
            LockOutcome.GroupFull => new OverloadedException(
                $"The cluster keeps up to {LockLimits.OwnersMax} processes that use locks and {LockLimits.RequestsMax} "
                    + "requests of them, and has as many. Ask again later.",
                FullPause
            ),
            _ => new RejectedException(
                RejectReason.Malformed,
                "The cluster's nodes have an older program, which doesn't know this request: update them."
            ),
        };

    /// <summary>
    /// Whether this is a normal failure of the cluster or the connection. This includes a client or node that was
    /// stopped before the locks were.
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
