using Graft.Network;

namespace Graft.Client;

/// <summary>
/// The client's session with a Raft group. Assigns sequence numbers to writes, and keeps the session alive while the
/// client is idle.
/// </summary>
internal sealed class ClientSession(ClientOptions options, TimeProvider time, Nodes nodes, LeaderCalls leader)
    : IAsyncDisposable
{
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromMilliseconds(500);

    private readonly WriteSession _session = new();
    private readonly Lock _gate = new();
    private readonly Queue<TaskCompletionSource> _waiting = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly BackOff _openPause = nodes.NewBackOff();
    private Task _keepAliveTask = Task.CompletedTask;
    private bool _isKeepAliveStarted;
    private long _lastUsed;
    private string? _lastOpenError;
    private TimeSpan _openTimeout = options.AttemptTimeout;

    /// <summary>
    /// Assigns a sequence number to a write, opening a session if there is none. Waits while the maximum number of
    /// writes is in flight.
    /// </summary>
    /// <exception cref="RejectedException">
    /// No sequence number could be assigned in time. The write had no effect.
    /// </exception>
    internal async ValueTask<WriteOptions> NumberAsync(Deadline deadline, CancellationToken cancellation)
    {
        BackOff pause = nodes.NewBackOff();
        RejectedException? last = null;
        while (!deadline.IsOver && !nodes.IsDisposed)
        {
            if (_session.TryNumber(default, out WriteOptions numbered))
            {
                Volatile.Write(ref _lastUsed, time.GetTimestamp());
                return numbered;
            }

            if (_session.Id != 0)
            {
                if (await WaitForSlotAsync(deadline, cancellation) is { } waited)
                {
                    return waited;
                }

                continue;
            }

            try
            {
                // Returns null after the back-off that follows an unknown outcome, or at the deadline.
                await _session.OpenAsync(OpenAsync, deadline.Left, time, cancellation);
                continue;
            }
            catch (RejectedException rejected) when (WriteAttempt.IsPassing(rejected.Reason) && !rejected.IsTlsMismatch)
            {
                last = rejected;
            }

            TimeSpan retryAfter = last is OverloadedException overloaded ? overloaded.RetryAfter : TimeSpan.Zero;
            if (retryAfter >= deadline.Left || leader.IsOutageTooLong(deadline))
            {
                break;
            }

            TimeSpan delay = nodes.NextDelay(pause);
            await deadline.PauseAsync(retryAfter > delay ? retryAfter : delay, cancellation);
        }

        throw last
            ?? (
                _session.Id == 0
                    ? new RejectedException(
                        RejectReason.NoLeader,
                        $"Timed out opening a session with {nodes.Group}. {_lastOpenError ?? leader.Why}"
                    )
                    {
                        LastError = _lastOpenError ?? leader.Why,
                    }
                    : new RejectedException(
                        RejectReason.TimedOut,
                        "Timed out waiting to send the write, because this client is at its limit of "
                            + $"{WriteSession.SpanMax} writes in flight."
                    )
            );
    }

    /// <summary>Releases the sequence number of a completed write.</summary>
    internal void Release(in WriteOptions write, bool isUnresolved)
    {
        if (isUnresolved)
        {
            _session.LeaveUnresolved(write.Session, write.Sequence);
        }
        else
        {
            _session.Answered(write.Session, write.Sequence);
        }

        WakeOne();
    }

    /// <summary>Discards a session that the group no longer knows.</summary>
    internal void Forget(ulong session)
    {
        _session.Forget(session);
        WakeOne();
    }

    public async ValueTask DisposeAsync()
    {
        Stop();
        await _keepAliveTask;
        _stopping.Dispose();

        // Keep the session open if writes are unresolved or in flight, because the outcome of an earlier attempt may be
        // unknown. The session eventually expires.
        if (_session.Id is not 0 and ulong id && _session.IsIdle && nodes.Leader is { } line)
        {
            var call = new WriteCall(WriteForm.CloseSession, new WriteOptions { Session = id }, default);
            await WriteAttempt.OfAsync(
                line.Name,
                line.CallAsync(CallMethod.Write, call.Encode(), CloseTimeout, CancellationToken.None)
            );
        }
    }

    private void Stop() => _stopping.Cancel();

    private async ValueTask<WriteOptions?> WaitForSlotAsync(Deadline deadline, CancellationToken cancellation)
    {
        var woken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            _waiting.Enqueue(woken);
        }

        // Try again now that we are queued, so that a release in between is not missed.
        if (!_session.TryNumber(default, out WriteOptions numbered) && _session.Id != 0)
        {
            using var timeout = new CancellationTokenSource(deadline.AttemptTimeout(GraftClient.TimeoutMax), time);
            using CancellationTokenRegistration timeoutRegistration = timeout.Token.UnsafeRegister(
                static waiter => ((TaskCompletionSource)waiter!).TrySetResult(),
                woken
            );
            using CancellationTokenRegistration cancelled = cancellation.UnsafeRegister(
                static waiter => ((TaskCompletionSource)waiter!).TrySetResult(),
                woken
            );
            await woken.Task;
            _session.TryNumber(default, out numbered);
        }

        // One completed write may free many sequence numbers, so each woken waiter wakes the next until no number is
        // left.
        woken.TrySetResult();
        if (numbered.Session != 0 || cancellation.IsCancellationRequested || deadline.IsOver)
        {
            WakeOne();
        }

        if (numbered.Session != 0 && cancellation.IsCancellationRequested)
        {
            Release(numbered, isUnresolved: false);
        }

        cancellation.ThrowIfCancellationRequested();
        return numbered.Session == 0 ? null : numbered;
    }

    private void WakeOne()
    {
        lock (_gate)
        {
            while (_waiting.TryDequeue(out TaskCompletionSource? waiter) && !waiter.TrySetResult())
            {
                // Skip a waiter that has already timed out or been canceled.
            }
        }
    }

    private async Task<ulong?> OpenAsync()
    {
        byte[] lifetime = BitConverter.GetBytes(options.SessionLifetime.Ticks);
        var deadline = new Deadline(time, _openTimeout);
        try
        {
            WriteResult opened = await leader.SendAsync(
                CallMethod.Write,
                isDirect =>
                    new WriteCall(
                        WriteForm.OpenSession,
                        new WriteOptions { IsLocalOnly = isDirect },
                        lifetime
                    ).Encode(),
                default,
                _openTimeout,
                deadline,
                CancellationToken.None
            );
            StartKeepAlive();
            _openPause.Reset();
            (_lastOpenError, _openTimeout) = (null, options.AttemptTimeout);
            return opened.Index.Value;
        }
        catch (UnknownOutcomeException exception)
        {
            _lastOpenError = exception.Message;
            _openTimeout = AttemptTimeouts.After(_openTimeout, deadline.Elapsed);

            // The group may have opened a session whose ID we never received. That session counts against the group's
            // session limit until it expires, so back off all of this client's writes before opening another.
            await Task.Delay(nodes.NextDelay(_openPause), time, CancellationToken.None);
            return null;
        }
    }

    private void StartKeepAlive()
    {
        lock (_gate)
        {
            if (!_isKeepAliveStarted)
            {
                _isKeepAliveStarted = true;
                _keepAliveTask = RunKeepAliveAsync();
            }
        }
    }

    private async Task RunKeepAliveAsync()
    {
        // Check four times per lifetime. At most two intervals pass before a keep-alive is sent, which leaves time for
        // a retry.
        TimeSpan interval = options.SessionLifetime / 4;
        interval = interval < GraftClient.TimeoutMax ? interval : GraftClient.TimeoutMax;
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(interval, time, _stopping.Token);
                if (_session.Id is not 0 and ulong id && time.GetElapsedTime(Volatile.Read(ref _lastUsed)) >= interval)
                {
                    await KeepAliveAsync(id, new Deadline(time, interval), _stopping.Token);
                }
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    private async ValueTask KeepAliveAsync(ulong id, Deadline deadline, CancellationToken cancellation)
    {
        try
        {
            await leader.SendAsync(
                CallMethod.Write,
                isDirect =>
                    new WriteCall(
                        WriteForm.KeepAlive,
                        new WriteOptions { Session = id, IsLocalOnly = isDirect },
                        default
                    ).Encode(),
                new WriteId(default, id, 0),
                options.AttemptTimeout,
                deadline,
                cancellation
            );
        }
        catch (RejectedException expired) when (expired.Reason == RejectReason.SessionExpired)
        {
            Forget(id);
        }
        catch (GraftException)
        {
            // Ignore the failure. The next write shows whether the session has survived.
        }
    }
}
