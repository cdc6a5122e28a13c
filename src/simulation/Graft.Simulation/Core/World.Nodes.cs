using Graft.Consensus;

namespace Graft.Simulation.Core;

// Feeds one input at a time to a core, and processes the core's output.
internal sealed partial class World
{
    private void Step(SimNode node, in SimEvent e)
    {
        if (e.Kind == EventKind.Deliver)
        {
            Deliver(node, e.Argument);
            return;
        }

        if (node.Host is not { } host)
        {
            return;
        }

        Instant now = Now(node);
        RecordPause(node, host, now);
        VouchForAll(node, host, now);
        switch (e.Kind)
        {
            case EventKind.Tick:
                if (e.Argument != node.Timer.Version)
                {
                    return;
                }

                node.Timer.At = long.MaxValue;
                long due = node.Clock.TimeOf(host.Core.NextDeadline);
                if (due > _time)
                {
                    ScheduleTick(node, host);
                    return;
                }

                Trace(node.Slot, "tick");
                host.Core.Tick(now);
                break;
            case EventKind.DiskDone:
                if (!CompleteWrite(node, host, e.Argument, now))
                {
                    return;
                }

                break;
            case EventKind.Load:
                Load(node, host, _slab.Take(e.Argument).Message, now);
                break;
            case EventKind.Turn:
                node.Timer.IsTurnDue = false;
                Turn(node, host);
                return;
            case EventKind.Fetch:
                if (!Fetch(node, host, now))
                {
                    return;
                }

                break;
            case EventKind.Watch:
                if (e.Argument != node.Rest.WatchVersion)
                {
                    return;
                }

                Watch(node, host, now);
                break;
            case EventKind.ApplyAgain:
                host.IsApplyHeld = false;
                Trace(node.Slot, "resumes applying entries");
                break;
            default:
                if (!StepForHost(node, host, e, now))
                {
                    return;
                }

                break;
        }

        Conclude(node, host, e);
    }

    private void Deliver(SimNode node, ulong slot)
    {
        Envelope envelope = _slab.Take(slot);
        if (
            node.Host is not { } host
            || (!_act.HasFaults && _network.IsCut((int)envelope.Message.From.Value, node.Slot))
        )
        {
            return;
        }

        if (_trace is not null)
        {
            Trace(node.Slot, $"<- {envelope.Message}");
        }

        Instant now = Now(node);
        RecordPause(node, host, now);
        VouchForAll(node, host, now);
        StepOutcome outcome = host.Receive(envelope, now);
        RecordOutcome(node, host, envelope.Message, outcome);
        _run.Mix(((ulong)envelope.Message.Kind << 8) | (ulong)outcome);
        Conclude(node, host, new SimEvent(_time, 0, EventKind.Deliver, (byte)node.Slot, 0, 0));
    }

    // Mirrors the core's pause detection. After a pause, the core doesn't count the missed time as silence from peers.
    private void RecordPause(SimNode node, CoreNode host, Instant now)
    {
        if (now - host.Core.NextDeadline > _options.ElectionTimeout / 4)
        {
            node.Seen.PausedAt = now;
            if (node.Transfer.IsOpen)
            {
                node.Transfer.EndsBy = Instant.Later(
                    node.Transfer.EndsBy,
                    now + (_options.ElectionTimeout * 2) + _options.CampaignTimeMax
                );
            }
        }
    }

    private void Conclude(SimNode node, CoreNode host, in SimEvent e)
    {
        _run.Events++;
        if (_options.BatchedPerMille > 0 && _random.Hosts.Chance(_options.BatchedPerMille))
        {
            CheckCore(node, host);
            if (!node.Timer.IsTurnDue)
            {
                node.Timer.IsTurnDue = true;
                _queue.Add(
                    _time + 1 + (long)_random.Hosts.NextBelow((ulong)Math.Max(1, _t / 200)),
                    EventKind.Turn,
                    node.Slot,
                    node.Life,
                    0
                );
            }
        }
        else
        {
            Turn(node, host);
        }

        RaftCore core = host.Core;
        _run.Mix((ulong)_time ^ ((ulong)e.Kind << 56) ^ ((ulong)node.Slot << 48));
        _run.Mix(
            core.Term.Value
                ^ (core.CommitIndex.Value << 20)
                ^ (core.Log.Last.Index.Value << 40)
                ^ ((ulong)core.Role << 62)
        );
    }

