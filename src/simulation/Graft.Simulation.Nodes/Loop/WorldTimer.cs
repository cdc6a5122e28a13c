namespace Graft.Simulation.Nodes;

/// <summary>A timer in simulated time, whose callback the event loop runs in the owning process.</summary>
/// <param name="loop">The world's event loop.</param>
/// <param name="process">The owning process.</param>
/// <param name="callback">The callback.</param>
/// <param name="state">The argument for the callback.</param>
/// <param name="isOwn">Whether the timer has a dedicated thread. Other timers fire on the thread pool.</param>
internal sealed class WorldTimer(
    WorldLoop loop,
    SimulatedProcess process,
    TimerCallback callback,
    object? state,
    bool isOwn
) : ITimer, IThreadPoolWorkItem
{
    private ulong _number;
    private TimeSpan _period;
    private bool _isDisposed;

    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        if (_isDisposed)
        {
            return false;
        }

        _period = period;
        _number = dueTime == Timeout.InfiniteTimeSpan ? 0 : loop.Set(this, process.Time.InWorld(dueTime));
        return true;
    }

    public void Dispose() => (_isDisposed, _number) = (true, 0);

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    void IThreadPoolWorkItem.Execute() => callback(state);

    internal bool IsSetAs(ulong number) => _number == number;

    /// <summary>
    /// Creates the turn that invokes the callback, unless the timer has been changed or disposed since it became due.
    /// </summary>
    internal Turn TurnOf(ulong number) => new(process, _ => Fire(number), null);

    private void Fire(ulong number)
    {
        if (_number != number)
        {
            return;
        }

        bool repeats = _period != Timeout.InfiniteTimeSpan && _period > TimeSpan.Zero;
        _number = repeats ? loop.Set(this, process.Time.InWorld(_period)) : 0;
        if (isOwn || !process.IsPoolBlocked)
        {
            callback(state);
        }
        else
        {
            process.PostToPool(this);
        }
    }
}
