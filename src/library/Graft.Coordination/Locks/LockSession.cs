using Graft.Network;

namespace Graft.Coordination;

/// <summary>
/// This process's session with the cluster. One lease covers all of the session's claims (held or requested locks).
/// </summary>
/// <remarks>
/// The session ends when the cluster hasn't acknowledged a command for a whole lease, or no longer knows the session.
/// All claims are then lost, and waiters retry in a new session. A session without claims is not renewed.
/// </remarks>
#pragma warning disable CA1001 // The source has no timer or wait handle, and calls may outlive the session.
internal sealed class LockSession
#pragma warning restore CA1001
{
    // Allow overlapping renewals: one may be stuck on a dead node while the next gets through.
    private const int RenewalsMax = 3;

    // Poll the clock, because on some systems timers stop while the machine is suspended, but the clock keeps running.
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);

    // Longer than most leader changes, yet short enough not to hold up an application's exit.
    private static readonly TimeSpan ReleaseTimeout = TimeSpan.FromSeconds(1);

    private readonly ICoordinationCaller _caller;
    private readonly TimeProvider _time;
    private readonly ulong _id;
    private readonly TimeSpan _lease;
    private readonly Action<int, string, Exception?> _lost;
    private readonly LockWatch _watch;
    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, LockClaim> _claims = [];
    private readonly List<LockClaim> _revoked = [];
    private readonly CancellationTokenSource _over = new();
    private readonly SynchronizationContext? _simulation = CallerContext.Simulation;
    private readonly ITimer _expiry;
    private ulong _lastAcknowledgedIndex;
    private long _confirmed;
    private ulong _tickets;
    private int _renewals;
    private bool _isOver;
    private bool _isClusterUnresponsive;

    private LockSession(
        ICoordinationCaller caller,
        TimeProvider time,
        TimeSpan lease,
        ulong id,
        Action<int, string, Exception?> lost
    )
    {
        (_caller, _time, _lease, _id, _lost) = (caller, time, lease, id, lost);
        _watch = new LockWatch(caller, time, id, Find, _over.Token);
        _expiry = NodeTimer.Create(time, static session => ((LockSession)session!).CheckLease(), this);
    }

    /// <summary>Whether the session is open and the lease has not expired by the local clock.</summary>
    internal bool IsAlive => !Volatile.Read(ref _isOver) && Left > TimeSpan.Zero;

    private TimeSpan Left => _lease - _time.GetElapsedTime(Volatile.Read(ref _confirmed));

    /// <summary>Opens a session.</summary>
    /// <param name="caller">Sends commands to the cluster.</param>
    /// <param name="time">The clock for the lease.</param>
    /// <param name="options">The lease and the holder's name.</param>
    /// <param name="lost">Called with the number of lost claims and the reason.</param>
    /// <exception cref="GraftException">The cluster rejected the session, or didn't respond in time.</exception>
    internal static async Task<LockSession> OpenAsync(
        ICoordinationCaller caller,
        TimeProvider time,
        GraftLockOptions options,
        Action<int, string, Exception?> lost
    )
    {
        var open = new LockCommand
        {
            Operation = LockOperation.Open,
            Name = options.Holder,
            Lease = options.Lease,
        };
        long sent = time.GetTimestamp();
        WriteResult result = await caller.WriteAsync(open.Encode(), CancellationToken.None);
        LockResponse response = LockResponse.Read(result.Answer.Span);
        if (response.Outcome != LockOutcome.Opened)
        {
            throw LockFailures.Of(response.Outcome, default);
        }

        var session = new LockSession(caller, time, options.Lease, response.Owner, lost)
        {
            _lastAcknowledgedIndex = result.Index.Value,
            _confirmed = sent,
        };
        session.CheckLease();
        _ = session.KeepAliveAsync();
        return session;
    }

    /// <summary>Adds a claim, which <see cref="TakeAsync"/> then requests.</summary>
    /// <returns>Null if the session has ended, or might expire before the request reaches the cluster.</returns>
    internal LockClaim? Claim(in LockKey key, int places)
    {
        lock (_gate)
        {
            if (!IsAlive || (_claims.Count == 0 && Left < _lease / 2))
            {
                return null;
            }

            var claim = new LockClaim(this, key, places) { Ticket = ++_tickets };
            _claims.Add(claim.Ticket, claim);
            return claim;
        }
    }

    /// <summary>Requests a claim and waits for the result.</summary>
    /// <param name="claim">The claim, which is removed unless the outcome is <see cref="LockOutcome.Held"/>.</param>
    /// <param name="wait">How long to wait while others hold the lock. May be infinite.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="GraftException">
    /// The cluster didn't respond in time, or rejected the request. The claim is released.
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was canceled. The claim is released.</exception>
    internal async Task<LockResponse> TakeAsync(LockClaim claim, TimeSpan wait, CancellationToken cancellation)
    {
        Task<LockResponse> request = RequestAsync(claim, wait != TimeSpan.Zero);
        LockResponse response;
        try
        {
            response = await request.WaitAsync(cancellation);
            if (response.Outcome == LockOutcome.Waits)
            {
                response = await _watch.WaitAsync(claim, Volatile.Read(ref _lastAcknowledgedIndex), wait, cancellation);
            }
        }
        catch (TimeoutException)
        {
            response = await StopWaitingAsync(claim);
        }
        catch (Exception failure) when (LockFailures.IsExpected(failure))
        {
            _ = AbandonAsync(claim, request);
            throw;
        }

        if (response.Outcome == LockOutcome.Held && !IsAlive)
        {
            // The grant arrived after the session expired. Release the lock, or the cluster would keep it held for
            // another lease.
            _ = TryReleaseAsync(claim);
            return new LockResponse(LockOutcome.OwnerGone);
        }

        if (response.Outcome != LockOutcome.Held)
        {
            Forget(claim);
        }

        return response;
    }

    /// <summary>Releases a held claim. Never throws. A slow or failed release continues in the background.</summary>
    internal async Task ReleaseAsync(LockClaim claim)
    {
        Task<bool> first = TryReleaseAsync(claim);
        if (!IsAlive)
        {
            return;
        }

        _ = ReleaseUntilDoneAsync(claim, first);
        try
        {
            await first.WaitAsync(
                Volatile.Read(ref _isClusterUnresponsive) ? TimeSpan.Zero : ReleaseTimeout,
                _time,
                CancellationToken.None
            );
        }
        catch (TimeoutException)
        {
            // The cluster is unresponsive, so don't wait for later releases. An application that stops along with its
            // whole cluster may have many locks to release.
            Volatile.Write(ref _isClusterUnresponsive, true);
        }
    }

    /// <summary>
    /// Closes the session gracefully. All claims are lost, and the cluster grants them to others immediately.
    /// </summary>
    internal async Task CloseAsync()
    {
        End(reason: null);
        try
        {
            Task closing = SendAsync(NewCommand(LockOperation.Close));
            await closing.WaitAsync(
                Volatile.Read(ref _isClusterUnresponsive) ? TimeSpan.Zero : RetryPause,
                _time,
                CancellationToken.None
            );
        }
        catch (Exception failure) when (LockFailures.IsExpected(failure) || failure is TimeoutException)
        {
            // The lease will expire anyway.
        }
    }

    private LockClaim? Find(ulong ticket)
    {
        lock (_gate)
        {
            return _claims.GetValueOrDefault(ticket);
        }
    }

    private void Forget(LockClaim claim)
    {
        lock (_gate)
        {
            _claims.Remove(claim.Ticket);
        }
    }

    private async Task<LockResponse> RequestAsync(LockClaim claim, bool waits)
    {
        while (true)
        {
            LockCommand acquire = NewCommand(LockOperation.Acquire) with
            {
                Ticket = claim.Ticket,
                Key = claim.Key,
                Places = claim.Places,
                Waits = waits,
            };
            try
            {
                LockResponse response = await SendAsync(acquire);
                if (response.Outcome != LockOutcome.TicketPassed)
                {
                    return response;
                }
            }
            catch (UnknownOutcomeException)
            {
                claim.IsUnsettled = true;
                throw;
            }

            // The release of a later ticket invalidated this ticket, so retry with a new one.
            lock (_gate)
            {
                _claims.Remove(claim.Ticket);
                claim.Ticket = ++_tickets;
                _claims.Add(claim.Ticket, claim);
            }
        }
    }

    private async Task<LockResponse> StopWaitingAsync(LockClaim claim)
    {
        try
        {
            LockResponse response = await SendAsync(NewRelease(claim) with { KeepsHeld = true });
            return response.Outcome == LockOutcome.Done ? new LockResponse(LockOutcome.Taken) : response;
        }
        catch (Exception failure) when (LockFailures.IsExpected(failure))
        {
            _ = ReleaseUntilDoneAsync(claim, Task.FromResult(false));
            return new LockResponse(LockOutcome.Taken);
        }
    }

    private async Task AbandonAsync(LockClaim claim, Task request)
    {
        try
        {
            await request;
        }
        catch (UnknownOutcomeException)
        {
            // The request may still be applied, so release the claim below.
        }
        catch (Exception failure) when (LockFailures.IsExpected(failure))
        {
            Forget(claim);
            return;
        }

        await ReleaseAsync(claim);
    }

    private async Task ReleaseUntilDoneAsync(LockClaim claim, Task<bool> attempt)
    {
        while (!await attempt && IsAlive)
        {
            await Task.Delay(RetryPause, _time, CancellationToken.None);
            attempt = TryReleaseAsync(claim);
        }
    }

    private async Task<bool> TryReleaseAsync(LockClaim claim)
    {
        try
        {
            await SendAsync(NewRelease(claim));
            Forget(claim);
            return true;
        }
        catch (Exception failure) when (LockFailures.IsExpected(failure))
        {
            return false;
        }
    }

    private LockCommand NewRelease(LockClaim claim) =>
        NewCommand(LockOperation.Release) with
        {
            Ticket = claim.Ticket,
            IsUnsettled = claim.IsUnsettled,
        };

    private LockCommand NewCommand(LockOperation operation) =>
        new()
        {
            Operation = operation,
            Owner = _id,
            Heard = Volatile.Read(ref _lastAcknowledgedIndex),
        };

    private async Task<LockResponse> SendAsync(LockCommand command)
    {
        long sent = _time.GetTimestamp();
        WriteResult result = await _caller.WriteAsync(command.Encode(), CancellationToken.None);
        Volatile.Write(ref _isClusterUnresponsive, false);
        LockResponse response = LockResponse.Read(result.Answer.Span);
        if (response.Outcome == LockOutcome.OwnerGone)
        {
            End(
                "The cluster expired this process's lease, or was recovered from a replica that has no "
                    + "record of the lease."
            );
            return response;
        }

        lock (_gate)
        {
            _lastAcknowledgedIndex = Math.Max(_lastAcknowledgedIndex, result.Index.Value);
            _confirmed = Math.Max(_confirmed, sent);
        }

        return response;
    }

    private async Task KeepAliveAsync()
    {
        TimeSpan interval = _lease / 3;
        long tried = _confirmed;
        while (IsAlive)
        {
            TimeSpan next = interval - _time.GetElapsedTime(Math.Max(tried, Volatile.Read(ref _confirmed)));
            if (next <= TimeSpan.Zero)
            {
                next = interval;
                tried = _time.GetTimestamp();
                _ = HasClaims && _renewals < RenewalsMax ? RenewAsync() : Task.CompletedTask;
            }

            await Task.Delay(PauseBefore(next), _time, CancellationToken.None);
        }

        End($"The lease expired because no renewal was acknowledged for {_lease.TotalSeconds:0.#} s.");
    }

    // Runs on a node thread, because a starved thread pool stops the renewals, and must not also delay the expiry.
    private void CheckLease()
    {
        lock (_gate)
        {
            if (IsAlive)
            {
                _expiry.Change(PauseBefore(Left), Timeout.InfiniteTimeSpan);
            }
            else
            {
                RevokeClaims();
            }
        }
    }

    // Adds a millisecond, because timers have millisecond resolution, and a timer that fired early would be rearmed
    // repeatedly.
    private TimeSpan PauseBefore(TimeSpan next) =>
        TimeSpan.FromTicks(Math.Clamp(Math.Min(next.Ticks, Left.Ticks), 0, PollInterval.Ticks))
        + TimeSpan.FromMilliseconds(1);

    // Requires the lock, so that no caller continues before all tokens are canceled.
    private void RevokeClaims()
    {
        if (_isOver)
        {
            return;
        }

        _isOver = true;
        _expiry.Dispose();
        foreach (LockClaim claim in _claims.Values)
        {
            _revoked.Add(claim);
            claim.Lost.Revoke(_simulation, failure =>
                _lost(1, $"A callback registered for the loss of {claim.Key} threw an exception.", failure)
            );
        }
    }

    private bool HasClaims
    {
        get
        {
            lock (_gate)
            {
                return _claims.Count > 0;
            }
        }
    }

    private async Task RenewAsync()
    {
        Interlocked.Increment(ref _renewals);
        try
        {
            await SendAsync(NewCommand(LockOperation.Renew));
        }
        catch (Exception failure) when (LockFailures.IsExpected(failure))
        {
            // The next renewal may succeed.
        }
        finally
        {
            Interlocked.Decrement(ref _renewals);
        }
    }

    private void End(string? reason)
    {
        LockClaim[] claims;
        lock (_gate)
        {
            RevokeClaims();
            claims = [.. _revoked];
            _revoked.Clear();
        }

        _over.Cancel();
        foreach (LockClaim claim in claims)
        {
            claim.End();
        }

        if (reason is not null && claims.Length > 0)
        {
            _lost(claims.Length, reason, null);
        }
    }
}
