using Graft.Network;

namespace Graft.Sqlite;

/// <summary>Frames a record of row changes: its kind, the length of its body, and the body.</summary>
internal static class ChangeRecord
{
    internal const int HeaderBytesMax = 1 + SqlByteWriter.NumberBytesMax;

    internal static void Write(SqlByteWriter writer, ChangeRecordKind kind, ReadOnlySpan<byte> body)
    {
        writer.Write((byte)kind);
        writer.WriteBlob(body);
    }

    /// <summary>Inserts the header before a body that has been written from <paramref name="start"/> on.</summary>
    internal static void Frame(SqlByteWriter writer, int start, ChangeRecordKind kind)
    {
        int length = writer.Length - start;
        Span<byte> header = writer.Insert(start, 1 + SqlByteWriter.SizeOf(length));
        header[0] = (byte)kind;
        SqlByteWriter.Put(header[1..], length);
    }

    /// <summary>Returns the size of the first record, including its header; -1 if the header is incomplete.</summary>
    /// <exception cref="SqlFormatException">The header is malformed.</exception>
    internal static int SizeOf(ReadOnlySpan<byte> records)
    {
        if (records.IsEmpty)
        {
            return -1;
        }

        return Varint.Read(records[1..], out ulong length, out int used) switch
        {
            VarintForm.Truncated => -1,
            VarintForm.Canonical when length < int.MaxValue / 2 => 1 + used + (int)length,
            _ => throw new SqlFormatException("Expected the length of a record of row changes."),
        };
    }

    /// <exception cref="SqlFormatException">The record is incomplete.</exception>
    internal static ChangeRecordKind Read(ref SqlByteReader reader, out ReadOnlyMemory<byte> body)
    {
        var kind = (ChangeRecordKind)reader.ReadByte("the kind of a record");
        body = reader.ReadBlob("the length of a record");
        return kind;
    }
}