    private void CheckCore(SimNode node, CoreNode host)
    {
        RaftCore core = host.Core;
        core.CheckInvariants();
        node.Invariants!.Check(core);
        _cluster.Check(core);
        _ledger.RecordCommitted(core.CommitIndex);
        if (core.Role == Role.Leader && core.CommitIndex > node.Seen.Commit)
        {
            Violation.Unless(
                !node.Seen.WasLeader || core.Log.TermAt(core.CommitIndex) == core.Term,
                "a leader must commit by counting replicas only for entries from its own term",
                (node.Id, core.Term),
                (core.CommitIndex, core.Log.TermAt(core.CommitIndex))
            );
        }

        // Within a term, the leader and its followers only append. Only the leader of a later term may remove entries.
        Violation.Unless(
            core.Term != node.Seen.AcknowledgedIn || core.Log.Last.Index >= node.Seen.Acknowledged,
            "an acknowledged entry must stay in the log for the leader's whole term",
            (node.Id, core.Term, core.Log.Last),
            node.Seen.Acknowledged
        );
        node.Seen.Commit = core.CommitIndex;
        if (!node.IsWitness)
        {
            _ledger.CheckState(node.Id, host.State);
        }
    }

    // An acknowledgement claims that the log matches the leader's. While that leader is alive, the two logs can be
    // compared.
    private void CheckAcknowledgement(SimNode node, CoreNode host, in Message message)
    {
        if (message.Kind != MessageKind.AppendEntriesReply || !message.IsGranted)
        {
            return;
        }

        // A reply that waited for its disk write can be older than one already sent, even from an earlier term.
        LogIndex before = node.Seen.AcknowledgedIn == message.Term ? node.Seen.Acknowledged : LogIndex.Zero;
        if (message.Term >= node.Seen.AcknowledgedIn)
        {
            (node.Seen.AcknowledgedIn, node.Seen.Acknowledged) = (message.Term, LogIndex.Max(before, message.Last));
        }

        if (
            _nodes[(int)message.To.Value].Host is not { } leader
            || leader.Core.Role != Role.Leader
            || leader.Core.Term != message.Term
            || message.ToIncarnation != leader.Options.Incarnation
        )
        {
            return;
        }

        TermRuns theirs = leader.Core.Log;
        TermRuns ours = host.Core.Log;
        Violation.Unless(
            message.Last <= theirs.Last.Index,
            "a follower must not acknowledge entries that the leader never sent",
            (node.Id, message),
            theirs.Last
        );
        Violation.Unless(
            message.Last < theirs.Base.Index
                || !ours.Contains(message.Last)
                || theirs.TermAt(message.Last) == ours.TermAt(message.Last),
            "acknowledged entries must match the leader's log",
            (node.Id, message),
            ours.Last
        );
    }

    private void Turn(SimNode node, CoreNode host)
    {
        // The state machine may run as soon as the core commits, so record the commit index before the Turn.
        _ledger.RecordCommitted(host.Core.CommitIndex);
        Ready ready = host.Turn(Now(node));
        CheckCore(node, host);
        if (!ready.IsEmpty)
        {
            RecordReady(node, host, ready);
            if (ready.Persist is { } order)
            {
                ScheduleWrite(node, order);
            }

            if (host.Wanted is { } wanted && wanted.Snapshot.Last != node.Fetch.Image)
            {
                BeginFetch(node, wanted.Snapshot.Last);
            }
        }

        SendAll(node, host);
        if (node.Fetch.HandInBy > 0 || node.Fetch.IsToBeTakenMidstream)
        {
            CatchMoment(node, host);
        }

        if (host.EndedReads.Count > 0)
        {
            EndReads(node, host);
        }

        if (host.EndedTransfers.Count > 0)
        {
            EndTransfers(node, host);
        }

        node.Transfer.IsNew = false;

        TrackQuiescence(node, host);
        ScheduleTick(node, host);
    }

    private void SendAll(SimNode node, CoreNode host)
    {
        List<Message> outbox = host.Outbox;
        for (int i = 0; i < outbox.Count; i++)
        {
            Message message = outbox[i];
            _cluster.CheckSent(message);
            PromiseCheck.Check(message, host.Core, host.Disk);
            CheckAcknowledgement(node, host, message);
            if (
                message.Kind == MessageKind.AppendEntries
                && message.EntryCount > 0
                && _options.SlowLoadPerMille > 0
                && _act.HasFaults
                && _random.Hosts.Chance(_options.SlowLoadPerMille)
            )
            {
                // Simulate loading the entries from disk while the log keeps changing.
                _tally.Hit(FaultKind.SlowLoad);
                long delay =
                    1
                    + (long)_random.Hosts.NextBelow((ulong)(_random.Hosts.Chance(100) ? _t * 2 : Math.Max(1, _t / 20)));
                _queue.Add(_time + delay, EventKind.Load, node.Slot, node.Life, _slab.Put(new Envelope(message, [])));
            }
            else
            {
                Load(node, host, message, Now(node));
            }
        }

        outbox.Clear();
    }

