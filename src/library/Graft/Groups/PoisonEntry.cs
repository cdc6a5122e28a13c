using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Handles a committed entry that cannot be applied, because the entry repeatedly crashes the process or makes the
/// state machine throw (docs/internals/node.md, M12 to M15).
/// </summary>
/// <remarks>
/// An entry that has crashed several consecutive processes is held back from the state machine. If the state machine
/// threw, the state is rebuilt to identify the entry. In both cases all nodes may skip the entry once the log contains
/// a skip command.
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

    // The entry that is held back. Zero if there is none, or if the state is past that entry.
    private EntryId _heldBack;

    // The range of entries in which the state machine threw. Zeros if there was no exception, or if no entry was the
    // cause.
    private (LogIndex First, LogIndex Last) _thrownAt;

    // The entry that the current rebuild skips.
    private LogIndex _skippedInRebuild;

    // An entry that is suspected, but not proven, to cause the crashes. Applying is delayed until _waitsUntil.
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
    private bool _isQueryingOthers;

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
        ApplyCrashMarker crashMarker
    )
    {
        (_services, _id, _core, _apply, _applier) = (services, id, core, apply, applier);
        (_reader, _snapshots, _view, _inbox, _group, _heldBack) = (
            reader,
            snapshots,
            view,
            inbox,
            group,
            crashMarker.Held
        );
        if (crashMarker.Suspected != EntryId.Zero)
        {
            (_suspect, _waitsUntil) = (crashMarker.Suspected, services.Clock.Now + crashMarker.Trial);
        }
    }

    /// <summary>The entries that this group's state has skipped.</summary>
    internal SkippedEntrySet Skipped { get; } = new();

    /// <summary>The entry at which this group is stuck, or zero if no such entry is known.</summary>
    internal LogIndex StoppedAt =>
        _apply.IsHolding ? _heldBack.Index
        : _thrownAt.First == _thrownAt.Last ? _thrownAt.First
        : LogIndex.Zero;

    /// <summary>
    /// Whether committed entries are delayed because the first of them may crash the process. A leader in this state
    /// would block all callers.
    /// </summary>
    internal bool IsDelayingSuspect => _isSuspectReported && _suspect != EntryId.Zero;

    /// <summary>The last entry that may be submitted to the state machine.</summary>
    internal LogIndex LastAppliable =>
        _heldBack != EntryId.Zero ? LogIndex.Min(_apply.Committed, _heldBack.Index.Previous)
        : _suspect != EntryId.Zero ? LogIndex.Min(_apply.Committed, _suspect.Index.Previous)
        : _apply.Committed;

    /// <summary>The time at which the suspected entry may be applied.</summary>
    internal Instant NextDeadline => _suspect == EntryId.Zero ? Instant.Never : _waitsUntil;

    /// <summary>
    /// Halts before the held-back entry once all earlier entries are applied, and resumes after a skip command or a
    /// restore of a newer state.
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
            // Either a snapshot or the on-disk state already includes the entry, or the entry was replaced before being
            // committed.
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
                $"The previous processes exited while {_id} was applying entry {_suspect}. This process briefly "
                    + "delays that entry as a test: if the process exits anyway, the entry is not the cause."
            );
        }
    }

    private void Hold(Instant now)
    {
        _searched = _heldBack.Index;
        string show = ApplyHaltedException.ShowCommand(_id, _heldBack.Index);
        string skip = ApplyHaltedException.SkipCommand(_id, _heldBack.Index);
        _group.Halt(
            new ApplyHaltedException(
                _id,
                _heldBack.Index,
                $"The process crashed on every attempt to apply this entry ({ApplyCrashMarker.CrashesMax} "
                    + "times in a row), "
                    + "so the entry will not be retried. The node still votes, and serves local reads and backups "
                    + $"from the state before the entry. Run '{show}' to inspect the "
                    + "entry. To retry the entry, start a different version of the application or state machine, "
                    + $"or stop the node and delete the file '{ApplyCrashMarker.PathOf(_id)}' in its data "
                    + $"directory. If no version can apply the entry, run '{skip}' to "
                    + "skip it on all nodes. See 'graft help crash-loop'."
            )
            {
                Reason = HaltReason.CrashLoop,
            },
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

    /// <summary>
    /// Called when a snapshot has been restored. Resumes applying if the snapshot covers the held-back entry.
    /// </summary>
    internal void OnRestored(EntryId snapshot)
    {
        if (_apply.IsHolding && snapshot.Index >= _heldBack.Index)
        {
            Resume(
                $"{_id} has resumed applying the log, after restoring another node's state as of entry {snapshot}, "
                    + $"which covers entry {_heldBack}."
            );
        }
    }

    private void Resume(string notice)
    {
        _apply.Resume();
        _view.SetHalted(null);
        (_heldBack, _decision, _thrownAt, _skippedInRebuild) = (EntryId.Zero, EntryId.Zero, default, LogIndex.Zero);
        ReportNotice(notice);
    }

    private void ReportNotice(string text) => _services.Failure.ReportNotice(_id, text);

    /// <summary>
    /// Returns whether the other nodes' applied indexes are known, and starts a query if not. The indexes matter
    /// because skipping would undo the entry on any node that has already applied it. Returns true without a query if
    /// the entry is held back after repeated crashes.
    /// </summary>
    internal bool IsReadyToSkip()
    {
        if (!_apply.IsHolding && _others is null && !_isQueryingOthers)
        {
            _isQueryingOthers = true;
            _services.Peers.QueryApplied(_id, ListOthersWithState(), responses =>
                _inbox.Post(_ => (_isQueryingOthers, _others) = (false, responses))
            );
        }

        return _apply.IsHolding || _others is not null;
    }

    /// <summary>
    /// Discards the other nodes' progress once no skip request is pending, so that the next request queries them again.
    /// </summary>
    internal void ForgetOthers() => _others = null;

    /// <summary>
    /// Returns the reason that a skip command must not be appended, or null if the command is allowed.
    /// </summary>
    /// <remarks>
    /// Only a leader that has itself halted at an entry proposes to skip that entry. This guarantees at least one node
    /// that hasn't applied the entry, from which all others can fetch the state.
    /// </remarks>
    internal string? ValidateSkip(ReadOnlySpan<byte> command) =>
        !SkipCommand.TryRead(command, out LogIndex entry)
            ? "The skip command must specify the index of the entry to skip."
        : Skipped.Contains(entry) ? null
        : StoppedAt == LogIndex.Zero
            ? $"The leader of {_id} is not halted at any entry. A node that is halted will fetch the state of a "
                + "node that is past the entry, which may take a moment."
        : entry != StoppedAt ? $"The leader of {_id} is halted at entry {StoppedAt}, not at entry {entry}."
        : !_apply.IsHolding && CheckNotAppliedElsewhere(entry) is { } reason ? reason
        : _apply.IsRestoring || _snapshots.Expected is not null
            ? $"The leader of {_id} is restoring the state of a node that is past entry {entry}, so the entry "
                + "does not need to be skipped."
        : null;

    private string? CheckNotAppliedElsewhere(LogIndex entry)
    {
        foreach ((NodeId node, LogIndex applied) in _others ?? [])
        {
            if (applied >= entry)
            {
                return $"{node} has applied entry {entry}, so the entry does not need to be skipped. Update the "
                    + $"application on the halted nodes to the version that {node} runs, and restart them.";
            }
        }

        return null;
    }

    /// <summary>Records that this leader has appended the skip command.</summary>
    internal void Decide(EntryId decision) => _decision = decision;

    /// <summary>
    /// Whether a state predates the skip command. Such a state may include the skipped entry, and cannot be used to
    /// resume.
    /// </summary>
    internal bool IsBeforeDecision(LogIndex index) =>
        _apply.IsHolding && _decision != EntryId.Zero && _core.Log.Contains(_decision) && index < _decision.Index;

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
            Resume($"{_id} has resumed applying the log without entry {_heldBack}, which the log marks as skipped.");
            return;
        }

        _skippedInRebuild = entry;
        if (_apply.TryRebuild(entry, skip: entry, alone: LogIndex.Zero))
        {
            ReportNotice($"Rebuilding the state of {_id} without entry {entry}, which the log marks as skipped.");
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
    internal void OnThrown(ApplyHaltedException exception, Instant now)
    {
        bool wasRebuilding = _apply.EndRebuilding();
        _thrownAt = exception.LastSuspect == LogIndex.Zero ? default : (exception.FirstSuspect, exception.LastSuspect);
        _searched = exception.LastSuspect;
        if (
            _thrownAt.First < _thrownAt.Last
            && !_apply.TryRebuild(_thrownAt.Last, skip: LogIndex.Zero, alone: _thrownAt.First)
        )
        {
            // The next start identifies the failing entry.
            WriteCrashMarker(_thrownAt.Last, isHeld: false);
        }
        else if (wasRebuilding && _thrownAt.Last == LogIndex.Zero && _skippedInRebuild != LogIndex.Zero)
        {
            // After throwing, the state machine could restore neither a snapshot nor the initial state. A new instance
            // can, so request a restart.
            RequestRestart(_skippedInRebuild, now);
        }
    }

    /// <summary>Clears the suspicion against an entry, because a repaired state has applied that entry.</summary>
    internal void ForgetThrown() => _thrownAt = default;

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
                "The log marks this entry as skipped, but this state machine cannot be reset while the node is "
                    + "running. Restart this node to continue without the entry."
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

        bool hasSkipped = _skippedInRebuild == _apply.RebuildsThrough;
        Resume(
            hasSkipped
                ? $"{_id} has resumed applying the log without entry {_skippedInRebuild}."
                : $"{_id} has resumed applying the log: the state was rebuilt, and no entry failed this time."
        );
        if (hasSkipped)
        {
            // Take a snapshot. Otherwise the next start would hit the entry again and repeat the whole procedure.
            _snapshots.Begin();
        }
    }
}
