using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Handles a committed entry that the state machine cannot apply, because it repeatedly crashes the process or throws
/// (docs/internals/node.md, M12 to M15).
/// </summary>
/// <remarks>
/// An entry that has crashed several consecutive processes is held back from the state machine. If the state machine
/// threw, the state is rebuilt to identify the entry. In both cases all nodes may skip the entry once the log says so.
/// </remarks>
internal sealed class PoisonEntry
{
    private readonly GroupServices _services;
    private readonly GroupId _id;
    private readonly RaftCore _core;
    private readonly ApplyPipeline _apply;
    private readonly Applier _applier;
    private readonly LogReader _reader;
    private readonly Snapshotter _snapshots;
    private readonly PublishedView _view;
    private readonly GroupInbox _inbox;
    private readonly IGroupControl _group;

    // The entry that is held back. Zero if there is none, or if the state is past it.
    private EntryId _heldBack;

    // The range of entries in which the state machine threw. Zeros if it hasn't thrown, or if no entry was the cause.
    private (LogIndex First, LogIndex Last) _thrownAt;

    // The entry that the current rebuild skips.
    private LogIndex _passedOver;

    // An entry that is delayed until _waitsUntil, although it is not proven to cause the crashes.
    private EntryId _suspect;
    private readonly Instant _waitsUntil;
    private bool _isSuspectReported;

    // The skip command that this node appended as leader.
    private EntryId _decision;

    // The index up to which the log has been searched for a skip command.
    private LogIndex _searched;
    private bool _isSearching;

    // The other nodes' applied indexes, queried when this node was asked to skip an entry. Null if they haven't been
    // queried.
    private IReadOnlyList<(NodeId Node, LogIndex Applied)>? _others;
    private bool _isAskingOthers;

    internal PoisonEntry(
        GroupServices services,
        GroupId id,
        RaftCore core,
        ApplyPipeline apply,
        Applier applier,
        LogReader reader,
        Snapshotter snapshots,
        PublishedView view,
        GroupInbox inbox,
        IGroupControl group,
        ApplyCrashMarker note
    )
    {
        (_services, _id, _core, _apply, _applier) = (services, id, core, apply, applier);
        (_reader, _snapshots, _view, _inbox, _group, _heldBack) = (reader, snapshots, view, inbox, group, note.Held);
        if (note.Suspected != EntryId.Zero)
        {
            (_suspect, _waitsUntil) = (note.Suspected, services.Clock.Now + note.Trial);
        }
    }

    /// <summary>The entries that this group's state has skipped.</summary>
    internal SkippedEntrySet Skipped { get; } = new();

    /// <summary>The entry at which this group is stuck, or zero if it is not known.</summary>
    internal LogIndex StoppedAt =>
        _apply.IsHolding ? _heldBack.Index
        : _thrownAt.First == _thrownAt.Last ? _thrownAt.First
        : LogIndex.Zero;

    /// <summary>
    /// Whether committed entries are delayed because the first of them may crash the process. A leader in this state
    /// would block all callers.
    /// </summary>
    internal bool IsOnTrial => _isSuspectReported && _suspect != EntryId.Zero;

    /// <summary>The last entry that may be submitted to the state machine.</summary>
    internal LogIndex LastAppliable =>
        _heldBack != EntryId.Zero ? LogIndex.Min(_apply.Committed, _heldBack.Index.Previous)
        : _suspect != EntryId.Zero ? LogIndex.Min(_apply.Committed, _suspect.Index.Previous)
        : _apply.Committed;

    /// <summary>The time at which the suspected entry may be applied.</summary>
    internal Instant NextDeadline => _suspect == EntryId.Zero ? Instant.Never : _waitsUntil;

    /// <summary>
    /// Halts before the held-back entry once all earlier entries are applied, and resumes when the log or a new state
    /// allows it.
    /// </summary>
    internal void Consider(Instant now)
    {
        ConsiderSuspect(now);
        if (_apply.RebuildsThrough != LogIndex.Zero)
        {
            FollowRebuilding();
            return;
        }

        if (StoppedAt != LogIndex.Zero)
        {
            SearchDecision();
            return;
        }

        if (
            _heldBack == EntryId.Zero
            || _apply.Halted is not null
            || _apply.IsRestoring
            || _apply.Committed < _heldBack.Index
        )
        {
            return;
        }

        if (_apply.Submitted >= _heldBack.Index || !_core.Log.Contains(_heldBack))
        {
            // A snapshot or the on-disk state already includes the entry, or it was never committed and has been
            // replaced.
            _heldBack = EntryId.Zero;
            return;
        }

        if (_apply.Submitted.Next == _heldBack.Index && !_apply.IsBusy)
        {
            Hold(now);
        }
    }