    private void Load(SimNode node, CoreNode host, in Message message, Instant now)
    {
        if (message.HostClips)
        {
            _tally.Hit(Probe.HostClipped);
        }

        if (!host.TryLoad(message, now, out Envelope envelope))
        {
            _tally.Hit(Probe.LoadedTooLate);
            return;
        }

        Send(node, envelope);
    }

    private void Send(SimNode node, in Envelope envelope)
    {
        ulong to = envelope.Message.To.Value;
        if (to >= (ulong)_nodes.Count)
        {
            return;
        }

        int copies = _network.Route(node.Slot, (int)to, _time, out long first, out long second);
        if (_trace is not null)
        {
            Trace(node.Slot, $"-> {envelope.Message}{(copies == 0 ? " (lost)" : copies == 2 ? " (duplicated)" : "")}");
        }

        if (_held.Holds(envelope.Message) && !_network.IsCut(node.Slot, (int)to))
        {
            _held.Envelopes.Add(envelope);
            return;
        }

        if (copies > 0)
        {
            _queue.Add(first, EventKind.Deliver, (int)to, 0, _slab.Put(envelope));
        }

        if (copies > 1)
        {
            _queue.Add(second, EventKind.Deliver, (int)to, 0, _slab.Put(envelope));
        }

        if (
            _options.MisdeliverPerTenThousand > 0
            && _act.HasFaults
            && copies > 0
            && _random.Hosts.NextBelow(10_000) < (ulong)_options.MisdeliverPerTenThousand
        )
        {
            Misdeliver(envelope, first);
        }
    }

    // Simulates an address that was reassigned to another node, or that two clusters share.
    private void Misdeliver(in Envelope envelope, long at)
    {
        _tally.Hit(FaultKind.Misdelivery);
        bool isForeign = _random.Hosts.Chance(500);
        Envelope stray = isForeign
            ? envelope with
            {
                Message = envelope.Message with { Cluster = new ClusterId(2) },
            }
            : envelope;
        int to = isForeign ? (int)envelope.Message.To.Value : _random.Hosts.Next(0, _nodes.Count - 1);
        _queue.Add(at + 1, EventKind.Deliver, to, 0, _slab.Put(stray));
    }

    // One tick event per node is enough. If the deadline has moved later, the event reschedules the tick on firing.
    private void ScheduleTick(SimNode node, CoreNode host)
    {
        Instant deadline = host.Core.NextDeadline;
        if (deadline == node.Timer.For && node.Timer.At != long.MaxValue)
        {
            return;
        }

        long at = Math.Max(node.Clock.TimeOf(deadline), _time + 1);
        if (at == long.MaxValue || at >= node.Timer.At)
        {
            return;
        }

        if (_options.LateTickPerMille > 0 && _act.HasFaults && _random.Hosts.Chance(_options.LateTickPerMille))
        {
            _tally.Hit(FaultKind.LateTick);
            at += (long)_random.Hosts.NextBelow((ulong)(_t / 2));
        }

        node.Timer.For = deadline;
        node.Timer.At = at;
        _queue.Add(at, EventKind.Tick, node.Slot, node.Life, ++node.Timer.Version);
    }

    private void Start(SimNode node)
    {
        if (node.Host is not null || node.IsWiped || node.IsRetired)
        {
            return;
        }

        node.Life++;
        if (node.Disk.Snapshot is { } image && node.Disk.Last.Index < image.Snapshot.Last.Index)
        {
            _tally.Hit(Probe.RestartFoundLogBehindSnapshot);
        }

        NodeId id = node.Id;
        CoreNode host = new(
            node.Disk,
            incarnation => _options.ForCore(id, incarnation),
            Now(node),
            (_, entry) => OnApplied(node, entry)
        );
        host.Core.QuiescesEarly = _options.IsCrowded;
        host.Core.HostPermitsCampaign = _options.IsCrowded ? () => PermitsCampaign(node) : null;
        node.Host = host;
        node.Invariants = new StepInvariants(host.Core);
        node.Timer.At = long.MaxValue;
        node.Timer.For = Instant.Never;
        node.DiskTimes.FreeAt = _time;
        node.Timer.IsTurnDue = false;
        node.IsStopped = false;
        node.Rest.Under = null;
        node.Rest.WatchVersion++;
        node.Seen.WasLeader = false;
        node.Seen.Commit = host.Core.CommitIndex;
        node.Health.IsRepairing = node.IsDamaged;
        if (node.IsDamaged)
        {
            _tally.Hit(Probe.RepairBegun);
        }

        Trace(
            node.Slot,
            $"started as incarnation {node.Disk.Incarnation}, log ends at {host.Core.Log.Last}, commit "
                + $"{host.Core.CommitIndex}{(node.IsDamaged ? ", corrupt" : "")}"
        );
        Turn(node, host);
    }

