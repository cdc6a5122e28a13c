using Graft.Consensus;

namespace Graft;

/// <summary>One finding about a cluster's health.</summary>
/// <param name="Kind">The entry in the catalog.</param>
/// <param name="State">The state.</param>
/// <param name="Reason">The finding, in one sentence that names the node concerned.</param>
/// <param name="Remedy">Details and what to do, or empty if the reason and the catalog say it all.</param>
/// <param name="Command">A suggested command, or empty.</param>
internal sealed record Condition(ConditionKind Kind, ConditionState State, string Reason, string Remedy, string Command)
{
    internal const string SeeDoctor = "run graft doctor for details";

    internal string Id => Kind.Id;

    /// <summary>The member concerned, or null if the condition concerns the cluster.</summary>
    internal MemberFacts? Member { get; init; }

    internal NodeId? Node => Member?.Id;

    /// <summary>The groups concerned, if the condition is specific to groups other than the default group.</summary>
    internal IReadOnlyList<GroupId> Groups { get; init; } = [];

    /// <summary>Whether the condition affects only some named databases, and neither the node nor the others.</summary>
    internal bool IsLimitedToDatabases { get; init; }

    /// <summary>How long the condition has lasted, if the facts show that.</summary>
    internal TimeSpan? Duration { get; init; }

    /// <summary>Whether writes can't rely on <see cref="Member"/>, so that it adds no fault tolerance.</summary>
    internal bool DisablesMember { get; init; }

    /// <summary>Whether that member can't lead, but still stores and acknowledges entries.</summary>
    internal bool MemberStillAcknowledges { get; init; }

    /// <summary>Whether <see cref="Member"/> works now, but can't be counted on once another member stops.</summary>
    internal bool IsMemberUnreliable { get; init; }

    /// <summary>Whether the condition is part of normal operation, so that it is never logged as an error.</summary>
    internal bool IsRoutine { get; init; }

    /// <summary>A short form of the reason, which <c>graft status</c> prints on a line of its own, or null.</summary>
    internal string? Summary { get; init; }

    /// <summary>
    /// The next step that <c>graft status</c> suggests, or empty for none. By default, a condition that fails the check
    /// gives its reason and refers to <c>graft doctor</c>.
    /// </summary>
    internal string Hint
    {
        get => field ?? (FailsCheck ? $"{Reason}; {SeeDoctor}" : "");
        init;
    }

    /// <summary>Whether the condition is failing or unknown.</summary>
    internal bool FailsCheck => State >= ConditionState.Unknown;

    /// <summary>The state as it appears in JSON, metrics and the log.</summary>
    internal string StateKey => KeyOf(State);

    internal static string KeyOf(ConditionState state) =>
        state switch
        {
            ConditionState.Ok => "ok",
            ConditionState.Warning => "warning",
            ConditionState.Unknown => "unknown",
            _ => "failing",
        };

    internal static string KeyOf(HealthQuestion question) =>
        question switch
        {
            HealthQuestion.Write => "write",
            HealthQuestion.Restart => "restart",
            HealthQuestion.Restore => "restore",
            _ => "access",
        };

    internal Condition On(MemberFacts member) => this with { Member = member };

    /// <summary>Attributes the condition to a member on which writes can't rely.</summary>
    internal Condition Disabling(MemberFacts member) => this with { Member = member, DisablesMember = true };

    /// <summary>Attributes the condition to a member that can't take over from the leader.</summary>
    internal Condition UnfitToLead(MemberFacts member) => Disabling(member) with { MemberStillAcknowledges = true };

    /// <summary>Attributes the condition to a member that works now, but adds no fault tolerance.</summary>
    internal Condition Unreliable(MemberFacts member) => this with { Member = member, IsMemberUnreliable = true };

    /// <summary>Makes <c>graft status</c> mention the condition, even if it is only a warning.</summary>
    internal Condition Announced(string headline) => this with { Hint = $"{headline}; {SeeDoctor}" };
}
