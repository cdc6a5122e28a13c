using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Evaluates in every full turn whether this node keeps up in a group (docs/internals/fitness.md).</summary>
/// <remarks>Any thread may read the results. A group without pending work needs no timer.</remarks>
internal sealed class GroupFitness(
    GroupServices services,
    GroupSettings settings,
    RaftCore core,
    ApplyPipeline apply,
    LocalLog log
)
{
    /// <summary>For how long a node may be stalled or behind before that counts.</summary>
    internal static readonly TimeSpan Limit = MembersView.CatchUpTimeout;

    // The end of a stall may cause no turn.
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromSeconds(1);

    private readonly StateLag _logLag = new(isSuspect: false);
    private readonly StateLag _stateLag = new(isSuspect: false);
    private (LogIndex Applied, Instant Since)? _applying;
    private Instant _stallsAt = Instant.Never;
    private volatile Impairment _progress;
    private volatile Impairment _impairment = Impairment.Restoring;
    private volatile bool _isHaltedEverywhere;
    private volatile bool _isUnstarted;
    private bool? _hasLeader;

    /// <summary>The worst impairment.</summary>
    internal Impairment Impairment => _impairment;

    /// <summary>Whether the node is stalled or behind, regardless of other impairments.</summary>
    internal Impairment Progress => _progress;

    /// <summary>Whether this group is optional, has halted here, and is not known to run on another node.</summary>
    internal bool IsHaltedEverywhere => _isHaltedEverywhere;

    /// <summary>Whether this group is optional, and this node has never received an entry from a leader.</summary>
    internal bool IsUnstarted => _isUnstarted;

    /// <summary>Whether a running node is ready even if it can't serve this group. Read only in a turn.</summary>
    /// <remarks>
    /// Named groups belong to separate tenants, and are created at any time. A node that is cut off has no leader in
    /// the default group either. One tenant's slow write can delay its state machine, but the log is shared, so a node
    /// whose log is behind is slow for all tenants.
    /// </remarks>
    internal bool IsExemptFromReadiness =>
        _isHaltedEverywhere
        || _isUnstarted
        || (
            GroupNames.IsAssigned(settings.Group)
            && (
                core.Leader is null
                || (apply.Applied == LogIndex.Zero && apply.Halted is null)
                || _impairment == Impairment.StateBehind
            )
        );

    /// <summary>The oldest log write that isn't durable yet, unless it waits for disk space.</summary>
    internal PendingSince LogWrite { get; } = new();

    /// <summary>Since when this node has continuously known a leader, or known none.</summary>
    internal PendingSince LeaderState { get; } = new();

    /// <summary>Whether the other members must not choose this node as a successor. Read only in a turn.</summary>
    internal bool DeclinesLeadership => apply.Halted is not null || _progress == Impairment.DiskStalled;

    internal bool IsStalled => _progress is Impairment.DiskStalled or Impairment.StateStalled;

    /// <summary>Read only in a turn.</summary>
    internal Instant NextDeadline { get; private set; } = Instant.Never;

    private bool HasState => core.LogKind != LogKind.HeadersOnly;

    internal void PublishLogWrite() => LogWrite.Set(log.LacksSpace ? Instant.Never : core.OldestPersistAt);

    internal void Evaluate(Instant now)
    {
        PublishLogWrite();
        bool hasLeader = core.Leader is not null;
        if (_hasLeader != hasLeader)
        {
            _hasLeader = hasLeader;
            LeaderState.Set(now);
        }

        bool isHalted = HasState && apply.Halted is not null;
        bool isRestoring = core.AwaitsSnapshot || core.IsReceivingSnapshot || (HasState && apply.IsRestoring);
        _progress = EvaluateProgress(now);
        _impairment = Impairments.Worst(isHalted, isRestoring, core.IsRepairing, _progress);
        NextDeadline = IsStalled ? now + RecheckInterval : _stallsAt;

        bool isOptional = !settings.IsEssential;
        _isHaltedEverywhere = isOptional && isHalted && !RunsElsewhere();
        _isUnstarted = isOptional && core.Log.Last.Index.Value <= 1 && !hasLeader && !core.IsRepairing;
    }

    // A node that is still replaying its log proves nothing, because it may halt at the same entry.
    private bool RunsElsewhere() =>
        core.FindAppliedElsewhere() is not { } other || other > apply.Applied || other >= core.CommitIndex;

    private Impairment EvaluateProgress(Instant now)
    {
        bool isLeader = core.Role == Role.Leader;
        bool hasWork = HasState && apply.Halted is null && apply.Applied < core.CommitIndex;
        LogIndex elsewhere = hasWork ? core.FindAppliedElsewhere() ?? LogIndex.Zero : LogIndex.Zero;
        _logLag.Update(core.StoredIndex, isLeader ? LogIndex.Zero : core.LeaderCommit, now, Limit);
        _stateLag.Update(apply.Applied, elsewhere, now, Limit);
        TrackApplying(hasWork && isLeader, elsewhere, now);

        DiskWatch disk = services.Disk.Watch;
        return disk.Error is not null || disk.DelayAt(LogWrite.AgeAt(now), now) > Limit ? Impairment.DiskStalled
            : now >= _stallsAt ? Impairment.StateStalled
            : core.StoredIndex < core.LeaderCommit && IsCopyNeeded() ? Impairment.MissingCopy
            : _logLag.IsFar(now, Limit) ? Impairment.LogBehind
            : !isLeader && _stateLag.IsFar(now, Limit) ? Impairment.StateBehind
            : Impairment.None;
    }

    // Only a node that has finished a command can show that the command isn't simply long. Speeds differ, so the leader
    // may take twice as long as that node.
    private void TrackApplying(bool isApplying, LogIndex elsewhere, Instant now)
    {
        if (!isApplying || _applying?.Applied != apply.Applied)
        {
            _applying = isApplying ? (apply.Applied, now) : null;
            _stallsAt = Instant.Never;
        }

        _stallsAt =
            _applying is { } work && elsewhere > work.Applied
                ? Instant.Earlier(_stallsAt, now + (now - work.Since) + Limit)
                : Instant.Never;
    }

    // Whether the tolerated failures could destroy all copies of an entry that this node lacks.
    private bool IsCopyNeeded()
    {
        int others = 0;
        foreach (Member member in core.Membership.Members)
        {
            others += member is { Role: MemberRole.Voter, IsWitness: false } && member.Id != core.Id ? 1 : 0;
        }

        return HasState && core.Membership.IsVoter(core.Id) && others <= core.Membership.Quorum.Incoming.Tolerance;
    }
}
