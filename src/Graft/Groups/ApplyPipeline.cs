using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>Committed entries on their way to the state machine, and how far its state has come.</summary>
/// <remarks>
/// This is the side of the group's turns. The <see cref="Applier"/> works beside them, in the order in which it's asked
/// here, and what it reports comes back in a later turn. While a state is opened or restored nothing is submitted,
/// because the state may come to lie beyond it.
/// </remarks>
internal sealed class ApplyPipeline
{
    // One being applied and one behind it: the state machine never waits for a turn, and nothing piles up in front of
    // it.
    private const int WorksUnderWay = 2;

    private static readonly TimeSpan SlowApply = TimeSpan.FromSeconds(1);

    // At the end of the group the state machine has this long. Then the program that it waits for is ended, and it has
    // as long as that takes.
    private static readonly TimeSpan MachineLimit = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ProgramLimit = TimeSpan.FromSeconds(5);

    private readonly GroupServices _services;
    private readonly GroupSettings _settings;
    private readonly RaftCore _core;
    private readonly EntryTail _tail;
    private readonly LogReader _reader;
    private readonly Applier _applier;
    private readonly GroupMeters _meters;
    private readonly PublishedView _view;
    private readonly Stack<ApplyWork> _freeWorks = new();

    // The snapshot that this node started with, and the last one that was to be restored since.
    private readonly EntryId _stored;
    private EntryId _installing;

    // What a disk held when it was opened, until the log is known to have the same there.
    private EntryId _opened;
    private StatePosition _reached;
    private bool _isReplaying;

    internal ApplyPipeline(
        GroupServices services, GroupSettings settings, RaftCore core, EntryTail tail, LogReader reader,
        Applier applier, GroupMeters meters, PublishedView view)
    {
        (_services, _settings, _core, _tail, _reader, _applier, _meters, _view) = (
            services, settings, core, tail, reader, applier, meters, view);
        Sessions = new SessionClock(services.Clock);
        _stored = core.NewestSnapshot?.Last ?? EntryId.Zero;
        Committed = core.CommitIndex;
        Submitted = Planted.AppliedIsCommitAtStart ? Committed : default;
    }

    /// <summary>The last committed entry, as of what the core ordered last.</summary>
    internal LogIndex Committed { get; private set; }

    /// <summary>The last entry that the state machine was given, or will have by a snapshot.</summary>
    internal LogIndex Submitted { get; private set; }

    /// <summary>The last entry in the state.</summary>
    internal LogIndex Applied { get; private set; }

    /// <summary>
    /// The log isn't cut above this, though a snapshot covers it: a disk state machine may fall back to here.
    /// </summary>
    internal LogIndex Durable => _reached.Durable;

    internal SessionClock Sessions { get; }

    /// <summary>The time of the last command that was applied, 100 ns since 1970-01-01.</summary>
    internal long LogTime => _reached.LogTime;

    /// <inheritdoc cref="IDiskStateMachine.FollowsClock"/>
    internal bool FollowsClock => _applier.FollowsClock;

    /// <inheritdoc cref="ApplyDelay.NextLook"/>
    internal Instant NextLook => _applier.Delay?.NextLook ?? Instant.Never;

    /// <summary>Why nothing is applied any more; null while entries are.</summary>
    internal ApplyHaltedException? Halted { get; private set; }

    /// <summary>
    /// Halted before an entry that it wasn't given, with a state that is whole: it still answers, and can be written
    /// down.
    /// </summary>
    internal bool IsHolding { get; private set; }

    /// <summary>Whether a state is being opened or restored.</summary>
    internal bool IsRestoring { get; private set; }

    /// <summary>
    /// Up to here the state that is made anew lacks something of what it had. Zero if none is made anew.
    /// </summary>
    internal LogIndex RebuildsThrough { get; private set; }

    /// <summary>Numbers the works that the state machine was given.</summary>
    internal ulong WorksSubmitted { get; private set; }

    /// <summary>The number of the last work that it's through with.</summary>
    internal ulong WorksDone { get; private set; }

    /// <summary>What was applied since the newest snapshot, in bytes of the log.</summary>
    internal long BytesBehindSnapshot { get; private set; }

