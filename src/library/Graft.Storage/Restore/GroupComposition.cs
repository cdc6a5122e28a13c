using Graft.Consensus;

namespace Graft.Storage;

/// <summary>Implements <see cref="GroupRestore"/>, with one method per rule.</summary>
internal sealed class GroupComposition
{
    private readonly GroupId _id;
    private readonly RecoveredGroup _found;
    private readonly List<string> _notes;
    private readonly List<TermRun> _runs;
    private readonly List<(LogIndex Index, Membership Membership)> _memberships = [];
    private bool _isSnapshotLost;
    private HardState _hardState;
    private Snapshot? _snapshot;
    private EntryId _start;
    private (LogIndex Index, Membership Membership) _membershipAtStart = (LogIndex.Zero, Membership.Empty);
    private LostEntries? _lost;
    private bool _isReset;
    private bool _isCompacted;
    private LogIndex? _truncateAfter;

    internal GroupComposition(GroupId id, RecoveredGroup? group, Snapshot? snapshot, List<string> notes)
    {
        _found = group ?? new RecoveredGroup(id, default, LogStart.Zero, [], [], null);
        (_id, _snapshot, _notes) = (id, snapshot, notes);
        (_hardState, _start, _lost) = (_found.HardState, _found.Start.At, _found.Lost);
        _runs = [.. _found.Log];
        if (group is null && snapshot is not null)
        {
            // The log kind (full or headers-only) is made durable before a snapshot is fetched, so a snapshot without a
            // log means that the log was lost.
            _lost = new LostEntries(null);
            notes.Add(
                $"{id} has a snapshot at {snapshot.Last} but no log. This node's vote and the entries that it "
                    + "acknowledged are unknown."
            );
        }
    }

    private EntryId Last => _runs.Count == 0 ? _start : new EntryId(_runs[^1].Term, _runs[^1].Last);

    internal GroupRestore Run()
    {
        TruncateAtGap();
        ValidateKind();
        FitToSnapshot();
        DecodeMemberships();
        ValidateTerm();
        LogIndex reached = LogIndex.Max(Last.Index, _snapshot?.Last.Index ?? LogIndex.Zero);
        _hardState = _hardState with { Commit = LogIndex.Min(_hardState.Commit, reached) };
        var state = new RestoredState
        {
            HardState = _hardState,
            Snapshot = _snapshot,
            LogStart = _start,
            Log = [.. _runs],
            Memberships = [.. _memberships],
            MembershipAtStart = _membershipAtStart,
            Lost = _lost,
            History = _found.History,
        };
        return new GroupRestore(state, FirstWrite(), [.. _notes]) { IsSnapshotLost = _isSnapshotLost };
    }

    // Recovery should never produce a discontinuous log. This is the last check before the core, which would reject the
    // whole group.
    private void TruncateAtGap()
    {
        EntryId last = _start;
        for (int i = 0; i < _runs.Count; i++)
        {
            TermRun run = _runs[i];
            if (run.First != last.Index.Next || run.Last < run.First || run.Term < last.Term || run.Term == Term.Zero)
            {
                _notes.Add(
                    $"The log of {_id} is discontinuous after {last}: the next entries are {run}. "
                        + "The log is truncated at that point."
                );
                Cut(last.Index);
                return;
            }

            last = new EntryId(run.Term, run.Last);
        }
    }

    // The log kind (full or headers-only) becomes durable with the first entry after the bootstrap entry, and before
    // any snapshot is fetched or taken.
    private void ValidateKind()
    {
        if (_hardState.Log != LogKind.Undecided)
        {
            return;
        }

        if (_snapshot is { Last.Index.Value: > 1 } stray)
        {
            _notes.Add(
                $"{_id} ignores the snapshot at {stray.Last}, because the log doesn't record its kind (full or "
                    + "headers-only)."
            );
            _snapshot = null;
        }

        if (Last.Index > new LogIndex(1))
        {
            _notes.Add(
                $"{_id} has entries up to {Last}, but the record of whether they are full or headers-only is lost. "
                    + "The log is reset."
            );
            ResetTo(null);
            MarkLost();
        }
    }

    private void FitToSnapshot()
    {
        if (_start != EntryId.Zero && (_snapshot is null || _snapshot.Last.Index < _start.Index))
        {
            _notes.Add(
                $"The log of {_id} starts after {_start}, but "
                    + (
                        _snapshot is null
                            ? "no valid snapshot covers the earlier entries"
                            : $"the newest valid snapshot ends at {_snapshot.Last}"
                    )
                    + $". Entries up to {_found.Last} are missing on this node and must be recovered from the leader."
            );
            _isSnapshotLost = true;
            ResetTo(_snapshot);
            MarkLost();
        }
        else if (_snapshot is { } newest && !Contains(newest.Last))
        {
            // The node crashed between storing a received snapshot and resetting the log. The conflicting entries were
            // never committed.
            _notes.Add(
                $"The log of {_id} ({_start} to {Last}) doesn't contain the snapshot's last entry {newest.Last}, so "
                    + "the snapshot replaces the log."
            );
            ResetTo(newest);
        }
    }

