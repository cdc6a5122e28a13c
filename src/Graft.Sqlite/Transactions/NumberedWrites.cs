using Graft.Network;

namespace Graft.Sqlite;

/// <summary>
/// Sends writes under numbers of a session. If the answer to one is lost, it's sent again under the same number: the
/// group then gives the first answer, and the write takes effect once.
/// </summary>
/// <param name="group">Where they go.</param>
/// <param name="time">The clock.</param>
internal sealed class NumberedWrites(GraftGroup group, TimeProvider time)
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromHours(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    // As NodeOptions.DefaultTimeout.
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);

    private readonly WriteSession _session = new();

    /// <summary>Sends a write until its outcome is known, or its time is over.</summary>
    /// <param name="write">Sends it with a deadline and a number.</param>
    /// <param name="timeout">How long it may take; 10 seconds if zero.</param>
    /// <param name="cancellation">Ends the wait, not the write.</param>
    /// <exception cref="RejectedException">Nothing happened, and nothing will.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// It may or may not take effect; <see cref="GraftGroup.ResolveAsync"/> tells.
    /// </exception>
    /// <exception cref="OperationCanceledException">Cancelled.</exception>
    internal async ValueTask<T> SendAsync<T>(
        Func<WriteOptions, ValueTask<T>> write, TimeSpan timeout, CancellationToken cancellation)
    {
        TimeSpan whole = timeout > TimeSpan.Zero ? timeout : DefaultTimeout;
        long began = time.GetTimestamp();
        UnknownOutcomeException? unknown = null;
        RejectedException? last = null;
        WriteOptions numbered = await NumberAsync(whole, cancellation);
        while (true)
        {
            TimeSpan left = whole - time.GetElapsedTime(began);
            if (left <= TimeSpan.Zero)
            {
                _session.LeaveUnresolved(numbered.Session, numbered.Sequence);
                throw unknown ?? last ?? (Exception)new RejectedException(RejectReason.TimedOut, "The time was over.");
            }

            try
            {
                T result = await write(numbered with { Timeout = left });
                _session.Answered(numbered.Session, numbered.Sequence);
                return result;
            }
            catch (UnknownOutcomeException lost) when (!lost.IsAnswerLost && !lost.IsForgotten)
            {
                unknown = lost;
            }
            catch (Exception expired) when (IsExpired(expired))
            {
                _session.Forget(numbered.Session);
                if (unknown is not null)
                {
                    throw unknown;
                }

                numbered = await NumberAsync(left, cancellation);
                continue;
            }
            catch (RejectedException passing) when (
                passing.Reason is RejectReason.Superseded or RejectReason.NotLeader
                || (unknown is not null && WriteAttempt.IsPassing(passing.Reason)))
            {
                // Another node leads now. Of the attempt before, it says nothing.
                last = passing;
            }
            catch (RejectedException) when (unknown is not null)
            {
                // Only this attempt was refused, such as for a full disk. The one before may have taken effect.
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

            await Task.Delay(Pause, time, cancellation);
        }
    }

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
                throw new RejectedException(RejectReason.TimedOut, "No session was opened for the write in time.");
            }

            if (_session.Id != 0)
            {
                // As many writes are under way as may be.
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
            return await group.OpenSessionAsync(Lifetime);
        }
        catch (UnknownOutcomeException)
        {
            // One that was opened and isn't known here expires.
            await Task.Delay(Pause, time, CancellationToken.None);
            return null;
        }
    }
}
