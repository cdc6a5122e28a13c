namespace Graft;

/// <summary>A clock that may stop while the machine is suspended.</summary>
internal interface ISuspendClock
{
    /// <summary>Whether the monotonic clock counts the time that the machine was suspended.</summary>
    bool CountsSuspend { get; }
}
