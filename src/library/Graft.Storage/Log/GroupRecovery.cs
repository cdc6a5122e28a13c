using System.Buffers.Binary;
using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// The state of one group during recovery: the effect of the group's records, and which entries may have been lost to
/// corruption.
/// </summary>
internal sealed class GroupRecovery(GroupLog log)
{
    private readonly SortedDictionary<ulong, (ulong Term, byte[] Body)> _memberships = [];

    // The segment that contains each older entry, according to the Runs records in the newest segment.
    private readonly IntervalMap _expected = new();
    private readonly EntrySizes _sizes = new();

    private ulong? _suspectAbove;
    private bool _isPending;
    private ulong _commitBeforeDamage;
    private bool _hasStart = true;

    internal GroupLog Log => log;

    /// <summary>
    /// Records that some log records are missing. The group stays suspect until a later <see cref="GroupRow"/> shows
    /// whether the missing records belonged to this group.
    /// </summary>
    internal void OnDamage()
    {
        if (!_isPending)
        {
            _isPending = true;
            _commitBeforeDamage = Math.Min(log.HardState.Commit.Value, log.Last.Index.Value);
        }
    }

    /// <summary>
    /// Applies a Runs record from a segment's first batch, which lists the live entries in older segments.
    /// </summary>
    internal void ApplyRuns(ulong born, ReadOnlySpan<byte> runs)
    {
        if (born > log.Born)
        {
            // The group was recreated. Any missing records now belong to the new incarnation, whose commit index is
            // unknown.
            bool isPending = _isPending;
            Reset();
            (_isPending, _commitBeforeDamage) = (isPending, 0);
        }

        log.Born = born;
        log.Terms.Clear();
        log.Index.Clear();
        _expected.Clear();
        for (int at = 0; at + EntryRun.Size <= runs.Length; at += EntryRun.Size)
        {
            EntryRun run = EntryRun.Read(runs[at..]);
            log.Terms.Append(new IntervalMap.Run(run.First, run.Last, run.Term));
            _expected.Append(new IntervalMap.Run(run.First, run.Last, run.Segment));
            log.Last = EntryId.Of(run.Term, run.Last);
        }
    }

    /// <summary>
    /// Considers an entry found in an older segment. The entry is accepted if it is listed as live in that segment and
    /// no newer copy is known.
    /// </summary>
    /// <remarks>
    /// Index, term and segment identify an entry, unless the group was removed and recreated. So the record must also
    /// be newer than the group's creation. Of two copies in one segment, the later one wins.
    /// </remarks>
    internal void Offer(in RecordHeader header, ulong segment, long offset, ReadOnlySpan<byte> body)
    {
        ulong index = header.Index;
        bool isKnown = log.Index.TryFind(index, out ulong known, out _);
        if (
            index > log.Start.At.Index.Value
            && index <= log.Last.Index.Value
            && header.Sequence > log.Born
            && (!isKnown || known == segment)
            && ((_expected.TryFind(index, out ulong expected) && expected == segment) || Planted.DeadEntriesBelieved)
            && log.Terms.TryFind(index, out ulong term)
            && (term == header.Term || Planted.DeadEntriesBelieved)
        )
        {
            Place(header, segment, offset, body, isBodyIntact: true);
        }
    }

    internal void Append(in RecordHeader header, ulong segment, long offset, ReadOnlySpan<byte> body, bool isBodyIntact)
    {
        ulong index = header.Index;
        if ((header.Flags & RecordFlags.Moved) != 0)
        {
            if (index > log.Start.At.Index.Value && index <= log.Last.Index.Value)
            {
                Place(header, segment, offset, body, isBodyIntact);
            }

            return;
        }

        if (index <= log.Start.At.Index.Value)
        {
            // Already compacted, so ignore it.
            return;
        }

        // The entry normally follows the last one. After corruption, a truncation record or earlier entries may be
        // missing, so the entry may overlap the log or leave a gap.
        Cut(index - 1);
        log.Last = EntryId.Of(header.Term, index);
        Place(header, segment, offset, body, isBodyIntact);
    }

