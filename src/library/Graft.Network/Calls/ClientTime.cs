#pragma warning disable RS0030 // Stands in for the system clock only.
namespace Graft.Network;

/// <summary>The system clock, whose timers don't use the thread pool in a <see cref="BlockingContext"/>.</summary>
internal sealed class ClientTime : TimeProvider, IMachineClock
{
    internal static ClientTime Instance { get; } = new();

    /// <summary>Replaces the system clock, and keeps any other.</summary>
    internal static TimeProvider Of(TimeProvider time) => time == System ? Instance : time;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (!BlockingContext.IsCurrent)
        {
            return base.CreateTimer(callback, state, dueTime, period);
        }

        ITimer timer = NodeTimer.Create(
            System,
            _ => BlockingContext.Shared.Post(callback.Invoke, state),
            this,
            isBrief: true
        );
        timer.Change(dueTime, period == TimeSpan.Zero ? Timeout.InfiniteTimeSpan : period);
        return timer;
    }
}