    private void DecodeMemberships()
    {
        if (!_isReset && !TryDecodeStart())
        {
            _notes.Add(
                $"The configuration of {_id} at the start of the log ({_start}) is unreadable. "
                    + "The snapshot's configuration is used instead."
            );
            CompactToSnapshot();
        }

        LogIndex previous = LogIndex.Max(_membershipAtStart.Index, _start.Index);
        foreach ((LogIndex index, ReadOnlyMemory<byte> encoded) in _found.Memberships)
        {
            if (index <= _start.Index || index > Last.Index)
            {
                continue;
            }

            bool isRead = MembershipCodec.TryRead(encoded.Span, out Membership membership, out string error);
            if (isRead && membership.IncomingVoters.Length > 0 && index > previous)
            {
                _memberships.Add((index, membership));
                previous = index;
                continue;
            }

            _notes.Add(
                $"The configuration of {_id} in entry {index} is invalid. "
                    + $"{(isRead ? "It has no voters or is out of order." : error)}"
            );
            if (_snapshot is { } snapshot && index <= snapshot.Last.Index)
            {
                // The snapshot supplies the configuration, so the entries after the snapshot can be kept.
                CompactToSnapshot();
                previous = _start.Index;
                continue;
            }

            Cut(index.Previous);
            return;
        }
    }

    private bool TryDecodeStart()
    {
        if (_start == EntryId.Zero)
        {
            return true;
        }

        bool isRead = MembershipCodec.TryRead(_found.Start.Membership.Span, out Membership membership, out _);
        if (!isRead || _found.Start.MembershipIndex > _start.Index)
        {
            return false;
        }

        _membershipAtStart = (_found.Start.MembershipIndex, membership);
        return true;
    }

    // A term always becomes durable no later than the entries of that term. If the stored term is lower than the last
    // entry's, the row with the term and vote was lost.
    private void ValidateTerm()
    {
        Term stored = _hardState.Term;
        if (_snapshot is { } snapshot && snapshot.Last.Term > stored)
        {
            stored = snapshot.Last.Term;
        }

        if (stored < Last.Term)
        {
            _notes.Add(
                $"The stored term of {_id} ({_hardState.Term}) is lower than the term of the last entry ({Last}), "
                    + "so this node's vote is unknown."
            );
            _hardState = _hardState with { Term = Last.Term, VotedFor = null };
            _lost = new LostEntries(null);
        }
    }

    private bool Contains(EntryId id)
    {
        if (id == _start)
        {
            return true;
        }

        foreach (TermRun run in _runs)
        {
            if (id.Index >= run.First && id.Index <= run.Last)
            {
                return run.Term == id.Term;
            }
        }

        return false;
    }

    private void CompactToSnapshot()
    {
        Snapshot snapshot = _snapshot!;
        while (_runs.Count > 0 && _runs[0].Last <= snapshot.Last.Index)
        {
            _runs.RemoveAt(0);
        }

        if (_runs.Count > 0 && _runs[0].First <= snapshot.Last.Index)
        {
            _runs[0] = _runs[0] with { First = snapshot.Last.Index.Next };
        }

        _memberships.Clear();
        _start = snapshot.Last;
        _membershipAtStart = (snapshot.MembershipIndex, snapshot.Membership);
        _isCompacted = true;
    }

    private void ResetTo(Snapshot? snapshot)
    {
        _runs.Clear();
        _start = snapshot?.Last ?? EntryId.Zero;
        _membershipAtStart = snapshot is null
            ? (LogIndex.Zero, Membership.Empty)
            : (snapshot.MembershipIndex, snapshot.Membership);
        _truncateAfter = null;
        _isReset = true;
    }

    private void Cut(LogIndex last)
    {
        while (_runs.Count > 0 && (_runs[^1].First > last || _runs[^1].Last < _runs[^1].First))
        {
            _runs.RemoveAt(_runs.Count - 1);
        }

        if (_runs.Count > 0 && _runs[^1].Last > last)
        {
            _runs[^1] = _runs[^1] with { Last = last };
        }

        _truncateAfter = last;
        MarkLost();
    }

    private void MarkLost()
    {
        if (_lost is { HighestAcknowledged: null })
        {
            return;
        }

        EntryId highest = _found.Last;
        _lost =
            _lost is { HighestAcknowledged: { } earlier } && earlier.IsAtLeastAsUpToDateAs(highest)
                ? _lost
                : new LostEntries(highest);
    }

    private LogWrite? FirstWrite()
    {
        // The commit index is only a hint, and never causes a write.
        bool isLossNew = _lost != _found.Lost;
        bool isStateNew =
            _hardState with { Commit = LogIndex.Zero } != _found.HardState with { Commit = LogIndex.Zero };
        if (!_isReset && !_isCompacted && _truncateAfter is null && !isLossNew && !isStateNew)
        {
            return null;
        }

        var write = new LogWrite();
        write.Begin(_id);
        write.HardState = isStateNew ? _hardState : null;
        write.Lost = isLossNew ? _lost : null;
        write.TruncateAfter = _truncateAfter;
        if (_isReset || _isCompacted)
        {
            write.Start = LogStart.Of(_start, _membershipAtStart.Index, _membershipAtStart.Membership);
            write.IsReset = _isReset;
        }

        return write;
    }
}
