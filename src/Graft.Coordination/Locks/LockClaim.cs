namespace Graft.Coordination;

/// <summary>One pending or granted lock request of this process, identified by a ticket within its session.</summary>
#pragma warning disable CA1001 // The source has no timer or wait handle, and its token outlives the claim.
internal sealed class LockClaim(LockSession session, LockKey key, int places)
#pragma warning restore CA1001
{
    private readonly TaskCompletionSource<LockResponse> _granted = new(
        TaskCreationOptions.RunContinuationsAsynchronously
    );
    private readonly CancellationTokenSource _lost = new();

    internal LockSession Session => session;

    internal LockKey Key => key;

    internal int Places => places;

    internal ulong Ticket { get; set; }

    /// <summary>Whether an earlier command for this ticket may still reach the cluster.</summary>
    internal bool IsUnsettled { get; set; }

    /// <summary>Completes when the lock is granted or the session ends.</summary>
    internal Task<LockResponse> Granted => _granted.Task;

    /// <summary>Cancelled when the lock is lost.</summary>
    internal CancellationToken Lost => _lost.Token;

    internal void Grant(in LockResponse response) => _granted.TrySetResult(response);

    /// <summary>Wakes the waiter because the session has ended.</summary>
    internal void End() => _granted.TrySetResult(new LockResponse(LockOutcome.OwnerGone));

    /// <summary>Notifies the holder of the loss. The token's callbacks run synchronously in this call.</summary>
    /// <exception cref="AggregateException">A callback threw.</exception>
    internal void Lose() => _lost.Cancel();
}
