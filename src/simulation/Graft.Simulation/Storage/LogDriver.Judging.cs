using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Simulation.Storage;

/// <summary><content>Opens the log and validates the recovered state.</content></summary>
internal sealed partial class LogDriver
{
    /// <summary>Opens the log and checks it against the model.</summary>
    internal void Open()
    {
        // A recovery that discards the unconfirmed last batch and then dies has written new batches, so keep using the
        // newest batch that the first attempt saw.
        _newest = IsCorrupted ? Math.Min(_newest, NewestBatch()) : ulong.MaxValue;
        ulong newest = _newest;
        bool wasInterrupted = _isOpening;
        _isOpening = true;
        WriteAheadLog log = WriteAheadLog.Open(Disk, _options);
        _isOpening = false;
        Log = log;
        Require(
            log.Incarnation > _incarnation,
            $"the incarnation must increase, but went from {_incarnation} to {log.Incarnation}"
        );
        _incarnation = log.Incarnation;
        ImmutableSortedDictionary<ulong, GroupState> found = Collect(log);
        ImmutableSortedDictionary<ulong, GroupState> matched = IsCorrupted
            ? ValidateCorrupted(log, found, newest)
            : ValidateIntact(log, found, wasInterrupted);
        ulong since = IsCorrupted ? newest : _durableBatch + 1;
        if (IsCorrupted)
        {
            // If nothing is left of the corrupted batch, the batch number is lost too.
            _durableBatch = log.DurableBatch;
            _history = _history.RemoveAll(known => known.Batch >= newest);
        }

        (IsCorrupted, _newest) = (false, ulong.MaxValue);
        _live = matched;
        _touchedBefore = (0, []);
        _staged.Clear();
        _inBatch.Clear();
        _written.Clear();
        if (log.IsProven)
        {
            (_acknowledged, _inFlight, _unproven) = (matched, null, null);
            if (since < log.DurableBatch)
            {
                // This state has held since the batch that was in flight, or since the batch that this recovery
                // rewrote.
                _history = _history.Add((since, matched));
            }

            _history = _history.Add((log.DurableBatch, matched));
        }
        else
        {
            _unproven = matched;
        }

        if (log.DurableBatch > _durableBatch)
        {
            _durableBatch = log.DurableBatch;
        }

        log.SettleGroups();
        _clean.Must = false;
        _clean.May = log.Recovery.WasClean;
    }

    /// <summary>
    /// Runs while a disk call of the log is stalled. Checks that all data that the log reports as durable would survive
    /// a power loss now, and that concurrent reads work.
    /// </summary>
    internal void CheckStalled()
    {
        if (Log is not { IsProven: true } log)
        {
            return;
        }

        SimulatedDisk fork = Disk.Fork();
        fork.StopFaults();
        fork.QuotaBytes = null;
        fork.Crash(CrashMode.Drawn);
        LogDriver checker = On(fork);
        if (_inFlight is not null && log.DurableBatch > _batchBefore)
        {
            (checker._acknowledged, checker._inFlight) = (_inFlight, null);
        }

        checker.Open();
        checker.Log!.Dispose();
        if (
            _isWriting
            && _live.FirstOrDefault(group => group.Value.Last.Index > group.Value.Start.At.Index)
                is { Value: { } state } some
        )
        {
            Read(new GroupId(some.Key), state.Last.Index.Value, state.Last.Index.Value, mayFail: true);
        }
    }

