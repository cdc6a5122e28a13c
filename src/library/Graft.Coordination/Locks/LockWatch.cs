using Graft.Consensus;

namespace Graft.Coordination;

/// <summary>
/// Long-polls the cluster for locks granted to a session. All of the session's waiters share one query.
/// </summary>
internal sealed class LockWatch(
    ICoordinationCaller caller,
    TimeProvider time,
    ulong owner,
    Func<ulong, LockClaim?> find,
    CancellationToken over
)
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    // Unrelated writes to the group also wake the query, so back off after empty results.
    private static readonly TimeSpan BackoffMax = TimeSpan.FromMilliseconds(8);

    private readonly Lock _gate = new();
    private int _waiting;
    private bool _isRunning;
    private long _seen;

    /// <summary>Waits until a claim is granted or the session ends.</summary>
    /// <param name="claim">The claim, which the cluster has already queued.</param>
    /// <param name="minIndex">A log index at or after the command that queued the claim.</param>
    /// <param name="wait">How long to wait. May be infinite.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="TimeoutException">Others still hold the lock.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    internal async Task<LockResponse> WaitAsync(
        LockClaim claim,
        ulong minIndex,
        TimeSpan wait,
        CancellationToken cancellation
    )
    {
        bool isFirst;
        lock (_gate)
        {
            _waiting++;
            isFirst = !_isRunning;
            _isRunning = true;
        }

        if (isFirst)
        {
            _ = RunAsync(ReadConsistency.AtLeast(new LogIndex(minIndex)));
        }

        try
        {
            return await OnContextAsync(claim.Granted).WaitAsync(wait, time, cancellation);
        }
        finally
        {
            lock (_gate)
            {
                _waiting--;
            }
        }
    }

    // WaitAsync completes on the same thread as the underlying task. This wrapper completes on the current context,
    // instead of on whichever thread grants the claim.
    private static async Task<LockResponse> OnContextAsync(Task<LockResponse> granted) => await granted;

    private bool IsWanted()
    {
        lock (_gate)
        {
            _isRunning = _waiting > 0 && !over.IsCancellationRequested;
            return _isRunning;
        }
    }

    private async Task RunAsync(ReadConsistency next)
    {
        TimeSpan pause = TimeSpan.Zero;
        while (IsWanted())
        {
            try
            {
                QueryResult result = await caller.QueryAsync(
                    LockQueries.GrantsQuery(owner, _seen),
                    next,
                    QueryTimeout,
                    over
                );
                next = ReadConsistency.AtLeast(result.Applied.Next);
                List<LockGrant> grants = LockQueries.ReadGrants(result.Answer.Span);
                foreach (LockGrant grant in grants)
                {
                    _seen = Math.Max(_seen, grant.Fence);
                    find(grant.Ticket)
                        ?.Grant(new LockResponse(LockOutcome.Held, Fence: grant.Fence, Place: grant.Place));
                }

                pause = grants.Count > 0 ? TimeSpan.Zero : (pause * 2) + TimeSpan.FromMilliseconds(1);
                pause = pause < BackoffMax ? pause : BackoffMax;
            }
            catch (Exception failure) when (LockFailures.IsExpected(failure))
            {
                // Either nothing was written for a while, or the node is unreachable. To distinguish the two, send a
                // query that doesn't wait for a new entry.
                next = ReadConsistency.Linearizable;
                pause = RetryPause;
            }

            if (pause > TimeSpan.Zero)
            {
                await Task.Delay(pause, time, CancellationToken.None);
            }
        }
    }
}
