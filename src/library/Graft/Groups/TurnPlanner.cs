using Graft.Consensus;

namespace Graft;

/// <summary>Decides whether a group's turn is routine or full, and which inputs can wait for the next turn.</summary>
/// <remarks>
/// <para>
/// A routine turn only replicates and applies entries. A full turn also does the group's maintenance: it evaluates the
/// node's fitness and disk space, renews the leadership token, and so on. With many groups, each turn handles few
/// writes, so maintenance would take a large part of the CPU time.
/// </para>
/// <para>
/// A turn is routine only while the group is steady, no maintenance is due, and the last full turn was recent. Whatever
/// else a routine turn or a waiting input leaves undone is done by <see cref="NextDeadline"/>. A component that must
/// react sooner posts a request to the inbox.
/// </para>
/// </remarks>
internal sealed class TurnPlanner(WritePath path, GroupReads reads, Leadership leadership, TimeSpan heartbeat)
{
    private static readonly TimeSpan IntervalMax = TimeSpan.FromMilliseconds(25);

    private readonly GroupServices _services = path.Services;
    private readonly RaftCore _core = path.Core;
    private readonly LocalLog _log = path.Log;
    private readonly ApplyPipeline _apply = path.Apply;
    private readonly AppendedWrites _appended = path.Appended;
    private readonly GroupSpace _space = path.Validator.Space;
    private readonly LeadershipDeferral _deferral = path.Deferral;

    // Shorter than the heartbeat interval, so that an idle group has only full turns and needs no further timer.
    private readonly TimeSpan _interval = TimeSpan.FromTicks(Math.Clamp(heartbeat.Ticks / 2, 1, IntervalMax.Ticks));

    private (Term Term, NodeId? Leader, Membership? Members) _steady;
    private Instant _routineUntil = Instant.DistantPast;
    private Instant _maintenanceAt = Instant.Never;
    private Instant _catchUpAt = Instant.Never;
    private bool _mayLeaveWork;

    /// <summary>The time of the next full turn, or <see cref="Instant.Never"/> if the group needs none.</summary>
    internal Instant NextDeadline => _mayLeaveWork ? Instant.Earlier(_maintenanceAt, _catchUpAt) : _maintenanceAt;

    /// <summary>Whether routine turns measure the disk space too.</summary>
    internal bool MeasuresSpace { get; private set; }

    private bool HasResources =>
        _services.Disk.Pressure == DiskPressure.None && !_services.Log.IsShortOfRoom && !_services.Memory.IsOverLimit;

    // Whether the term, leader and members are those of the last full turn, and nothing unusual is in progress. The
    // role follows from the leader.
    private bool IsSteady =>
        _core.Leader is { } leader
        && leader == _steady.Leader
        && _core.Term == _steady.Term
        && ReferenceEquals(_core.Membership, _steady.Members)
        && _core is { IsTransferring: false, IsResting: false, MayHaveQuiescedLeader: false }
        && _core is { IsReceivingSnapshot: false, CopyShortage: null }
        && _log is { Failure: null, IsDiskFull: false };

    /// <summary>Returns whether the turn for these inputs begins as a routine turn.</summary>
    internal bool IsRoutine(GroupInputs inputs, Instant now) =>
        now < _routineUntil
        && !IsMaintenanceDue(now)
        && inputs.Requests.Count == inputs.RoutineRequests
        && HasResources;

    /// <summary>Ends a routine turn, unless it has changed the group's state or made maintenance due.</summary>
    internal bool TryEndRoutine(Instant now)
    {
        // Admitting writes and measuring space can bring maintenance forward. A comparison of states that becomes due
        // can wait for the next full turn.
        if (MeasuresSpace || _core.Role == Role.Leader)
        {
            Instant next = Instant.Earlier(_space.NextDeadline(now), _deferral.NextDeadline);
            _maintenanceAt = Instant.Earlier(_maintenanceAt, next);
        }

        _mayLeaveWork = true;
        return !IsMaintenanceDue(now) && IsSteady;
    }

    /// <summary>Records that a full turn has ended.</summary>
    /// <param name="maintenanceAt">The earliest deadline of the components that only full turns run.</param>
    /// <param name="now">The current time.</param>
    internal void EndFull(Instant maintenanceAt, Instant now)
    {
        _steady = (_core.Term, _core.Leader, _core.Membership);

        // A new leader, a restart and a membership change each have work to do when a certain entry is applied.
        bool isSettled =
            IsSteady
            && HasResources
            && _deferral.Fitness.Impairment == Impairment.None
            && _core.IsTermCommitted
            && (_core.Role != Role.Leader || leadership.HasToken)
            && _core.MembershipIndex <= _apply.Applied
            && _apply is { IsOpenedInLog: true, IsRestoring: false };
        (_maintenanceAt, _mayLeaveWork, MeasuresSpace) = (maintenanceAt, false, _space.NeedsEveryTurn);
        _routineUntil = isSettled ? now + _interval : Instant.DistantPast;

        // The next heartbeat usually comes first. If it doesn't, the node's groups share one wake-up.
        _catchUpAt = new Instant(((now.Ticks / _interval.Ticks) + 3) * _interval.Ticks);
    }

    /// <summary>Returns the inputs that would change nothing for any caller. Call at the end of a turn.</summary>
    internal IdleInputs FindIdleInputs()
    {
        IdleInputs idle =
            _routineUntil == Instant.DistantPast ? default
            : _core.Role == Role.Leader ? new IdleInputs(Batch: 0, _core.IdleAcknowledgements)
            : IsLastBatchUnawaited() ? new IdleInputs(_apply.WorksSubmitted, LogIndex.Zero)
            : default;
        _mayLeaveWork |= idle != default;
        return idle;
    }

    private bool IsLastBatchUnawaited() =>
        _apply.WorksSubmitted - _apply.WorksDone == 1
        && _apply.Submitted >= _apply.Committed
        && reads.Waiting == 0
        && _appended.Count == 0;

    private bool IsMaintenanceDue(Instant now) => now >= _maintenanceAt && !Planted.RoutineTurnsMissDeadlines;
}