    private ImmutableSortedDictionary<ulong, GroupState> ValidateIntact(
        WriteAheadLog log,
        ImmutableSortedDictionary<ulong, GroupState> found,
        bool wasInterrupted
    )
    {
        string notes = string.Join(' ', log.Recovery.Notes);
        Require(
            WasEverCorrupted || !log.Recovery.IsDamaged,
            $"recovery reported corruption on a healthy disk: {notes}"
        );
        Require(
            WasEverCorrupted || !log.Recovery.MayLackGroups,
            $"recovery reported possibly missing groups on a healthy disk: {notes}"
        );
        Require(
            log.DurableBatch >= _durableBatch,
            $"the log resumed from batch {log.DurableBatch}, but batch {_durableBatch} was already durable: {notes}"
        );
        Require(
            !_clean.Must || log.Recovery.WasClean,
            $"the log was closed cleanly, but recovery reported an unclean shutdown: {notes}"
        );
        Require(
            _clean.May || !log.Recovery.WasClean,
            $"the log was not closed cleanly, but recovery reported a clean shutdown: {notes}"
        );
        if (wasInterrupted)
        {
            (_acknowledged, _inFlight) = (
                WithCommitOf(_acknowledged, found),
                _inFlight is null ? null : WithCommitOf(_inFlight, found)
            );
        }

        string? difference = LogCompare.Differ(_acknowledged, found);
        if (difference is null)
        {
            return Known(_acknowledged, found);
        }

        string? other = _inFlight is null ? "no batch was in flight" : LogCompare.Differ(_inFlight, found);
        Require(
            other is null,
            $"the recovered log matches neither the acknowledged state ({difference}) nor that state plus the batch "
                + $"in flight ({other}). {notes}"
        );
        return Known(_inFlight!, found);
    }

    // An interrupted recovery may have found a shorter log and stored a lower commit index. That is allowed, because
    // the commit index is only a hint.
    private static ImmutableSortedDictionary<ulong, GroupState> WithCommitOf(
        ImmutableSortedDictionary<ulong, GroupState> wanted,
        ImmutableSortedDictionary<ulong, GroupState> found
    )
    {
        ImmutableSortedDictionary<ulong, GroupState>.Builder lowered = wanted.ToBuilder();
        foreach ((ulong id, GroupState state) in found)
        {
            if (wanted.TryGetValue(id, out GroupState? known) && state.Hard.Commit < known.Hard.Commit)
            {
                lowered[id] = known with { Hard = known.Hard with { Commit = state.Hard.Commit } };
            }
        }

        return lowered.ToImmutable();
    }

    // After corruption, data must be as acknowledged or reported as lost, and never wrong.
    private ImmutableSortedDictionary<ulong, GroupState> ValidateCorrupted(
        WriteAheadLog log,
        ImmutableSortedDictionary<ulong, GroupState> found,
        ulong newest
    )
    {
        string notes = string.Join(' ', log.Recovery.Notes);

        var validStates = new List<ImmutableSortedDictionary<ulong, GroupState>> { _acknowledged };
        if (_inFlight is not null)
        {
            validStates.Add(_inFlight);
        }

        // Corruption can only go undetected in the newest batch of which anything remains, where the damage looks like
        // a torn write. Later batches appear never to have existed.
        foreach (ulong last in (ReadOnlySpan<ulong>)[newest, newest - 1])
        {
            int at = _history.FindLastIndex(known => known.Batch <= last);
            validStates.Add(at < 0 ? ImmutableSortedDictionary<ulong, GroupState>.Empty : _history[at].State);
        }

        bool isAnyLost = false;
        foreach (RecoveredGroup group in log.Recovery.Groups)
        {
            GroupState state = found[group.Id.Value];
            if (group.Lost is null)
            {
                continue;
            }

            isAnyLost = true;
            Losses++;
            GroupState[] known =
            [
                .. validStates
                    .Where(candidate => candidate.ContainsKey(group.Id.Value))
                    .Select(candidate => candidate[group.Id.Value]),
            ];
            Require(
                known.Length == 0
                    || known.Any(candidate => DifferWhereLost(candidate, state) is null)
                    || IsEarlierIncarnation(group.Id, state, known),
                $"g{group.Id.Value} lost entries, and "
                    + $"{(known.Length == 0 ? "" : DifferWhereLost(known[0], state))}. {notes}"
            );
        }

        validStates.RemoveAll(candidate => DifferBesidesLosses(log, candidate, found) is not null);
        Require(
            validStates.Count > 0,
            $"corruption went undetected: {DifferBesidesLosses(log, _acknowledged, found)}. {notes}"
        );
        Require(
            log.Recovery.IsDamaged || !isAnyLost || validStates[0].Values.Any(group => group.Lost is not null),
            $"entries were lost, but recovery reported no corruption: {notes}"
        );
        return Known(validStates[0], found);
    }

