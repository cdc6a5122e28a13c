namespace Graft.Archive;

/// <summary>A monotonic clock that starts at zero. Unaffected by changes to the wall clock.</summary>
internal sealed class Uptime(TimeProvider time)
{
    private readonly long _started = time.GetTimestamp();

    internal TimeSpan Now => time.GetElapsedTime(_started);

    /// <summary>Converts a reading of this clock to wall-clock time, for display.</summary>
    internal DateTimeOffset ToWallClock(TimeSpan reading) => time.GetUtcNow() - (Now - reading);
}
