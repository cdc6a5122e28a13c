namespace Graft;

/// <summary>Converts the time left until a deadline into a valid duration for one wait.</summary>
internal static class WaitTime
{
    // Timers accept at most 49 days, but a deadline may be unlimited. The caller checks again after each wait.
    private static readonly TimeSpan Max = TimeSpan.FromDays(1);
    private static readonly TimeSpan Min = TimeSpan.FromMilliseconds(1);

    /// <summary>
    /// Returns a duration that is valid for a wait or call. The result is always positive, even if the deadline has
    /// passed since the caller's last check.
    /// </summary>
    internal static TimeSpan Clamp(TimeSpan left) =>
        left > Max ? Max
        : left > Min ? left
        : Min;
}