    /// <summary>Whether the state machine's own disk has no room.</summary>
    internal bool IsMachineFull => _applier.IsDiskFull;

    /// <summary>Whether the state machine has something to apply.</summary>
    internal bool IsBusy => WorksDone != WorksSubmitted;

    /// <summary>Whether the log is known to hold what a disk had applied when it was opened.</summary>
    internal bool IsOpenedInLog => _opened == EntryId.Zero;

    /// <summary>Begins: the state machine opens its disk, or takes the snapshot's state, if there is one.</summary>
    internal void Start(RestoreRequest? restore)
    {
        if (_applier.IsOnDisk)
        {
            IsRestoring = true;
            _applier.Open();
        }
        else if (restore is not null)
        {
            Submitted = restore.Last.Index;
            IsRestoring = true;
            _applier.Submit(restore);
        }

        _services.Scheduler.Post(_applier);
    }

    /// <summary>Gives the state machine nothing more. Callers who wait for it are told at once.</summary>
    internal void Stop() => _applier.Stop();

    /// <summary>Waits until the state machine has ended, or leaves it behind.</summary>
    internal async Task EndAsync()
    {
        if (await _services.Clock.EndsWithinAsync(_applier.Completion, MachineLimit))
        {
            return;
        }

        _applier.Abandon();
        if (!await _services.Clock.EndsWithinAsync(_applier.Completion, ProgramLimit))
        {
            _services.Failure.Note(
                _settings.Group,
                $"The state machine hasn't come to an end in {(MachineLimit + ProgramLimit).TotalSeconds:0} s, and "
                + "is left behind.");
        }
    }

    /// <summary>The applier has met a state that can't be.</summary>
    internal void ReportBug(Exception bug) => _services.Failure.Report(_applier, bug);

    /// <summary>The state machine has opened its disk.</summary>
    /// <returns>Whether its state goes on from there. If not, it's replaced by a snapshot's.</returns>
    internal bool TakeOpened(StatePosition position, Instant now)
    {
        _core.AppliedBefore(position.Applied, now);
        bool isAhead = RecoveryGap.IsAheadOfLog(_core, position.Applied);
        _opened = isAhead ? EntryId.Zero : position.Applied;
        Reach(position);
        if (_installing != EntryId.Zero)
        {
            // A snapshot has come meanwhile, and is behind this in the same queue.
            return false;
        }

        if (position.Applied.Index < _core.Log.Base.Index && !Planted.CompactsBeyondState)
        {
            // The log can't bring it from there to here any more: a restore that a crash cut short, or a state that was
            // lost.
            Invariant.Check(_stored != EntryId.Zero, position.Applied, _core.Log.Base);
            Restore(_stored);
            return false;
        }

        // It isn't applied again, and is due for a snapshot all the same: a node that starts anew often would never
        // take one.
        BytesBehindSnapshot = _services.FindInLog(_settings.Group)
            ?.BytesBetween(_stored.Index, position.Applied.Index) ?? 0;
        IsRestoring = false;
        Submitted = Planted.AppliesStateAgain
            ? Submitted
            : isAhead ? LogIndex.Max(Committed, position.Applied.Index) : position.Applied.Index;
        return true;
    }

    /// <summary>The core says how far the log is committed.</summary>
    internal void Commit(LogIndex commit) => Committed = commit;

    /// <summary>
    /// Halts if a disk that was opened has applied another entry than the log has there: entries up to there are passed
    /// over.
    /// </summary>
    /// <returns>Whether the log has come so far just now.</returns>
    internal bool CheckOpened()
    {
        if (IsOpenedInLog || Committed < _opened.Index)
        {
            return false;
        }

        if (_opened.Index >= _core.Log.Base.Index && !_core.Log.Contains(_opened))
        {
            _applier.Halt(new ApplyHaltedException(
                _settings.Group,
                _opened.Index.Next,
                $"Its state machine's disk has applied {_opened}, and the log has another entry there: the two "
                    + "don't belong together. "
                + (_core.Membership.Epoch.Number > 1
                    ? "The cluster was recovered from a lost quorum, and what this state has beyond the recovered "
                        + "log is lost. Delete what the state machine "
                        + "has on its disk, leave the node's own directory as it is, and start it again: the state "
                            + "is made anew from snapshot and log."
                    : "Restore both from the same time, or empty both directories and add the node anew.")));
        }

        _opened = EntryId.Zero;
        return true;
    }

