namespace Graft.Archive.Tests;

/// <summary>A clock whose short timers fire immediately. Longer timers fire only when the test says so.</summary>
internal sealed class HastyTime(TimeSpan immediateMax) : TimeProvider
{
    private readonly List<(TimeSpan Due, Action Fire)> _timers = [];

    public override DateTimeOffset GetUtcNow() => Sample.Noon.AddDays(1);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        lock (_timers)
        {
            _timers.Add((dueTime, () => callback(state)));
        }

        TimeSpan due = dueTime <= immediateMax ? TimeSpan.Zero : Timeout.InfiniteTimeSpan;
        return System.CreateTimer(callback, state, due, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Fires the newest timer with the given duration.</summary>
    internal void Fire(TimeSpan due)
    {
        Action fire;
        lock (_timers)
        {
            fire = _timers.FindLast(timer => timer.Due == due).Fire;
        }

        fire();
    }
}