    /// <summary>
    /// Kills the process. Its memory is lost, and its disk keeps a random prefix of the pending writes.
    /// </summary>
    private void Crash(SimNode node, long downFor)
    {
        if (node.Host is null)
        {
            return;
        }

        _tally.Hit(FaultKind.Crash);
        int pending = node.Disk.Pending.Count;
        int kept = _random.Disks.Next(0, 9) switch
        {
            < 5 => 0,
            < 7 => pending,
            _ => _random.Disks.Next(0, pending),
        };
        if (pending > kept)
        {
            _tally.Hit(Probe.CrashLostWrites);
            for (int i = kept; i < pending; i++)
            {
                if (node.Disk.Pending[i].Install is not null)
                {
                    _tally.Hit(Probe.InstallLostInCrash);
                }
            }
        }

        if (kept > 0)
        {
            _tally.Hit(Probe.CrashKeptSomeWrites);
        }

        if (node.IsLeader)
        {
            _tally.Hit(Probe.CrashOfLeader);
        }

        Trace(node.Slot, $"crashes, {kept} of {pending} pending disk writes survive");
        node.Disk.Crash(kept);
        Forget(node);
        if (downFor >= 0)
        {
            _queue.Add(_time + 1 + downFor, EventKind.Restart, node.Slot, node.Life, 0);
            if (downFor < _t)
            {
                _tally.Hit(Probe.RestartWithinElectionTimeout);
            }
        }
    }

    private void Forget(SimNode node)
    {
        (node.Fetch.HandIn, node.Fetch.HandInBy, node.Fetch.IsToBeTakenMidstream) = (
            SnapshotDeliveryTiming.AtOnce,
            0,
            false
        );
        node.Transfer.IsNew = false;
        (node.Seen.AcknowledgedIn, node.Seen.Acknowledged) = (Term.Zero, LogIndex.Zero);
        node.Host = null;
        node.Life++;
        foreach (SimEvent e in node.Backlog)
        {
            if (e.Kind is EventKind.Deliver or EventKind.Load)
            {
                _slab.Take(e.Argument);
            }
        }

        node.Backlog.Clear();
        node.IsPaused = false;
        node.Reads.Clear();
        node.Proposals.Clear();
        node.Transfer.IsOpen = false;
        node.Fetch.Image = null;
        node.DiskTimes.StalledUntil = 0;
        node.Timer.At = long.MaxValue;
    }

    private void Pause(SimNode node, long length)
    {
        if (node.Host is null || node.IsPaused)
        {
            return;
        }

        _tally.Hit(FaultKind.Pause);
        if (node.IsLeader)
        {
            _tally.Hit(Probe.PauseOfLeader);
        }

        Trace(node.Slot, "is paused");
        node.IsPaused = true;
        node.Seen.PausedAt = Now(node);
        _queue.Add(_time + 1 + length, EventKind.Resume, node.Slot, node.Life, 0);
    }

    // Processes the backlog in a burst, in arrival order, except that one event, such as a timer, may swap places with
    // the first.
    private void Resume(SimNode node)
    {
        if (!node.IsPaused)
        {
            return;
        }

        Trace(node.Slot, $"resumes with {node.Backlog.Count} events waiting");
        node.IsPaused = false;
        SimEvent[] backlog = [.. node.Backlog];
        node.Backlog.Clear();
        if (backlog.Length > 1 && _random.Hosts.Chance(300))
        {
            int overtaker = _random.Hosts.Next(0, backlog.Length - 1);
            (backlog[0], backlog[overtaker]) = (backlog[overtaker], backlog[0]);
        }

        foreach (SimEvent e in backlog)
        {
            // Dispatch each event again, because an earlier step may have ended this incarnation.
            Dispatch(e with { At = _time });
        }
    }

    private void OnApplied(SimNode node, in LogEntry entry)
    {
        _ledger.RecordApplied(node.Id, entry, node.IsWitness);
        while (node.Proposals.TryPeek(out EntryId oldest) && oldest.Index <= entry.Id.Index)
        {
            node.Proposals.Dequeue();
            if (oldest == entry.Id)
            {
                _ledger.RecordAcknowledged(oldest.Index);
            }
            else
            {
                _tally.Hit(Probe.ProposalLost);
            }
        }
    }
}