    // A case that the format can't detect (docs/internals/storage-format.md, section 1): everything since the group's
    // removal is lost, so the group's previous incarnation reappears, with an unknown loss.
    private bool IsEarlierIncarnation(GroupId group, GroupState state, GroupState[] known) =>
        state.Lost is { HighestAcknowledged: null }
        && _history.Exists(earlier =>
            earlier.State.TryGetValue(group.Value, out GroupState? former)
            && known.All(candidate => former.Life < candidate.Life)
            && DifferWhereLost(former, state) is null
        );

    // Groups without a reported loss must be complete, and all from the same point in time.
    private static string? DifferBesidesLosses(
        WriteAheadLog log,
        ImmutableSortedDictionary<ulong, GroupState> wanted,
        ImmutableSortedDictionary<ulong, GroupState> found
    )
    {
        foreach ((ulong id, GroupState state) in wanted)
        {
            if (!found.TryGetValue(id, out GroupState? other))
            {
                if (!log.Recovery.MayLackGroups)
                {
                    return FormattableString.Invariant($"g{id} is missing; its last entry was {state.Last}");
                }
            }
            else if (other.Lost is null && LogCompare.Differ(state, other) is { } difference)
            {
                return FormattableString.Invariant($"g{id}: {difference}");
            }
        }

        foreach ((ulong id, GroupState state) in found)
        {
            if (!wanted.ContainsKey(id) && state.Lost is null)
            {
                return FormattableString.Invariant($"g{id} exists unexpectedly, and no loss is reported");
            }
        }

        return null;
    }

    private static string? DifferWhereLost(GroupState wanted, GroupState found)
    {
        if (found.Lost?.HighestAcknowledged is { } highest)
        {
            // Anything acknowledged since an earlier loss is either in the log or lost again.
            if (!highest.IsAtLeastAsUpToDateAs(wanted.Last) && found.Last != wanted.Last)
            {
                return $"the highest acknowledged entry is reported as {highest}, but was {wanted.Last}";
            }

            if (
                wanted.Lost is { } earlier
                && !(earlier.HighestAcknowledged is { } before && highest.IsAtLeastAsUpToDateAs(before))
            )
            {
                return $"the highest acknowledged entry is reported as {highest}, but an earlier recovery reported "
                    + $"{earlier.HighestAcknowledged?.ToString() ?? "it as unknown"}";
            }

            if (wanted.Hard with { Commit = default } != found.Hard with { Commit = default })
            {
                return $"the vote is reported as known, but the hard state is {found.Hard} instead of {wanted.Hard}";
            }
        }
        else if (found.Hard.Term > wanted.Hard.Term)
        {
            return $"the hard state {found.Hard} was never written; the last one written was {wanted.Hard}";
        }

        if (found.Start.At.Index > wanted.Start.At.Index)
        {
            return $"the log starts at {found.Start.At} instead of {wanted.Start.At}";
        }

        ulong first = Math.Max(found.Start.At.Index.Value, wanted.Base.Index.Value) + 1;
        if (found.Last.Index > wanted.Last.Index && found.Last.Index > wanted.Start.At.Index)
        {
            return $"the log has entries up to {found.Last}, but none were written after {wanted.Last}";
        }

        return LogCompare.DifferInEntries(wanted, found, first, found.Last.Index.Value);
    }

