namespace Graft.Server;

/// <summary>Limits the total time that a stopping server waits for its clients.</summary>
/// <remarks>
/// The CLI and the deployment files end the process after 30 s. With the CLI's settings, the deadline is at most 21 s,
/// which leaves 5 s for queued writes, and the rest for transferring leadership and closing the log.
/// </remarks>
/// <param name="options">The stop delay and the drain timeout.</param>
/// <param name="hasArchive">Whether to leave time for a final upload.</param>
/// <param name="time">The clock.</param>
internal sealed class ShutdownDeadline(ServerOptions options, bool hasArchive, TimeProvider time)
{
    private const int DrainTimeoutsMax = 4;
    private const double UploadSeconds = 3;

    // Even after transactions have used all their time, the last short requests can finish.
    private const double LastRequestsSeconds = 1;

    private readonly long _began = time.GetTimestamp();

    /// <summary>The time since the shutdown began.</summary>
    internal TimeSpan Elapsed => time.GetElapsedTime(_began);

    /// <summary>Shortens a wait so that it ends by the deadline.</summary>
    internal TimeSpan Limit(TimeSpan wait) => Limit(wait, LastRequestsSeconds);

    /// <summary>Shortens a wait so that it leaves time for the last requests.</summary>
    internal TimeSpan LimitTransactions(TimeSpan wait) => Limit(wait, extraSeconds: 0);

    // Computes in seconds, because a TimeSpan could overflow.
    private TimeSpan Limit(TimeSpan wait, double extraSeconds)
    {
        double drain = options.DrainTimeout.TotalSeconds;
        double total = Math.Max(drain * DrainTimeoutsMax, options.StopDelay.TotalSeconds + drain);
        double left = total + extraSeconds - (hasArchive ? Math.Min(drain, UploadSeconds) : 0) - Elapsed.TotalSeconds;
        return left < wait.TotalSeconds ? TimeSpan.FromSeconds(Math.Max(left, 0)) : wait;
    }
}