    private void ConsiderSuspect(Instant now)
    {
        if (_suspect == EntryId.Zero || _apply.IsRestoring)
        {
            return;
        }

        if (now >= _waitsUntil || _apply.Submitted >= _suspect.Index)
        {
            _suspect = EntryId.Zero;
        }
        else if (!_isSuspectReported && _apply.Committed >= _suspect.Index)
        {
            _isSuspectReported = true;
            ReportNotice(
                $"The last processes ended while {_id} applied entry {_suspect}. "
                    + "This one runs without it for a moment: if it ends meanwhile, the entry isn't the cause."
            );
        }
    }

    private void Hold(Instant now)
    {
        _searched = _heldBack.Index;
        _group.Halt(
            new ApplyHaltedException(
                _id,
                _heldBack.Index,
                $"Each time that it was applied the process ended, {ApplyCrashMarker.CrashesMax} times in succession, "
                    + "so it isn't tried again. "
                    + "Votes go on, and so do local reads and backups, of the state before it. "
                    + $"'graft log show {_heldBack.Index}' says what it is. Another version of the program or the state "
                    + "machine tries again; "
                    + $"so does this one, if the file '{ApplyCrashMarker.PathOf(_id)}' in its data directory is deleted "
                    + $"while it's stopped. If none can apply it, 'graft log skip {_heldBack.Index}' has all nodes go "
                    + "on without it. More: 'graft help crash-loop'."
            ),
            now,
            isHolding: true
        );
        if (ListOthersWithState() is { Count: > 0 } others)
        {
            _group.FetchState(others, _heldBack.Index.Previous);
        }
    }

    /// <summary>Returns the other members that have a state, which excludes witnesses.</summary>
    internal List<NodeId> ListOthersWithState()
    {
        var others = new List<NodeId>();
        foreach (Member member in _core.Membership.Members)
        {
            if (member.Id != _core.Id && !member.IsWitness)
            {
                others.Add(member.Id);
            }
        }

        return others;
    }

    /// <summary>Called when the state has been restored from another node's snapshot.</summary>
    internal void OnRestored(EntryId snapshot)
    {
        if (_apply.IsHolding && snapshot.Index >= _heldBack.Index)
        {
            Resume(
                $"{_id} has the state of another node as of entry {snapshot}, which is past entry {_heldBack}: it "
                    + "goes on."
            );
        }
    }

    private void Resume(string why)
    {
        _apply.Resume();
        _view.SetHalted(null);
        (_heldBack, _decision, _thrownAt, _passedOver) = (EntryId.Zero, EntryId.Zero, default, LogIndex.Zero);
        ReportNotice(why);
    }

    private void ReportNotice(string text) => _services.Failure.ReportNotice(_id, text);

    /// <summary>
    /// Returns whether the other nodes' progress is known, and queries them if it isn't. This matters because a node
    /// that has applied the entry would lose its effect.
    /// </summary>
    internal bool IsReadyToSkip()
    {
        if (!_apply.IsHolding && _others is null && !_isAskingOthers)
        {
            _isAskingOthers = true;
            _services.Peers.QueryApplied(_id, ListOthersWithState(), told =>
                _inbox.Post(_ => (_isAskingOthers, _others) = (false, told))
            );
        }

        return _apply.IsHolding || _others is not null;
    }

    /// <summary>
    /// Discards the other nodes' progress once no skip request is pending, so that the next request queries them again.
    /// </summary>
    internal void ForgetOthers() => _others = null;

    /// <summary>Returns the reason that a skip command must not be appended, or null if it may be.</summary>
    /// <remarks>
    /// A leader proposes a skip only if it has itself halted at that entry. That guarantees at least one node that
    /// hasn't applied the entry, from which all others can fetch the state.
    /// </remarks>
    internal string? WhyNotSkip(ReadOnlySpan<byte> command) =>
        !SkipCommand.TryRead(command, out LogIndex entry) ? "Which entry is to be passed over? Its index was expected."
        : Skipped.Contains(entry) ? null
        : StoppedAt == LogIndex.Zero
            ? $"The leader of {_id} holds at no entry. A node that does takes the state of one that is past it, and "
                + "may need a moment for that."
        : entry != StoppedAt ? $"The leader of {_id} holds at entry {StoppedAt}, and not at {entry}."
        : !_apply.IsHolding && WhyNotPassOver(entry) is { } whyNot ? whyNot
        : _apply.IsRestoring || _snapshots.Expected is not null
            ? $"The leader of {_id} is taking the state of a node that is past entry {entry}: nothing has to be "
                + "passed over."
        : null;

