namespace Graft;

/// <summary>Specifies the kind of an alert.</summary>
public enum GroupAlarmKind
{
    /// <summary>A state machine has failed, and the group has stopped applying entries on this node.</summary>
    ApplyHalted,

    /// <summary>Nodes that have applied the same entries have different states.</summary>
    StatesDiffer,
}