    /// <summary>Gives committed entries to the state machine, as many as it can have at once.</summary>
    /// <param name="last">The last one that it may have.</param>
    /// <param name="isAwaited">Whether a read waits for some of them.</param>
    /// <param name="now">The present.</param>
    internal void Submit(LogIndex last, bool isAwaited, Instant now)
    {
        if (_applier.Delay is { } delay)
        {
            // A node that joins becomes a voter only once its state has caught up.
            bool mayWait = !isAwaited && _core.Role == Role.Follower && _core.Membership.IsVoter(_core.Id);
            last = delay.Limit(last, mayWait, now);
        }

        while (Submitted < last && WorksSubmitted - WorksDone < WorksUnderWay && !_isReplaying
            && (!IsRestoring || Planted.AppliesDuringRestore)
            && (Halted is null || RebuildsThrough != LogIndex.Zero))
        {
            if (Submitted < _tail.Start)
            {
                // After a restart, or after a state machine that was slow: from the log.
                _isReplaying = true;
                _reader.Load(null, Submitted.Next, LogIndex.Min(last, _tail.Start));
                return;
            }

            ApplyWork work = RentWork();
            long bytes = 0;
            while (Submitted < last && bytes < _settings.ApplyBytesMax
                && _tail.TryGet(Submitted.Next, out StoredEntry entry))
            {
                work.Entries.Add(entry);
                bytes += entry.Payload.Length + 1;
                Submitted = entry.Id.Index;
            }

            Submit(work);
        }
    }

    /// <summary>Gives the state machine entries that were read from the log.</summary>
    internal void SubmitLoaded(EntryLoad load)
    {
        _isReplaying = false;
        if ((load.First != Submitted.Next || IsRestoring) && !Planted.OvertakenLoadApplied)
        {
            // A snapshot has overtaken it, or is about to, and the log may have let go of what was asked for.
            _services.Loads.Return(load);
            return;
        }

        if (load.Outcome != LogReadOutcome.Read)
        {
            // The node ends by it. Until then, asked again, it would be told the same as fast as a disk can.
            _isReplaying = true;
            _services.Failure.ReportDamage(_settings.Group, load.First, load.Last);
            return;
        }

        ApplyWork work = RentWork();
        foreach (StoredEntry entry in load.Buffer.Entries)
        {
            Invariant.Check(_core.Log.Contains(entry.Id), entry.Id, Committed);
            work.Entries.Add(entry);
            Submitted = entry.Id.Index;
        }

        work.Load = load;
        Submit(work);
    }

    private void Submit(ApplyWork work)
    {
        Invariant.Check(work.Entries.Count > 0, Submitted, Committed);
        work.Number = ++WorksSubmitted;
        _meters.Begin(work);
        if (_core.Role == Role.Leader)
        {
            // Clients wait for the answers, and so not behind the flush of what they write next.
            InlineWork.PassOnLong();
        }

        _applier.Submit(work);
    }

    private ApplyWork RentWork() => _freeWorks.TryPop(out ApplyWork? work) ? work : new ApplyWork();

    /// <summary>The state machine is through with some entries.</summary>
    /// <returns>What they take in the log, in bytes.</returns>
    internal long TakeApplied(ApplyWork work)
    {
        WorksDone = work.Number;
        TimeSpan elapsed = _meters.End(work);
        if (elapsed > SlowApply)
        {
            _services.Events?.AppliedSlowly(_settings.Group, work.Last, elapsed);
        }

        Reach(work.Reached);
        long bytes = work.Bytes;
        BytesBehindSnapshot += bytes;
        return bytes;
    }

    /// <summary>Nobody looks at the work and its outcomes any more.</summary>
    internal void Return(ApplyWork work)
    {
        if (work.Load is { } load)
        {
            work.Load = null;
            _services.Loads.Return(load);
        }

        work.Clear();
        _freeWorks.Push(work);
    }

    /// <summary>The state has come so far.</summary>
    internal void Reach(StatePosition position)
    {
        Applied = LogIndex.Max(Applied, position.Applied.Index);
        _reached = position;
        Sessions.Reach(position.SessionClock);
    }

