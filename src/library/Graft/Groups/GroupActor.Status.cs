using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft;

/// <summary><content>Detailed group status for operators.</content></summary>
internal sealed partial class GroupActor
{
    /// <inheritdoc cref="GroupStatus.Execution"/>
    internal ExecutionStatus? Execution => _writes.Pipeline?.Status;

    internal GroupFitness Fitness { get; }

    /// <summary>For how long the state machine has been behind the log, or busy with a single request.</summary>
    internal TimeSpan ApplyDelay => new(Math.Max(AgeOf(_view.Backlog).Ticks, AgeOf(_apply.Serving).Ticks));

    /// <inheritdoc cref="SnapshotRetries.Failure"/>
    internal string? SnapshotFailure => _snapshots.Retries.Failure;

    /// <summary>For how long the group's oldest log write has been waiting for the disk.</summary>
    internal TimeSpan LogDelay => AgeOf(Fitness.LogWrite);

    /// <inheritdoc cref="DamageRepair.Count"/>
    internal long Repairs => _damage.Count;

    /// <inheritdoc cref="DamageRepair.Recent"/>
    internal string? RecentRepair => _damage.Recent;

    /// <inheritdoc cref="DiskGovernor.Usage"/>
    internal DiskUsage? DiskUsage => _services.Disk.Usage;

    /// <summary>The node's governor, for tests.</summary>
    internal DiskGovernor Governor => _services.Disk;

    /// <summary>The jobs that wait for the executor. For tests only: the value is owned by the group's turn.</summary>
    internal int JobsQueued => _writes.Pipeline?.JobsQueued ?? 0;

    /// <summary>
    /// Returns the group's detailed status. Never fails: a stopped group reports its last known status.
    /// </summary>
    internal async Task<GroupStatus> GetGroupStatusAsync()
    {
        CallerContext.Leave();
        try
        {
            return await _inbox.InvokeAsync<GroupStatus>(
                (done, now) =>
                {
                    Fitness.Evaluate(now);
                    done.SetResult(Compose(_core.Status(now), now));
                }
            );
        }
        catch (RejectedException)
        {
            // Don't query the core of a stopped group, because the core may be the component that failed.
            return Compose(null, _services.Clock.Now);
        }
    }

    /// <inheritdoc cref="GroupSpace.ReportToLeader"/>
    internal Task<SpaceReport> ReportSpaceAsync(SpaceNeed need) =>
        _inbox.InvokeAsync<SpaceReport>((done, now) => done.SetResult(_space.ReportToLeader(need, now)));

    private TimeSpan AgeOf(PendingSince work) => IsStopped ? TimeSpan.Zero : work.AgeAt(_services.Clock.Now);

    private GroupStatus Compose(RaftStatus? raft, Instant now)
    {
        GroupView view = View;
        bool isAlive = raft is not null;
        TimeSpan lag = isAlive ? _deferral.CompareClocks(now) : TimeSpan.Zero;
        return new GroupStatus
        {
            Group = Id,
            Node = _core.Id,
            Role = raft?.Role ?? view.Role,
            Term = raft?.Term ?? view.Term,
            Leader = isAlive ? raft!.Leader : null,
            Membership = raft?.Membership ?? view.Membership,
            Commit = raft?.Commit ?? Commit,
            Applied = isAlive ? _apply.Applied : Applied,
            Raft = raft,
            Ended = _inbox.WhyClosed,
            Names = _services.Names,
            DatabaseName = _services.FindDatabase?.Invoke(Id),
            Peers = DescribePeers(raft?.Membership ?? view.Membership, isAlive, now),
            Disk = new DiskStatus(
                IsDiskFull,
                _log.Failure?.Message,
                raft?.DiskOwesFor ?? TimeSpan.Zero,
                _services.Flushes.Last
            )
            {
                Usage = IsDiskFull ? DiskUsage : null,
            },
            Pending = isAlive
                ? new PendingStatus(
                    _appended.Count,
                    _writes.Held,
                    QueuedBytes,
                    _settings.QueuedBytesMax,
                    _reads.Confirming,
                    _reads.Waiting
                )
                : new PendingStatus(0, 0, 0, _settings.QueuedBytesMax, 0, 0),
            TailBytes = isAlive ? _log.BytesInMemory : 0,
            BytesBehindSnapshot = _apply.BytesSinceSnapshot,
            SnapshotBytes = _snapshots.NewestBytes,
            LastSnapshot = _snapshots.Newest,
            SnapshotFailure = SnapshotFailure,
            IsSnapshotUnderWay = isAlive && _snapshots.IsInProgress,
            IsRestoring = isAlive && _apply.IsRestoring,
            AwaitsSnapshot = isAlive && _core.AwaitsSnapshot,
            Progress = isAlive && !Planted.ReadinessLatches ? Fitness.Progress : Impairment.None,
            IsOutOfService = isAlive ? Fitness.IsExemptFromReadiness : GroupNames.IsAssigned(Id),
            ClockExcess = lag < TimeSpan.Zero ? -lag : TimeSpan.Zero,
            LogTimeExcess = isAlive ? MeasureLogTime(lag) : TimeSpan.Zero,
            Halted = view.Halted,
            Divergence = view.Divergence,
            Removed = raft is null ? view.Removed : _members.RemovedAt,
            ElectionTimeout = ElectionTimeout,
            IsWitness = view.IsWitness,
            Execution = Execution,
        };
    }

    private TimeSpan MeasureLogTime(TimeSpan lag)
    {
        var excess = new TimeSpan(_apply.LogTime - _services.Clock.WallTicks - lag.Ticks);
        return excess > _settings.ClockBound && !_apply.FollowsClock ? excess : TimeSpan.Zero;
    }

    private ImmutableArray<PeerStatus> DescribePeers(Membership membership, bool isAlive, Instant now)
    {
        var peers = ImmutableArray.CreateBuilder<PeerStatus>();
        foreach (Member member in membership.Members)
        {
            if (member.Id != _core.Id)
            {
                Instant heard = _services.Peers.HeardAt(member.Id);
                TimeSpan? silence = heard == Instant.DistantPast ? null : now - Instant.Earlier(heard, now);
                peers.Add(
                    new PeerStatus(member.Id, _services.Peers.LinkOf(member.Id), silence)
                    {
                        // Addresses may be read only in a turn, and a stopped group runs no turns.
                        Address = isAlive ? _members.AddressOf(member.Id) : null,
                    }
                );
            }
        }

        return peers.ToImmutable();
    }
}
