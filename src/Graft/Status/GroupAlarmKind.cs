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
}
