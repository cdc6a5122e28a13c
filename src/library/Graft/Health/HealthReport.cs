using Graft.Consensus;

namespace Graft;

/// <summary>
/// A cluster's health. <see cref="Evaluate"/> is the only code that judges health; commands, the console, the log and
/// metrics display its result (docs/internals/health-evaluation.md).
/// </summary>
internal sealed class HealthReport
{
    // In the order of display.
    private static readonly RuleSet[] RuleSets =
    [
        EvidenceRules.Rules,
        GroupRules.Rules,
        MemberRules.Rules,
        FormationRules.Rules,
        ScalingRules.Rules,
        StateRules.Rules,
        ResultRules.Rules,
        DatabaseRules.Rules,
        VersionRules.Rules,
        ConversionRules.Rules,
        ConfigurationRules.Rules,
        SharedSettingRules.Rules,
        ExtensionRules.Rules,
        MachineRules.Rules,
        FitnessRules.Rules,
        FileRules.Rules,
        SnapshotRules.Rules,
        ArchiveRules.Rules,
        ArchiveHistoryRules.Rules,
        ArchiveEncryptionRules.Rules,
        ApplicationRules.Rules,
        TrashRules.Rules,
        CertificateRules.Rules,
        CredentialFileRules.Rules,
        AccessRules.Rules,
        BackupRules.Rules,
    ];

    private readonly WriteCapacity _capacity;
    private readonly VoterCount _count;
    private readonly List<Condition> _conditions = [];

    private HealthReport(ClusterFacts facts)
    {
        (Facts, _count) = (facts, VoterCount.Of(facts));
        foreach (RuleSet rules in RuleSets)
        {
            _conditions.AddRange(rules.Evaluate(facts));
        }

        // The remaining rules depend on the conditions above.
        _capacity = new WriteCapacity(facts, _conditions);
        bool isVerified = !Fails(EvidenceRules.Gap) && !Fails(EvidenceRules.GroupsUnknown);
        CanLose = isVerified ? _capacity.CountTolerance() : 0;
        _conditions.InsertRange(0, QuorumRules.Evaluate(facts, _capacity, isVerified));
        bool isConverted = !_conditions.Exists(static each => each.Kind == ConversionRules.Conversion);
        _conditions.AddRange(VersionRules.EvaluateUpgrade(facts, Passes && CanLose > 0 && isConverted));
    }

    /// <summary>Every kind of condition.</summary>
    internal static IReadOnlyList<ConditionKind> Catalog { get; } =
    [
        .. QuorumRules.Kinds,
        .. RuleSets.SelectMany(static rules => rules.Kinds),
        .. RestartRules.Kinds,
        .. ServingRules.Kinds,
    ];

    internal ClusterFacts Facts { get; }

    /// <summary>The findings. Most kinds of conditions are absent while they are ok.</summary>
    internal IReadOnlyList<Condition> Conditions => _conditions;

    /// <summary>Whether no condition is failing or unknown.</summary>
    internal bool Passes => !_conditions.Exists(static condition => condition.FailsCheck);

    /// <summary>The number of voters in the default group.</summary>
    internal int Voters => _count.Voters;

    /// <summary>The number of those voters that respond.</summary>
    internal int Up => _count.Up;

    /// <summary>The default group's quorum size.</summary>
    internal int Needed => _count.Needed;

    /// <summary>The number of additional voters that are known to be able to fail without stopping any group.</summary>
    internal int CanLose { get; }

    /// <summary>Whether a write to any group is expected to succeed now.</summary>
    internal bool CanWrite => CanWriteToUnblocked && !Fails(StateRules.Blocked);

    /// <summary>Like <see cref="CanWrite"/>, but ignores named databases that a slow request blocks.</summary>
    /// <remarks>Such a request delays only its own database, and no other node would help.</remarks>
    internal bool CanWriteToUnblocked =>
        Facts.Groups.TrueForAll(group => _capacity.CanCommit(group) && _capacity.HasFitLeader(group))
        && !_conditions.Exists(static each => each.Kind == StateRules.Blocked && !each.IsLimitedToDatabases)
        && !Fails(FitnessRules.GroupHalted)
        && !Fails(ApplicationRules.Application);

    /// <summary>HEALTHY, DEGRADED, UNKNOWN, NO QUORUM, NO LEADER, or HALTED if no member applies writes.</summary>
    internal string Word => WordOf(static _ => true);

    /// <summary>Turns facts into conditions. This is a pure function.</summary>
    internal static HealthReport Evaluate(ClusterFacts facts) => new(facts);

    /// <summary>Returns the <see cref="Word"/> that some of the conditions would cause by themselves.</summary>
    internal string WordOf(Func<Condition, bool> counts) =>
        Fails(QuorumRules.NoQuorum) ? "NO QUORUM"
        : Fails(QuorumRules.NoLeader) || Fails(GroupRules.Leaderless) ? "NO LEADER"
        : StateRules.AreAllHalted(Facts) ? "HALTED"
        : Worst(counts) switch
        {
            ConditionState.Failing => "DEGRADED",
            ConditionState.Unknown => "UNKNOWN",
            _ => "HEALTHY",
        };

    /// <summary>Returns the worst state of a question's conditions. Missing reports leave any answer open.</summary>
    internal ConditionState Answer(HealthQuestion question)
    {
        ConditionState worst = Worst(each => each.Kind.Question == question || each.Kind == EvidenceRules.Gap);
        return worst < ConditionState.Unknown && Facts.Reports.Count == 0 ? ConditionState.Unknown : worst;
    }

    /// <summary>Returns whether a condition of this kind is failing or unknown.</summary>
    internal bool Fails(ConditionKind kind) => _conditions.Exists(each => each.FailsCheck && each.Kind == kind);

    /// <summary>Returns the conditions for restarting a member. A restart is safe if none fails the check.</summary>
    /// <param name="node">The member, or null to ask whether any one member can be restarted.</param>
    internal IReadOnlyList<Condition> ForRestart(NodeId? node) =>
        [.. RestartRules.Evaluate(Facts, _conditions, _capacity, node)];

    /// <summary>Returns the conditions for stopping a member, which needn't be able to start again.</summary>
    internal IReadOnlyList<Condition> ForStop(NodeId node) =>
        [.. RestartRules.EvaluateStop(Facts, _conditions, _capacity, node)];

    private ConditionState Worst(Func<Condition, bool> counts)
    {
        ConditionState worst = ConditionState.Ok;
        foreach (Condition condition in _conditions)
        {
            worst = condition.State > worst && counts(condition) ? condition.State : worst;
        }

        return worst;
    }
}
