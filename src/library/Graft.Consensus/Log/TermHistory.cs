using System.Buffers.Binary;

namespace Graft.Consensus;

/// <summary>
/// The recent leaderships that wrote a log, including its compacted part (docs/internals/protocol.md, "Foreign
/// histories"). Immutable.
/// </summary>
/// <remarks>
/// <para>
/// Raft assumes that a term has one leader, which is no longer true once a majority is restored from old disks. In a
/// cluster where it is true, every record stays correct even if its entries are truncated. A missing or outdated
/// history can therefore hide a conflict, but never causes a false one.
/// </para>
/// <code>
/// per record, by ascending term: term u64 · first index u64, with bit 63 set if committed · ID u64
/// </code>
/// </remarks>
internal sealed class TermHistory : IEquatable<TermHistory>
{
    /// <summary>The limit on records, which bounds the size of a message and of a write on a full disk.</summary>
    internal const int RecordsMax = 128;

    // A follower that needs an older record gets a snapshot, which replaces its history instead of extending it.
    private const int CompactedKept = 16;
    private const int RecordBytes = 3 * sizeof(ulong);
    private const ulong CommittedFlag = 1UL << 63;

    private readonly TermRecord[] _records;

    private TermHistory(TermRecord[] records) => _records = records;

    internal static TermHistory Empty { get; } = new([]);

    internal ReadOnlySpan<TermRecord> Records => _records;

    /// <summary>The size of the encoding, in bytes.</summary>
    internal int Size => _records.Length * RecordBytes;

    /// <summary>Decodes a history. Returns null if the bytes are malformed.</summary>
    internal static TermHistory? Read(ReadOnlySpan<byte> source)
    {
        if (source.Length % RecordBytes != 0 || source.Length > RecordsMax * RecordBytes)
        {
            return null;
        }

        var records = new TermRecord[source.Length / RecordBytes];
        for (int i = 0; i < records.Length; i++, source = source[RecordBytes..])
        {
            ulong index = BinaryPrimitives.ReadUInt64LittleEndian(source[8..]);
            records[i] = new TermRecord(
                EntryId.Of(BinaryPrimitives.ReadUInt64LittleEndian(source), index & ~CommittedFlag),
                BinaryPrimitives.ReadUInt64LittleEndian(source[16..]),
                (index & CommittedFlag) != 0
            );
            if (records[i].Term <= (i == 0 ? Term.Zero : records[i - 1].Term))
            {
                return null;
            }
        }

        return new TermHistory(records);
    }

    /// <summary>Writes <see cref="Size"/> bytes.</summary>
    internal void Write(Span<byte> destination)
    {
        foreach ((EntryId first, ulong id, bool isCommitted) in _records)
        {
            ulong index = first.Index.Value | (isCommitted ? CommittedFlag : 0);
            BinaryPrimitives.WriteUInt64LittleEndian(destination, first.Term.Value);
            BinaryPrimitives.WriteUInt64LittleEndian(destination[8..], index);
            BinaryPrimitives.WriteUInt64LittleEndian(destination[16..], id);
            destination = destination[RecordBytes..];
        }
    }

    /// <summary>Returns the history of a new leader, whose first entry is the last one in the log.</summary>
    /// <param name="log">The leader's log.</param>
    /// <param name="id">The ID of the leadership, or null to record none.</param>
    internal TermHistory Begin(TermRuns log, ulong? id)
    {
        List<TermRecord> records = [.. _records.Where(each => each.Term < log.Last.Term && Holds(log, each))];
        if (id is { } own)
        {
            records.Add(new TermRecord(log.Last, own, IsCommitted: false));
        }

        return With(records, log);
    }

    /// <summary>Marks the records whose first entries are committed. Call before those entries are compacted.</summary>
    internal TermHistory Commit(TermRuns log, LogIndex commit)
    {
        TermRecord[]? records = null;
        for (int i = 0; i < _records.Length; i++)
        {
            if (_records[i] is { IsCommitted: false, First: var first } && first.Index <= commit && log.Contains(first))
            {
                records ??= [.. _records];
                records[i] = records[i] with { IsCommitted = true };
            }
        }

        return records is null ? this : With([.. records], log);
    }

    /// <summary>Returns a follower's history after it has compared its log with a leader's history.</summary>
    /// <param name="leader">The leader's history.</param>
    /// <param name="term">The leader's term.</param>
    /// <param name="log">The follower's log.</param>
    /// <param name="commit">The follower's commit index.</param>
    /// <returns>Null if the leader's log can't be a continuation of the follower's.</returns>
    internal TermHistory? Follow(TermHistory leader, Term term, TermRuns log, LogIndex commit)
    {
        List<TermRecord> records = [.. Commit(log, commit)._records.Where(each => Holds(log, each))];
        EntryId[] committed =
        [
            new(log.TermAt(commit), commit),
            .. records.Where(static each => each.IsCommitted).Select(static each => each.First),
        ];
        foreach (TermRecord theirs in leader._records)
        {
            // An uncommitted earlier term proves nothing, because the leader may have replaced its entries since.
            bool isInLeadersLog = theirs.IsCommitted || theirs.Term == term;
            if (isInLeadersLog && Array.Exists(committed, ours => !FitOneLog(ours, theirs.First)))
            {
                return null;
            }

            int at = records.FindIndex(each => each.Term >= theirs.Term);
            if (at < 0 || records[at].Term > theirs.Term)
            {
                records.Insert(at < 0 ? records.Count : at, theirs);
            }
            else if (records[at].Id != theirs.Id)
            {
                return null;
            }
            else if (theirs.IsCommitted)
            {
                records[at] = theirs;
            }
        }

        return With(records, log);
    }

    /// <summary>Drops the records that are no longer needed after a compaction.</summary>
    internal TermHistory Trim(TermRuns log) => With([.. _records], log);

    /// <summary>Drops the records up to a term.</summary>
    internal TermHistory After(Term term) =>
        _records is [var oldest, ..] && oldest.Term <= term
            ? new TermHistory(Array.FindAll(_records, each => each.Term > term))
            : this;

    public bool Equals(TermHistory? other) => other is not null && Records.SequenceEqual(other.Records);

    public override bool Equals(object? obj) => Equals(obj as TermHistory);

    public override int GetHashCode() => _records.Length;

    // Terms never decrease along a log.
    private static bool FitOneLog(EntryId one, EntryId other) =>
        one.Term == other.Term || (one.Term < other.Term ? one.Index < other.Index : one.Index > other.Index);

    // Whether the log has entries of the leadership, or may have had some before it was compacted.
    private static bool Holds(TermRuns log, TermRecord record) =>
        record.First.Index <= log.Base.Index || log.Contains(record.First);

    // Drops the oldest records. Returns this instance if nothing has changed, so that nothing is written.
    private TermHistory With(List<TermRecord> records, TermRuns log)
    {
        int first = Math.Max(0, records.Count - RecordsMax);
        while (first + CompactedKept < records.Count && records[first + CompactedKept].First.Index <= log.Base.Index)
        {
            first++;
        }

        var next = new TermHistory([.. records.Skip(first)]);
        return Equals(next) ? this : next;
    }
}