    // Returns the recovered state, plus the compacted entries that only the model retains.
    private ImmutableSortedDictionary<ulong, GroupState> Known(
        ImmutableSortedDictionary<ulong, GroupState> wanted,
        ImmutableSortedDictionary<ulong, GroupState> found
    )
    {
        ImmutableSortedDictionary<ulong, GroupState>.Builder known = found.ToBuilder();
        foreach ((ulong id, GroupState state) in found)
        {
            if (wanted.TryGetValue(id, out GroupState? richer) && LogCompare.Differ(richer, state) is null)
            {
                known[id] = richer with { Hard = state.Hard };
            }
            else if (richer is not null)
            {
                // Recovery may have read the in-flight batch, which can have a later commit index.
                GroupState latest =
                    _inFlight?.GetValueOrDefault(id) is { } inFlight && inFlight.Life == richer.Life
                        ? inFlight
                        : richer;
                known[id] = state with { Life = richer.Life, Committed = latest.ToCommitted() };
            }
        }

        return known.ToImmutable();
    }

    private ImmutableSortedDictionary<ulong, GroupState> Collect(WriteAheadLog log)
    {
        ImmutableSortedDictionary<ulong, GroupState>.Builder found = ImmutableSortedDictionary.CreateBuilder<
            ulong,
            GroupState
        >();
        foreach (RecoveredGroup group in log.Recovery.Groups)
        {
            Require(
                log.LastOf(group.Id) == group.Last,
                $"g{group.Id.Value} ends at {log.LastOf(group.Id)}, but recovery reported {group.Last}"
            );
            found.Add(
                group.Id.Value,
                new GroupState(group.HardState, group.Start, group.Start.At, ReadAll(log, group), group.Lost)
            );
        }

        return found.ToImmutable();
    }

    private EntryList ReadAll(WriteAheadLog log, RecoveredGroup group)
    {
        GroupState? model = _acknowledged.GetValueOrDefault(group.Id.Value);
        EntryList entries = EntryList.Empty;
        int memberships = 0;
        int run = 0;
        ulong next = group.Start.At.Index.Value + 1;
        while (next <= group.Last.Index.Value)
        {
            LogReadOutcome outcome = log.Read(group.Id, new LogIndex(next), group.Last.Index, _buffer);
            Require(
                outcome == LogReadOutcome.Read && _buffer.Entries.Count > 0,
                $"g{group.Id.Value} {group.Start.At}..{group.Last} was recovered, but reading entry {next} returned "
                    + $"{outcome}. {string.Join(' ', log.Recovery.Notes)}"
            );
            foreach (StoredEntry entry in _buffer.Entries)
            {
                StoredEntry kept = Keep(model, entry, next);
                for (; run < group.Log.Length && group.Log[run].Last.Value < next; run++) { }

                Require(
                    run < group.Log.Length && group.Log[run].First.Value <= next && group.Log[run].Term == kept.Id.Term,
                    $"g{group.Id.Value} {kept} is not in the reported term runs {string.Join(' ', group.Log)}"
                );
                if (kept.Kind == EntryKind.Membership)
                {
                    Require(
                        memberships < group.Memberships.Length
                            && group.Memberships[memberships].Index == kept.Id.Index
                            && group.Memberships[memberships].Membership.Span.SequenceEqual(kept.Payload.Span),
                        $"recovery of g{group.Id.Value} didn't report the membership entry {kept}"
                    );
                    memberships++;
                }

                entries = entries.Add(kept);
                next++;
            }
        }

        Require(
            memberships == group.Memberships.Length,
            $"recovery of g{group.Id.Value} reported {group.Memberships.Length} membership entries, but the log "
                + $"has {memberships}"
        );
        return entries;
    }

    // Copy the entry, because the next read reuses the buffer. If the model has an equal entry, which was verified on
    // creation, reuse that one instead.
    private static StoredEntry Keep(GroupState? model, in StoredEntry entry, ulong index)
    {
        if (
            model is not null
            && model.Knows(index)
            && model.At(index) is var known
            && LogCompare.AreEqual(known, entry)
        )
        {
            return known;
        }

        StoredEntry copy = entry with { Payload = entry.Payload.ToArray() };
        Require(
            copy.IsIntact && copy.Id.Index.Value == index,
            $"reading entry {index} returned a corrupt or wrong entry: {copy}"
        );
        return copy;
    }
}
