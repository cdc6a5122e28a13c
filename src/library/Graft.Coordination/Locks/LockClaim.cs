namespace Graft.Coordination;

/// <summary>One pending or granted lock request of this process, identified by a ticket within its session.</summary>
internal sealed class LockClaim(LockSession session, LockKey key, int places)
{
    private readonly TaskCompletionSource<LockResponse> _granted = new(
        TaskCreationOptions.RunContinuationsAsynchronously
    );

    internal LockSession Session => session;

    internal LockKey Key => key;

    internal int Places => places;

    internal ulong Ticket { get; set; }

    /// <summary>Whether an earlier command for this ticket may still reach the cluster.</summary>
    internal bool IsUnsettled { get; set; }

    /// <summary>Completes when the lock is granted or the session ends.</summary>
    internal Task<LockResponse> Granted => _granted.Task;

    /// <summary>Cancelled when the lock is lost.</summary>
    internal RevocableToken Lost { get; } = new();

    internal void Grant(in LockResponse response) => _granted.TrySetResult(response);

    /// <summary>Wakes the waiter because the session has ended.</summary>
    internal void End() => _granted.TrySetResult(new LockResponse(LockOutcome.OwnerGone));
}
