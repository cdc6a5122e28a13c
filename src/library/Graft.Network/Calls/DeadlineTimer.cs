namespace Graft.Network;

/// <summary>
/// A single timer for the deadlines of all calls on a connection. Most calls complete long before their deadline and
/// never touch the underlying timer.
/// </summary>
internal sealed class DeadlineTimer : IAsyncDisposable
{
    // A timer with millisecond resolution may fire early, before any deadline has passed.
    private static readonly TimeSpan Slack = TimeSpan.FromMilliseconds(1);

    // Timers accept at most 49 days.
    private static readonly TimeSpan WaitMax = TimeSpan.FromDays(1);

    private readonly TimeProvider _time;
    private readonly Action<long> _onDue;
    private readonly ITimer _timer;
    private readonly Lock _gate = new();
    private long _next = long.MaxValue;

    /// <param name="time">The clock.</param>
    /// <param name="onDue">
    /// Called with the current timestamp when a deadline may have passed. Must expire the overdue calls and set the
    /// remaining deadlines again.
    /// </param>
    internal DeadlineTimer(TimeProvider time, Action<long> onDue)
    {
        (_time, _onDue) = (time, onDue);
        _timer = time.CreateTimer(
            static timer => ((DeadlineTimer)timer!).OnTimer(),
            this,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
    }

    /// <summary>Returns the timestamp that lies the given interval in the future.</summary>
    internal long After(TimeSpan time) => _time.GetTimestamp() + (long)(time.TotalSeconds * _time.TimestampFrequency);

    /// <summary>Schedules the callback to run no later than the given timestamp.</summary>
    internal void Set(long deadline)
    {
        lock (_gate)
        {
            if (deadline >= _next)
            {
                return;
            }

            _next = deadline;
            TimeSpan left = _time.GetElapsedTime(_time.GetTimestamp(), deadline) + Slack;
            _timer.Change(
                left < Slack ? Slack
                    : left > WaitMax ? WaitMax
                    : left,
                Timeout.InfiniteTimeSpan
            );
        }
    }

    /// <summary>Returns the calls whose deadline has passed and re-arms the timer for the others.</summary>
    internal List<T> FindExpired<T>(IEnumerable<T> calls, Func<T, long> deadlineOf, long now)
    {
        var late = new List<T>();
        foreach (T call in calls)
        {
            if (deadlineOf(call) <= now)
            {
                late.Add(call);
            }
            else
            {
                Set(deadlineOf(call));
            }
        }

        return late;
    }

    /// <summary>Releases the timer without waiting for a running callback.</summary>
    internal void Stop() => _timer.Dispose();

    public ValueTask DisposeAsync() => _timer.DisposeAsync();

    private void OnTimer()
    {
        lock (_gate)
        {
            _next = long.MaxValue;
        }

        _onDue(_time.GetTimestamp());
    }
}
