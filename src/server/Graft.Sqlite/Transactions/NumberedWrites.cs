using Graft.Network;

namespace Graft.Sqlite;

/// <summary>
/// Sends writes exactly once, using a session's sequence numbers. If a response is lost, the write is resent with the
/// same number, and the group returns the original result instead of applying the write again.
/// </summary>
/// <param name="group">The group to write to.</param>
/// <param name="time">The clock.</param>
internal sealed class NumberedWrites(GraftGroup group, TimeProvider time)
{
    // After this many refusals in a row, the timeout isn't extended. The memory of the waiting requests may be the very
    // reason for an overload, and a halted node executes nothing.
    private const int RefusalsMax = 100;

    private static readonly TimeSpan Lifetime = TimeSpan.FromHours(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    // The same as NodeOptions.DefaultTimeout.
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);

    // libSQL clients can't choose a timeout, and must still get the result of a long migration.
    private static readonly TimeSpan ExtendedTimeout = TimeSpan.FromMinutes(10);

    private readonly WriteSession _session = new();

    /// <summary>Returns whether the leader may still be executing a write whose default timeout has passed.</summary>
    internal Func<bool> MayStillRun { get; init; } = static () => false;

    /// <summary>Retries a write until the outcome is known or the timeout expires.</summary>
    /// <param name="write">Sends the write with the given deadline and sequence number.</param>
    /// <param name="timeout">The timeout. Zero means 10 seconds, or more if <see cref="MayStillRun"/>.</param>
    /// <param name="cancellation">Cancels the wait. The write may still take effect.</param>
    /// <exception cref="RejectedException">The write was rejected and will not take effect.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// The write may or may not take effect. Use <see cref="GraftGroup.ResolveAsync"/> to find out.
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    internal ValueTask<T> SendAsync<T>(
        Func<WriteOptions, ValueTask<T>> write,
        TimeSpan timeout,
        CancellationToken cancellation
    ) => SendNumberedAsync(write, new WriteOptions { Timeout = timeout }, cancellation);

    /// <summary>Like <see cref="SendAsync"/>, but can use a number from a client's session.</summary>
    /// <param name="write">Sends the write with the given deadline and sequence number.</param>
    /// <param name="given">The timeout and the client's number. Without a session, this node assigns a number.</param>
    /// <param name="cancellation">Cancels the wait. The write may still take effect.</param>
    /// <inheritdoc cref="SendAsync" path="/exception"/>
    internal async ValueTask<T> SendNumberedAsync<T>(
        Func<WriteOptions, ValueTask<T>> write,
        WriteOptions given,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        TimeSpan timeout = given.Timeout;
        TimeSpan totalTimeout = timeout > TimeSpan.Zero ? timeout : DefaultTimeout;
        long began = time.GetTimestamp();
        UnknownOutcomeException? unknown = null;
        RejectedException? last = null;
        int refusals = 0;
        WriteOptions numbered = given.Session != 0 ? given : await NumberAsync(totalTimeout, cancellation);
        while (true)
        {
            TimeSpan left = totalTimeout - time.GetElapsedTime(began);
            if (
                left <= TimeSpan.Zero
                && timeout <= TimeSpan.Zero
                && unknown is not null
                && MayExtend(totalTimeout, refusals)
            )
            {
                totalTimeout += DefaultTimeout;
                continue;
            }

            if (left <= TimeSpan.Zero)
            {
                _session.LeaveUnresolved(numbered.Session, numbered.Sequence);
                throw unknown
                    ?? last
                    ?? (Exception)
                        new RejectedException(RejectReason.TimedOut, "The write timed out before it could be sent.");
            }

            try
            {
                T result = await write(numbered with { Timeout = left });
                _session.Answered(numbered.Session, numbered.Sequence);
                return result;
            }
            catch (UnknownOutcomeException lost) when (!lost.IsAnswerLost && !lost.IsForgotten)
            {
                (unknown, refusals) = (lost, 0);
            }
            catch (Exception expired) when (IsExpired(expired))
            {
                _session.Forget(numbered.Session);
                if (unknown is not null)
                {
                    throw unknown;
                }

                if (given.Session != 0)
                {
                    throw;
                }

                numbered = await NumberAsync(left, cancellation);
                continue;
            }
            catch (RejectedException transient)
                when (transient.Reason is RejectReason.Superseded or RejectReason.NotLeader
                    || (unknown is not null && WriteAttempt.IsPassing(transient.Reason))
                )
            {
                // A transient rejection, such as a leader change, reveals nothing about the outcome of the previous
                // attempt.
                last = transient;
                refusals += transient.Reason is RejectReason.Overloaded or RejectReason.ApplyHalted ? 1 : 0;
            }
            catch (RejectedException rejected) when (unknown is not null && rejected.Reason != RejectReason.KeyReused)
            {
                // Only this attempt was rejected, for example for a full disk. The previous one may have taken effect.
                _session.LeaveUnresolved(numbered.Session, numbered.Sequence);
                throw unknown;
            }
            catch (OperationCanceledException)
            {
                _session.LeaveUnresolved(numbered.Session, numbered.Sequence);
                throw;
            }
            catch
            {
                _session.Answered(numbered.Session, numbered.Sequence);
                throw;
            }

            try
            {
                await Task.Delay(Pause, time, cancellation);
            }
            catch (OperationCanceledException)
            {
                _session.LeaveUnresolved(numbered.Session, numbered.Sequence);
                throw;
            }
        }
    }

    private bool MayExtend(TimeSpan total, int refusals) =>
        total < ExtendedTimeout && refusals < RefusalsMax && MayStillRun();

    private static bool IsExpired(Exception failure) =>
        failure is SessionExpiredException or RejectedException { Reason: RejectReason.SessionExpired };

    private async ValueTask<WriteOptions> NumberAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        long began = time.GetTimestamp();
        WriteOptions numbered;
        while (!_session.TryNumber(default, out numbered))
        {
            TimeSpan left = timeout - time.GetElapsedTime(began);
            if (left <= TimeSpan.Zero)
            {
                throw new RejectedException(RejectReason.TimedOut, "Timed out waiting for a session for the write.");
            }

            if (_session.Id != 0)
            {
                // The session's limit on concurrent writes is reached.
                await Task.Delay(Pause, time, cancellation);
            }
            else
            {
                await _session.OpenAsync(OpenAsync, left, time, cancellation);
            }
        }

        return numbered;
    }

    private async Task<ulong?> OpenAsync()
    {
        try
        {
            return await group.Sessions.OpenOwnAsync(Lifetime);
        }
        catch (UnknownOutcomeException)
        {
            // The session may have been opened anyway. An unused session simply expires.
            await Task.Delay(Pause, time, CancellationToken.None);
            return null;
        }
    }
}
