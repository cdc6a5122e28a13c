namespace Graft;

/// <summary>Specifies the kind of an alert.</summary>
public enum GroupAlarmKind
{
    /// <summary>
    /// The group has stopped applying entries on this node, for example because the state machine failed or its state
    /// diverged.
    /// </summary>
    ApplyHalted,

    /// <summary>Nodes that have applied the same entries have different states.</summary>
    StatesDiffer,

    /// <summary>
    /// The leader refuses to execute a command for some minutes, because its process crashed repeatedly while executing
    /// that command.
    /// </summary>
    CommandRefused,
}
