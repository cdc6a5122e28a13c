namespace Graft.Client;

/// <summary>The overall deadline of a call, across all attempts.</summary>
internal readonly struct Deadline(TimeProvider time, TimeSpan allowed)
{
    private readonly long _began = time.GetTimestamp();

    /// <summary>The call's timeout.</summary>
    internal TimeSpan Allowed => allowed;

    /// <summary>The remaining time, which is never negative.</summary>
    internal TimeSpan Left
    {
        get
        {
            TimeSpan left = allowed - time.GetElapsedTime(_began);
            return left > TimeSpan.Zero ? left : TimeSpan.Zero;
        }
    }

    /// <summary>The time since the call started.</summary>
    internal TimeSpan Elapsed => time.GetElapsedTime(_began);

    internal bool IsOver => Left == TimeSpan.Zero;

    /// <summary>
    /// Returns the timeout for one attempt: the remaining time, capped at the given maximum. Never zero, because a call
    /// needs a positive timeout.
    /// </summary>
    internal TimeSpan AttemptTimeout(TimeSpan maximum)
    {
        TimeSpan left = TimeSpan.FromTicks(Math.Min(Left.Ticks, maximum.Ticks));
        return left > TimeSpan.FromMilliseconds(1) ? left : TimeSpan.FromMilliseconds(1);
    }

    /// <summary>Delays, overshooting the deadline by at most one millisecond.</summary>
    /// <remarks>
    /// Timers have millisecond resolution. A shorter delay would complete immediately, and the caller would retry in a
    /// tight loop until the deadline.
    /// </remarks>
    internal Task PauseAsync(TimeSpan pause, CancellationToken cancellation) =>
        Task.Delay(AttemptTimeout(pause), time, cancellation);
}
