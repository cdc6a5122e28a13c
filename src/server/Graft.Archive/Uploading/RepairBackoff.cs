namespace Graft.Archive;

/// <summary>Spaces out large uploads, so that a store that loses them causes no upload loop. Thread-safe.</summary>
internal sealed class RepairBackoff(Uptime clock)
{
    // Uploads take at most a fifth of the time, however large they are.
    private const int PauseRatio = 4;

    private static readonly TimeSpan First = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(15);

    private readonly Lock _gate = new();
    private TimeSpan _pause = First;
    private TimeSpan _next;

    internal bool IsDue
    {
        get
        {
            lock (_gate)
            {
                return clock.Now >= _next;
            }
        }
    }

    /// <summary>Records that an attempt has ended, successfully or not.</summary>
    internal void Record(TimeSpan duration)
    {
        lock (_gate)
        {
            _next = clock.Now + (duration * PauseRatio > _pause ? duration * PauseRatio : _pause);
            _pause = _pause * 2 < Longest ? _pause * 2 : Longest;
        }
    }

    internal void Reset()
    {
        lock (_gate)
        {
            (_pause, _next) = (First, TimeSpan.Zero);
        }
    }
}
