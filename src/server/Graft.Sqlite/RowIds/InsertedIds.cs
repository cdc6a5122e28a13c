using System.Buffers.Binary;

namespace Graft.Sqlite;

/// <summary>
/// Collects the highest rowid that one execution inserts into each table, and its rowid conflicts, as the records that
/// its effects carry to the other nodes (docs/internals/sqlite-effects.md).
/// </summary>
/// <remarks>
/// Records that don't fit are omitted. That only makes rowid conflicts more likely (see <see cref="GeneratedIds"/>).
/// </remarks>
/// <param name="bytesMax">The limit for all records combined.</param>
internal sealed class InsertedIds(int bytesMax) : IRowIdListener
{
    /// <summary>The number of tables with row changes beyond which they aren't listed.</summary>
    internal const int ChangedTablesMax = 16;

    private const byte Insert = 0;
    private const byte Conflict = 1;

    // Has the position in the stream of row changes in place of a rowid. An empty name means any table.
    private const byte Changed = 2;

    // A record is its kind, the length of the table's name, the rowid, and the name.
    private const int RowIdAt = 2;
    private const int NameAt = RowIdAt + sizeof(long);

    private readonly byte[] _records = new byte[bytesMax];
    private int _length;

    internal ReadOnlySpan<byte> Records => _records.AsSpan(0, _length);

    /// <summary>Returns whether the bytes are a sequence of whole records.</summary>
    internal static bool AreValid(ReadOnlySpan<byte> records)
    {
        while (records is [Insert or Conflict or Changed, var nameBytes, ..] && records.Length >= NameAt + nameBytes)
        {
            records = records[(NameAt + nameBytes)..];
        }

        return records.IsEmpty;
    }

    /// <summary>Passes valid records to a listener.</summary>
    internal static void Report(ReadOnlySpan<byte> records, IRowIdListener listener)
    {
        for (; !records.IsEmpty; records = records[(NameAt + records[1])..])
        {
            ReadOnlySpan<byte> table = records.Slice(NameAt, records[1]);
            if (records[0] == Insert)
            {
                listener.RecordApplied(table, BinaryPrimitives.ReadInt64LittleEndian(records[RowIdAt..]));
            }
            else if (records[0] == Conflict)
            {
                listener.RecordConflict(NameText.Of(table));
            }
        }
    }

    /// <summary>Passes each table that has row changes to a callback, with the transaction's position.</summary>
    internal static void ReportChanges(ReadOnlySpan<byte> records, Action<ReadOnlySpan<byte>, long> report)
    {
        for (; !records.IsEmpty; records = records[(NameAt + records[1])..])
        {
            if (records[0] == Changed)
            {
                report(records.Slice(NameAt, records[1]), BinaryPrimitives.ReadInt64LittleEndian(records[RowIdAt..]));
            }
        }
    }

    /// <summary>Records the tables that have row changes. Subscribers rely on this, so it is never omitted.</summary>
    /// <param name="position">The transaction's position in the stream of row changes.</param>
    /// <param name="tables">The names of the tables; null for any table.</param>
    internal void RecordChanges(long position, IReadOnlyList<byte[]>? tables)
    {
        int start = _length;
        bool isListed = tables is not null;
        for (int i = 0; isListed && i < tables!.Count; i++)
        {
            int before = _length;
            Record(Changed, tables[i], position);
            isListed = _length > before;
        }

        if (!isListed)
        {
            _length = start + NameAt <= _records.Length ? start : 0;
            Record(Changed, [], position);
        }
    }

    public void RecordApplied(ReadOnlySpan<byte> table, long rowId)
    {
        // The maximum would hide the rowids that allocation can continue from.
        if (rowId < long.MaxValue - IdShare.Headroom)
        {
            Record(Insert, table, rowId);
        }
    }

    public void RecordConflict(string table) => Record(Conflict, NameText.Bytes(table), rowId: 0);

    internal void Clear() => _length = 0;

    private void Record(byte kind, ReadOnlySpan<byte> table, long rowId)
    {
        for (Span<byte> rest = _records.AsSpan(0, _length); !rest.IsEmpty; rest = rest[(NameAt + rest[1])..])
        {
            if (rest[0] == kind && table.SequenceEqual(rest.Slice(NameAt, rest[1])))
            {
                long highest = Math.Max(rowId, BinaryPrimitives.ReadInt64LittleEndian(rest[RowIdAt..]));
                BinaryPrimitives.WriteInt64LittleEndian(rest[RowIdAt..], highest);
                return;
            }
        }

        Span<byte> free = _records.AsSpan(_length);
        if (table.Length <= byte.MaxValue && NameAt + table.Length <= free.Length)
        {
            (free[0], free[1]) = (kind, (byte)table.Length);
            BinaryPrimitives.WriteInt64LittleEndian(free[RowIdAt..], rowId);
            table.CopyTo(free[NameAt..]);
            _length += NameAt + table.Length;
        }
    }
}
