namespace Graft.Network;

/// <summary>A work item that may take a long time, such as disk I/O or a state machine call.</summary>
internal interface ILongWork : IThreadPoolWorkItem
{
    /// <summary>Whether other nodes are waiting for this work. Urgent work runs before non-urgent work.</summary>
    bool IsUrgent { get; }

    /// <summary>Schedules the work on another thread.</summary>
    void PassOn();
}
