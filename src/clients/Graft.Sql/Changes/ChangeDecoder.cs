using System.Buffers;

namespace Graft.Sqlite;

/// <summary>Turns consecutive parts into <see cref="RowChange"/> items, and joins records that were split.</summary>
internal sealed class ChangeDecoder
{
    private ArrayBufferWriter<byte>? _fragments;
    private string _table = "";
    private string[] _columns = [];
    private bool _hasRowId;
    private long _count;

    /// <summary>Whether a transaction has begun and not ended.</summary>
    internal bool IsInTransaction => _count > 0 || _fragments is not null;

    /// <summary>Decodes a part. The items reference its bytes.</summary>
    /// <exception cref="SqlFormatException">The part is malformed.</exception>
    internal void Decode(in ChangePart part, List<RowChange> changes)
    {
        Decode(part, part.Records, changes);
        if (part.IsLast && _fragments is not null)
        {
            throw new SqlFormatException("Expected the rest of a record, found the end of the transaction.");
        }

        if (part.IsLast && _count > 0)
        {
            changes.Add(
                new RowChange
                {
                    Kind = RowChangeKind.Commit,
                    Position = part.Position,
                    Time = DateTimeOffset.FromUnixTimeMilliseconds(part.Time),
                    Count = _count,
                }
            );
            _count = 0;
        }
    }

    private void Decode(
        in ChangePart part,
        ReadOnlyMemory<byte> records,
        List<RowChange> changes,
        bool isJoined = false
    )
    {
        var reader = new SqlByteReader(records);
        while (reader.Remaining > 0)
        {
            ChangeRecordKind kind = ChangeRecord.Read(ref reader, out ReadOnlyMemory<byte> body);
            if (kind == ChangeRecordKind.Table)
            {
                ReadTable(new SqlByteReader(body));
            }
            else if (kind == ChangeRecordKind.Fragment && !isJoined)
            {
                Decode(part, Join(body.Span), changes, isJoined: true);
            }
            else
            {
                // A load may interrupt a transaction in the middle of a record.
                _fragments = kind == ChangeRecordKind.ResetAll && !isJoined ? null : _fragments;
                changes.Add(ReadChange(part, kind, new SqlByteReader(body)));
                _count++;
            }
        }
    }

    // Returns the records that are now complete, and keeps the rest in a new buffer.
    private ReadOnlyMemory<byte> Join(ReadOnlySpan<byte> fragment)
    {
        (_fragments ??= new ArrayBufferWriter<byte>()).Write(fragment);
        ReadOnlyMemory<byte> bytes = _fragments.WrittenMemory;
        int complete = 0;
        while (ChangeRecord.SizeOf(bytes.Span[complete..]) is > 0 and var size && size <= bytes.Length - complete)
        {
            complete += size;
        }

        if (complete == bytes.Length)
        {
            _fragments = null;
        }
        else if (complete > 0)
        {
            (_fragments = new ArrayBufferWriter<byte>()).Write(bytes.Span[complete..]);
        }

        return bytes[..complete];
    }

    private void ReadTable(SqlByteReader reader)
    {
        _table = reader.ReadText("the length of a table name");
        _hasRowId = reader.ReadNumber("whether a table has rowids", 0, 1) == 1;
        _columns = new string[reader.ReadCount("a number of columns", 1)];
        for (int i = 0; i < _columns.Length; i++)
        {
            _columns[i] = reader.ReadText("the length of a column name");
        }
    }

    private RowChange ReadChange(in ChangePart part, ChangeRecordKind kind, SqlByteReader reader)
    {
        if (kind > ChangeRecordKind.ResetAll)
        {
            throw new SqlFormatException($"Expected a row change, found a record of kind {kind}.", isUnknown: true);
        }

        bool hasOld = kind is ChangeRecordKind.Update or ChangeRecordKind.Delete;
        bool hasNew = kind is ChangeRecordKind.Update or ChangeRecordKind.Insert or ChangeRecordKind.Row;

        // The initializers read the fields in their stored order.
        return new RowChange
        {
            Kind = kind == ChangeRecordKind.ResetAll ? RowChangeKind.Reset : (RowChangeKind)kind,
            Position = part.Position,
            Time = DateTimeOffset.FromUnixTimeMilliseconds(part.Time),
            Table = kind == ChangeRecordKind.ResetAll ? null : _table,
            Columns = hasOld || hasNew ? _columns : [],
            OldRowId = hasOld && _hasRowId ? reader.ReadInt64("a rowid") : null,
            Before = hasOld ? ReadValues(ref reader) : null,
            NewRowId = hasNew && _hasRowId ? reader.ReadInt64("a rowid") : null,
            After = hasNew ? ReadValues(ref reader) : null,
            ObjectType = kind == ChangeRecordKind.Schema ? reader.ReadText("the length of an object type") : null,
            Sql = kind == ChangeRecordKind.Schema ? reader.ReadText("the length of a statement") : null,
            AlterMode =
                kind == ChangeRecordKind.Schema && reader.Rest.Span is [var mode, ..] ? (AlterMode)mode : default,
        };
    }

    private SqlValue[] ReadValues(ref SqlByteReader reader)
    {
        var values = new SqlValue[_columns.Length];
        for (int i = 0; i < values.Length; i++)
        {
            values[i] = reader.ReadValue(isParameter: false);
        }

        return values;
    }
}