    private string? WhyNotPassOver(LogIndex entry)
    {
        foreach ((NodeId node, LogIndex applied) in _others ?? [])
        {
            if (applied >= entry)
            {
                return $"{node} has carried out entry {entry}, so nothing has to be passed over. "
                    + $"Update the program of the nodes that have stopped there to that of {node}, and start them "
                    + "again.";
            }
        }

        return null;
    }

    /// <summary>Records that this leader has appended the skip command.</summary>
    internal void Decide(EntryId decision) => _decision = decision;

    /// <summary>
    /// Whether a state is too old to resume from because it predates the skip command. Such a state may include the
    /// skipped entry.
    /// </summary>
    internal bool IsBeforeDecision(LogIndex place) =>
        _apply.IsHolding && _decision != EntryId.Zero && _core.Log.Contains(_decision) && place < _decision.Index;

    // Entries committed after the failing one are not applied, so we must search them for the skip command ourselves.
    private void SearchDecision()
    {
        LogIndex last = LogIndex.Min(_apply.Committed, _core.DurableIndex);
        if (_isSearching || last <= _searched)
        {
            return;
        }

        _isSearching = true;
        LogIndex entry = StoppedAt;
        _reader.FindSkip(entry, _searched.Next, last, (through, isFound, now) =>
        {
            (_isSearching, _searched) = (false, through);
            if (isFound && !_apply.IsRestoring && _apply.RebuildsThrough == LogIndex.Zero && StoppedAt == entry)
            {
                Skip(entry, now);
            }
        });
    }

    // Skips the entry, after the skip command has been found in the log.
    private void Skip(LogIndex entry, Instant now)
    {
        if (_apply.IsHolding)
        {
            // A snapshot that is still being fetched may include the entry.
            _snapshots.ExpectNone();
            _applier.Submit(new SkipRequest(_heldBack.Index));
            Resume($"The log of {_id} says to pass over entry {_heldBack}: it goes on without it.");
            return;
        }

        _passedOver = entry;
        if (_apply.TryRebuild(entry, skip: entry, alone: LogIndex.Zero))
        {
            ReportNotice($"The log of {_id} says to pass over entry {entry}: the state is made anew, without it.");
        }
        else
        {
            RequestRestart(entry, now);
        }
    }

    /// <summary>
    /// Handles an exception from the state machine. If several entries may be the cause, rebuilds the state and applies
    /// them one at a time.
    /// </summary>
    internal void OnThrown(ApplyHaltedException why, Instant now)
    {
        bool wasRebuilding = _apply.EndRebuilding();
        _thrownAt = why.LastSuspect == LogIndex.Zero ? default : (why.FirstSuspect, why.LastSuspect);
        _searched = why.LastSuspect;
        if (
            _thrownAt.First < _thrownAt.Last
            && !_apply.TryRebuild(_thrownAt.Last, skip: LogIndex.Zero, alone: _thrownAt.First)
        )
        {
            // The next start identifies the failing entry.
            WriteCrashMarker(_thrownAt.Last, isHeld: false);
        }
        else if (wasRebuilding && _thrownAt.Last == LogIndex.Zero && _passedOver != LogIndex.Zero)
        {
            // After throwing, the state machine could restore neither a snapshot nor the initial state. A new instance
            // can, so request a restart.
            RequestRestart(_passedOver, now);
        }
    }

    private void WriteCrashMarker(LogIndex suspect, bool isHeld) =>
        _applier.CrashMarker?.Leave(new EntryId(_core.Log.TermAt(suspect), suspect), isHeld);

    private void RequestRestart(LogIndex entry, Instant now)
    {
        WriteCrashMarker(entry, isHeld: true);
        _thrownAt = default;
        _group.Halt(
            new ApplyHaltedException(
                _id,
                entry,
                "The log says to pass this entry over, and this state machine can't begin anew by itself. Start "
                    + "this node again: it goes on without the entry."
            ),
            now
        );
    }

    /// <summary>Whether the state can be rebuilt from a point before the given entry.</summary>
    /// <remarks>
    /// If a version that can apply the entry was started on all nodes at once, every state includes the entry, and no
    /// node could supply a state without it.
    /// </remarks>
    internal bool CanBeginBefore(LogIndex entry) =>
        !_applier.IsOnDisk && (_core.NewestSnapshot is not { } newest || newest.Last.Index < entry);

    private void FollowRebuilding()
    {
        if (_apply.Applied < _apply.RebuildsThrough || _apply.IsRestoring)
        {
            return;
        }

        bool isWithout = _passedOver == _apply.RebuildsThrough;
        Resume(
            isWithout
                ? $"{_id} goes on without entry {_passedOver}."
                : $"The state of {_id} was made anew, and no entry has failed this time: it goes on."
        );
        if (isWithout)
        {
            // Take a snapshot. Otherwise the next start would hit the entry again and repeat the whole procedure.
            _snapshots.Begin();
        }
    }
}
