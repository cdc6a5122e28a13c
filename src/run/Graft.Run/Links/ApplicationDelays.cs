namespace Graft.Run;

/// <summary>Measures how long Graft makes the application wait for replication. Thread-safe.</summary>
internal sealed class ApplicationDelays(TimeProvider time)
{
    // A busy application always has an ordinary commit in progress, which doesn't explain a failed health check.
    private static readonly TimeSpan DelayMin = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private readonly List<long> _open = [];
    private long _takenAt = time.GetTimestamp();
    private TimeSpan _ended;
    private TimeSpan _total;
    private long _waitingSince;

    /// <summary>The time during which at least one wait of any length was in progress.</summary>
    internal TimeSpan Total
    {
        get
        {
            lock (_gate)
            {
                return _open.Count == 0 ? _total : _total + time.GetElapsedTime(_waitingSince);
            }
        }
    }

    /// <summary>Starts a wait, which lasts until the result is disposed.</summary>
    internal Wait Begin()
    {
        lock (_gate)
        {
            long now = time.GetTimestamp();
            _waitingSince = _open.Count == 0 ? now : _waitingSince;
            _open.Add(now);
            return new Wait(this, now);
        }
    }

    /// <summary>Returns the time spent in long waits since the last call, including waits in progress.</summary>
    internal TimeSpan Take()
    {
        lock (_gate)
        {
            TimeSpan total = _open.Aggregate(_ended, (sum, began) => sum + Measure_NeedsLock(began));
            (_ended, _takenAt) = (TimeSpan.Zero, time.GetTimestamp());
            return total;
        }
    }

    private void End(long began)
    {
        lock (_gate)
        {
            _open.Remove(began);
            _ended += Measure_NeedsLock(began);
            _total += _open.Count == 0 ? time.GetElapsedTime(_waitingSince) : TimeSpan.Zero;
        }
    }

    private TimeSpan Measure_NeedsLock(long began) =>
        time.GetElapsedTime(began) < DelayMin ? TimeSpan.Zero : time.GetElapsedTime(Math.Max(began, _takenAt));

    internal readonly struct Wait(ApplicationDelays delays, long began) : IDisposable
    {
        public void Dispose() => delays.End(began);
    }
}
