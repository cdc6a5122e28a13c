namespace Graft;

/// <summary>
/// The status of effects replication in one group on one node. The totals count from the node's start.
/// </summary>
public sealed record ExecutionStatus
{
    /// <summary>Gets whether the applied state has switched from replicating commands to replicating effects.</summary>
    public bool ReplicatesEffects { get; init; }

    /// <summary>Gets the number of writes that this leader has admitted and not yet appended to the log.</summary>
    public int QueueLength { get; init; }

    /// <summary>Gets the number of commands that this node has executed as the leader.</summary>
    public long Executions { get; init; }

    /// <summary>Gets the total time that this node has spent executing commands.</summary>
    public TimeSpan ExecutionTime { get; init; }

    /// <summary>Gets the total size in bytes of the effects that this node has appended to the log.</summary>
    public long EffectBytes { get; init; }

    /// <summary>Gets the number of this node's writes whose entry was void, and so had no effect.</summary>
    public long VoidEntries { get; init; }

    /// <summary>
    /// Gets the number of times that this node has closed its executor and dropped the executor's state.
    /// </summary>
    public long Resets { get; init; }

    /// <summary>
    /// Gets the reason that this node can't execute commands as the leader, or null if there is no such problem. A
    /// fault is reported for ten minutes, or until this node has executed another command.
    /// </summary>
    public string? Problem { get; init; }

    /// <summary>
    /// Gets the reason that this node has refused a command within the last ten minutes
    /// (<see cref="GroupAlarmKind.CommandRefused"/>), or null if the node has refused none.
    /// </summary>
    public string? Refusal { get; init; }
}
