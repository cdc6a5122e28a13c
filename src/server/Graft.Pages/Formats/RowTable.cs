using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Graft.Pages;

/// <summary>The committed rows, and their encoding in journal records. Not thread-safe.</summary>
internal sealed class RowTable
{
    private const int Deleted = -1;

    private readonly Dictionary<byte[], byte[]> _rows = new(new KeyComparer());

    /// <summary>Encodes the changes of one commit.</summary>
    internal static void WriteChanges(RecordBuilder record, ReadOnlySpan<StoreRow> rows, bool replacesRows)
    {
        record.Int32(replacesRows ? 1 : 0);
        record.Int32(rows.Length);
        foreach (StoreRow row in rows)
        {
            record.Int32(row.Key.Length);
            record.Bytes(row.Key.Span);
            record.Int32(row.Value?.Length ?? Deleted);
            record.Bytes(row.Value.GetValueOrDefault().Span);
        }
    }

    /// <summary>Encodes all rows, as changes that replace any earlier rows.</summary>
    internal void WriteAll(RecordBuilder record) =>
        WriteChanges(record, [.. _rows.Select(static row => new StoreRow(row.Key, row.Value))], replacesRows: true);

    /// <summary>Decodes and applies changes.</summary>
    internal void ReadChanges(ref FieldReader reader)
    {
        if (reader.Int32() != 0)
        {
            _rows.Clear();
        }

        for (int count = reader.Int32(); count > 0; count--)
        {
            ReadOnlySpan<byte> key = reader.Bytes(reader.Int32());
            int length = reader.Int32();
            Set(key, reader.Bytes(Math.Max(length, 0)), length == Deleted);
        }
    }

    internal void Apply(ReadOnlySpan<StoreRow> rows, bool replacesRows)
    {
        if (replacesRows)
        {
            _rows.Clear();
        }

        foreach (StoreRow row in rows)
        {
            Set(row.Key.Span, row.Value.GetValueOrDefault().Span, row.Value is null);
        }
    }

    /// <summary>Returns a copy of all rows, in key order.</summary>
    internal StoreRow[] Copy()
    {
        StoreRow[] rows = [.. _rows.Select(static row => new StoreRow(row.Key, row.Value.AsSpan().ToArray()))];
        Array.Sort(rows, static (left, right) => left.Key.Span.SequenceCompareTo(right.Key.Span));
        return rows;
    }

    private void Set(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isDeleted)
    {
        Dictionary<byte[], byte[]>.AlternateLookup<ReadOnlySpan<byte>> rows = _rows.GetAlternateLookup<
            ReadOnlySpan<byte>
        >();
        if (isDeleted)
        {
            rows.Remove(key);
            return;
        }

        ref byte[]? stored = ref CollectionsMarshal.GetValueRefOrAddDefault(rows, key, out _);
        if (stored?.Length != value.Length)
        {
            stored = new byte[value.Length];
        }

        value.CopyTo(stored);
    }

    private sealed class KeyComparer : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
    {
        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => alternate.SequenceEqual(other);

        public int GetHashCode(byte[] obj) => GetHashCode(obj.AsSpan());

        public int GetHashCode(ReadOnlySpan<byte> alternate) => unchecked((int)XxHash3.HashToUInt64(alternate));

        public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();
    }
}
