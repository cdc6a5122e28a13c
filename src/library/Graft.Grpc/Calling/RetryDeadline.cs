using Graft.Consensus;
using Graft.Network;

namespace Graft.Grpc;

/// <summary>The overall deadline of a call and the backoff between its attempts.</summary>
/// <param name="time">The clock.</param>
/// <param name="allowed">The timeout for the whole call.</param>
/// <param name="seed">The seed for jitter.</param>
internal sealed class RetryDeadline(TimeProvider time, TimeSpan allowed, ulong seed)
{
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(1);

    private readonly long _began = time.GetTimestamp();
    private readonly BackOff _pauses = new(PauseMin, PauseMax, new SeededRandom(seed));
    private TimeSpan? _attemptTimeout;
    private long _attemptBegan;

    internal TimeSpan Left => allowed - time.GetElapsedTime(_began);

    internal bool IsExpired => Left <= TimeSpan.Zero;

    /// <summary>Returns the deadline for an attempt that starts now.</summary>
    internal DateTime DeadlineOfAttempt(TimeSpan attemptTimeout)
    {
        TimeSpan left = Left;
        return time.GetUtcNow().UtcDateTime + (left < attemptTimeout ? left : attemptTimeout);
    }

    /// <summary>Like <see cref="DeadlineOfAttempt"/>, but allows more time after an attempt has timed out.</summary>
    internal DateTime BeginAttempt(TimeSpan firstTimeout)
    {
        _attemptBegan = time.GetTimestamp();
        return DeadlineOfAttempt(_attemptTimeout ??= firstTimeout);
    }

    /// <summary>Waits before the next attempt, unless the delay would exceed the call's deadline.</summary>
    /// <returns>False if there is no time for another attempt.</returns>
    internal async ValueTask<bool> PauseAsync(TimeSpan minDelay, CancellationToken cancellation)
    {
        if (_attemptTimeout is { } last)
        {
            _attemptTimeout = AttemptTimeouts.After(last, time.GetElapsedTime(_attemptBegan));
        }

        TimeSpan pause = _pauses.Next();
        pause = pause > minDelay ? pause : minDelay;
        if (pause >= Left)
        {
            return false;
        }

        await Task.Delay(pause, time, cancellation);
        return true;
    }
}
