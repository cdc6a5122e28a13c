namespace Graft;

/// <summary>
/// A stopwatch for the time that doesn't count against a holder of the write lock, because the server rather than the
/// client is responsible for it. Thread-safe.
/// </summary>
internal sealed class ExcusedTime(TimeProvider time)
{
    private readonly Lock _gate = new();
    private TimeSpan _total;
    private long? _startedAt;
    private bool _isEnded;

    internal TimeSpan Total
    {
        get
        {
            lock (_gate)
            {
                return _startedAt is { } startedAt ? _total + time.GetElapsedTime(startedAt) : _total;
            }
        }
    }

    /// <summary>Starts or stops the stopwatch.</summary>
    internal void SetRunning(bool isRunning)
    {
        lock (_gate)
        {
            (_total, _startedAt) = (Total, isRunning && !_isEnded ? time.GetTimestamp() : null);
        }
    }

    /// <summary>Stops the stopwatch permanently.</summary>
    internal void End()
    {
        lock (_gate)
        {
            _isEnded = true;
            SetRunning(false);
        }
    }

    /// <summary>Raises the total of a stopped stopwatch.</summary>
    internal void RaiseTo(TimeSpan total)
    {
        lock (_gate)
        {
            _total = total > _total ? total : _total;
        }
    }
}