    internal void Truncate(ulong after)
    {
        Cut(Math.Max(after, log.Start.At.Index.Value));
        if (_suspectAbove >= after)
        {
            _suspectAbove = null;
        }
    }

    internal void BeginAt(in RecordHeader header, ReadOnlySpan<byte> body, bool isBodyIntact)
    {
        bool isReset = (header.Flags & RecordFlags.Reset) != 0;
        var at = EntryId.Of(header.Term, header.Index);
        if ((at.Index < log.Start.At.Index || (at == log.Start.At && _hasStart && !isBodyIntact)) && !isReset)
        {
            return;
        }

        _hasStart = isBodyIntact && body.Length >= sizeof(ulong);
        LogStart start = _hasStart
            ? new LogStart(
                at,
                new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(body)),
                body[sizeof(ulong)..].ToArray()
            )
            : new LogStart(at, LogIndex.Zero, default);
        if (isReset || at.Index >= log.Last.Index)
        {
            _suspectAbove = null;
        }

        log.CompactTo(start, isReset);
    }

    /// <summary>Reconciles the group with a row, which records its state after a batch.</summary>
    /// <param name="row">The row.</param>
    /// <param name="damagedThrough">The last batch with missing records.</param>
    internal void ApplyRow(in GroupRow row, ulong damagedThrough)
    {
        if (row.Born > log.Born)
        {
            Reset();
        }

        log.Born = row.Born;
        if (_isPending)
        {
            bool isUntouched =
                Planted.DamageForgiven
                || row.Batch == log.TouchedBy
                || (row.PreviousBatch == log.TouchedBy && row.Batch > damagedThrough);
            if (!isUntouched)
            {
                _suspectAbove = Math.Min(_suspectAbove ?? ulong.MaxValue, _commitBeforeDamage);
            }

            _isPending = false;
        }

        (log.HardState, log.Lost) = (row.HardState, row.Lost);
        (log.TouchedBy, log.TouchedBefore) = (row.Batch, row.PreviousBatch);
        if (row.Start.Index > log.Start.At.Index)
        {
            _hasStart = false;
            log.CompactTo(new LogStart(row.Start, LogIndex.Zero, default), isReset: false);
        }

        if (row.Last.Index < log.Start.At.Index)
        {
            // According to the row, the log ends before its start. Either the row or the start record is wrong, so the
            // compacted prefix is unknown.
            _hasStart = false;
            return;
        }

        if (row.Last != log.Last)
        {
            Cut(row.Last.Index.Value);
            if (log.Terms.TryFind(row.Last.Index.Value, out ulong term) && term != row.Last.Term.Value)
            {
                // The last index has a different term than the row says, so the uncommitted entries can't be trusted.
                _suspectAbove = Math.Min(
                    _suspectAbove ?? ulong.MaxValue,
                    Math.Min(row.HardState.Commit.Value, row.Last.Index.Value - 1)
                );
            }

            log.Last = row.Last;
        }
    }

    // Resets a group that was removed and recreated by records that are missing. All earlier state belongs to the
    // group's previous incarnation.
    private void Reset()
    {
        log.CompactTo(LogStart.Zero, isReset: true);
        log.History = TermHistory.Empty;
        _expected.Clear();
        _memberships.Clear();
        (_hasStart, _isPending, _suspectAbove) = (true, false, null);
    }

    /// <summary>Finishes recovery: truncates the log at the first missing entry, and records the loss.</summary>
    /// <returns>Whether the log must also be truncated on disk.</returns>
    internal bool Finish(List<string> notes)
    {
        ulong start = log.Start.At.Index.Value;
        EntryId highest = log.Last;
        ulong intact = highest.Index.Value;
        string missing = "";
        if (log.Index.FindHole(start, intact) is { } hole)
        {
            intact = hole - 1;
            missing = _expected.TryFind(hole, out ulong segment)
                ? $"Entry {hole} is unreadable in segment {Segment.NameOf(segment)}. "
                : $"Entry {hole} is unreadable. ";
        }

        // Unless a later GroupRow confirmed them, entries above the commit index at the point of corruption may have
        // been replaced by the missing records.
        ulong certain = Math.Min(_suspectAbove ?? ulong.MaxValue, _isPending ? _commitBeforeDamage : ulong.MaxValue);
        intact = Math.Max(Math.Min(intact, certain), start);
        if (!_hasStart)
        {
            intact = start;
        }

        bool hasLost = intact < highest.Index.Value || _isPending || !_hasStart;
        if (hasLost)
        {
            EntryId? earlier = log.Lost is { } before ? before.HighestAcknowledged : EntryId.Zero;
            EntryId? mark =
                !_isPending && earlier is { } known ? (known.IsAtLeastAsUpToDateAs(highest) ? known : highest) : null;
            log.Lost = new LostEntries(mark);
            Cut(intact);
            notes.Add(
                $"{log.Id} lost entries. {missing}This node has entries up to {log.Last} but may have acknowledged "
                    + $"{(mark is { } id ? $"entries up to {id}" : "an unknown number of later entries")}. "
                    + "Its voting is restricted until it recovers the lost entries from the leader."
            );
        }

        // Entries in a torn batch were never acknowledged, and the commit index must not point at them.
        log.HardState = log.HardState with { Commit = LogIndex.Min(log.HardState.Commit, log.Last.Index) };
        return hasLost;
    }

    internal RecoveredGroup ToResult()
    {
        ImmutableArray<TermRun>.Builder runs = ImmutableArray.CreateBuilder<TermRun>();
        foreach (IntervalMap.Run run in log.Terms.Runs)
        {
            runs.Add(new TermRun(new Term(run.Value), new LogIndex(run.First), new LogIndex(run.Last)));
        }

        ImmutableArray<(LogIndex, ReadOnlyMemory<byte>)>.Builder memberships = ImmutableArray.CreateBuilder<(
            LogIndex,
            ReadOnlyMemory<byte>
        )>();
        foreach ((ulong index, (ulong term, byte[] body)) in _memberships)
        {
            if (
                index > log.Start.At.Index.Value
                && index <= log.Last.Index.Value
                && log.Terms.TryFind(index, out ulong now)
                && now == term
            )
            {
                memberships.Add((new LogIndex(index), body));
            }
        }

        return new RecoveredGroup(
            log.Id,
            log.HardState,
            log.Start,
            runs.ToImmutable(),
            memberships.ToImmutable(),
            log.Lost
        )
        {
            Sizes = _sizes.Of(log.Index.Segments),
            History = log.History,
        };
    }

    private void Place(in RecordHeader header, ulong segment, long offset, ReadOnlySpan<byte> body, bool isBodyIntact)
    {
        log.Terms.Set(header.Index, header.Term);
        _memberships.Remove(header.Index);
        if (!isBodyIntact)
        {
            log.Index.Forget(header.Index);
            return;
        }

        log.Index.Set(header.Index, segment, offset);
        _sizes.Add(segment, body.Length + 1);
        if (header.Kind == RecordKind.Membership)
        {
            _memberships[header.Index] = (header.Term, body.ToArray());
        }
    }

    // Like a truncation, but tolerates unknown terms.
    private void Cut(ulong index)
    {
        if (index < log.Last.Index.Value)
        {
            log.Terms.RemoveAbove(index);
            log.Index.RemoveAbove(index);
            log.Last =
                index == log.Start.At.Index.Value
                    ? log.Start.At
                    : EntryId.Of(log.Terms.TryFind(index, out ulong term) ? term : 0, index);
        }
    }
}