    /// <summary>
    /// What is applied from here on lies behind the snapshot that is being written, or behind one that couldn't be.
    /// </summary>
    internal void CountFromHere() => BytesBehindSnapshot = 0;

    /// <summary>Replaces the state by a snapshot's.</summary>
    internal void Restore(EntryId snapshot)
    {
        BeginRestoring(snapshot);
        _services.Lane.Post(() =>
        {
            var content = new SnapshotContentReader(_services.Snapshots.Open(_settings.Group, snapshot));
            _applier.Submit(new RestoreRequest(snapshot, content, _view.Now.IsWitness));
        });
    }

    /// <summary>
    /// Goes on behind the gap that a recovery has left in the log: what was written down at its end is the state that
    /// is here already.
    /// </summary>
    internal void CrossGap(EntryId end)
    {
        BeginRestoring(end);
        _applier.Submit(new GapRequest(end));
    }

    private void BeginRestoring(EntryId snapshot)
    {
        Submitted = snapshot.Index;
        BytesBehindSnapshot = 0;
        IsRestoring = true;
        _installing = snapshot;
    }

    /// <summary>The state is at least as far as a snapshot that was to be restored.</summary>
    /// <returns>Whether entries follow from there. If not, a newer snapshot is on its way.</returns>
    internal bool TakeRestored(EntryId snapshot, StatePosition position)
    {
        Reach(position);
        if (_installing != EntryId.Zero && snapshot != _installing)
        {
            return false;
        }

        if (_installing == snapshot && snapshot != _stored)
        {
            _meters.Node.SnapshotsInstalled.Count(_meters.Tag);
            _services.Events?.SnapshotInstalled(_settings.Group, snapshot);
        }

        IsRestoring = false;
        Submitted = LogIndex.Max(Submitted, Applied);
        return true;
    }

    /// <summary>Nothing is applied from here on.</summary>
    /// <param name="why">Why.</param>
    /// <param name="isHolding">Whether the state is whole, and waits before an entry.</param>
    internal void Halt(ApplyHaltedException why, bool isHolding) => (Halted, IsHolding) = (why, isHolding);

    /// <summary>Entries are applied again.</summary>
    internal void GoOn() => (Halted, IsHolding, RebuildsThrough) = (null, false, LogIndex.Zero);

    /// <summary>
    /// Applies and answers nothing until a snapshot of another node has taken the place of the state.
    /// </summary>
    internal void Suspend(string why)
    {
        IsRestoring = true;
        _applier.Submit(new SuspendRequest(new ApplyHaltedException(_settings.Group, Submitted.Next, why)));
    }

    /// <summary>Treats entries up to there as given to the state machine.</summary>
    internal void PassOver(LogIndex last) => Submitted = LogIndex.Max(Submitted, last);

    /// <summary>Makes a state anew whose machine has thrown, from the newest snapshot or from nothing.</summary>
    /// <param name="whole">Up to where it lacks something of what it had.</param>
    /// <param name="skip">An entry to pass over; zero for none.</param>
    /// <param name="alone">From here on entries are applied one at a time; zero for none.</param>
    /// <returns>False if the state machine can't begin anew without a start of the node.</returns>
    internal bool TryRebuild(LogIndex whole, LogIndex skip, LogIndex alone)
    {
        Snapshot? newest = _core.NewestSnapshot;
        if (!_applier.CanRebuild(newest is not null))
        {
            return false;
        }

        // What the applier had in front of it when the state machine threw, it has let go of.
        (RebuildsThrough, WorksDone, Applied, Submitted) = (whole, WorksSubmitted, LogIndex.Zero, LogIndex.Zero);
        _applier.Submit(new RebuildRequest(Halted!, whole, skip, alone, FromNothing: newest is null));
        if (newest is not null)
        {
            Restore(newest.Last);
        }

        return true;
    }

    /// <summary>The state that was being made anew has thrown itself.</summary>
    /// <returns>Whether there was one.</returns>
    internal bool EndRebuilding()
    {
        bool wasRebuilding = RebuildsThrough != LogIndex.Zero;
        RebuildsThrough = LogIndex.Zero;
        return wasRebuilding;
    }
}
