using Graft.Consensus;

namespace Graft;

/// <summary>An alert about a condition that needs an operator's action. The node keeps running.</summary>
/// <param name="Group">The affected group.</param>
/// <param name="Kind">The kind of alert.</param>
/// <param name="Message">A description of the problem and the remedy.</param>
public sealed record GroupAlarm(GroupId Group, GroupAlarmKind Kind, string Message)
{
    /// <summary>The reason for an alert of the kind <see cref="GroupAlarmKind.ApplyHalted"/>.</summary>
    internal HaltReason Reason { get; init; }
}
