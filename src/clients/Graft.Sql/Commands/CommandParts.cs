using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// Splits a command that exceeds the maximum log entry size into several: an announcement, the parts, and a final
/// command that applies the reassembled original (docs/internals/sql-format.md, <i>Uploads and long requests</i>).
/// </summary>
internal static class CommandParts
{
    /// <summary>
    /// The maximum command size. Each node holds the whole command in memory, plus several copies of its largest value.
    /// </summary>
    internal const int BytesMax = (64 << 20) + (64 << 10);

    /// <summary>The limit on the total size of all commands being assembled at once.</summary>
    internal const long TotalBytesMax = 1 << 30;

    /// <summary>The size of every part except the last.</summary>
    internal const int PartBytes = Upload.PieceBytes;

    internal static bool Are(SqlCommandKind kind) =>
        kind is SqlCommandKind.PartsBegin or SqlCommandKind.Part or SqlCommandKind.PartsEnd;

    internal static byte[] EncodeBegin(int size) =>
        Encode(SqlCommandKind.PartsBegin, writer => writer.WriteNumber(size));

    /// <summary>Encodes a part.</summary>
    /// <param name="beginIndex">The log index of the announcement, which identifies the command.</param>
    /// <param name="number">The part's zero-based number.</param>
    /// <param name="bytes">The part's data.</param>
    internal static byte[] EncodePart(LogIndex beginIndex, int number, ReadOnlySpan<byte> bytes)
    {
        using SqlByteWriter writer = Begin(SqlCommandKind.Part);
        writer.WriteNumber((long)beginIndex.Value);
        writer.WriteNumber(number);
        writer.WriteBlob(bytes);
        return writer.Written.ToArray();
    }

    /// <summary>Encodes an empty first part, which discards its command. Earlier releases reject such a part.</summary>
    internal static byte[] EncodeDiscard(LogIndex beginIndex) => EncodePart(beginIndex, 0, []);

    /// <summary>Returns whether the body of a part is that of <see cref="EncodeDiscard"/>.</summary>
    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal static bool IsDiscard(ReadOnlyMemory<byte> body) => ReadPart(body) is (_, 0, { IsEmpty: true });

    internal static byte[] EncodeEnd(LogIndex beginIndex) =>
        Encode(SqlCommandKind.PartsEnd, writer => writer.WriteNumber((long)beginIndex.Value));

    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal static int ReadBegin(ReadOnlyMemory<byte> body)
    {
        var reader = new SqlByteReader(body);
        long size = reader.ReadNumber("the size of a command", 1, BytesMax);
        reader.ExpectEnd();
        return (int)size;
    }

    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal static (long Place, int Number, ReadOnlyMemory<byte> Bytes) ReadPart(ReadOnlyMemory<byte> body)
    {
        var reader = new SqlByteReader(body);
        long place = reader.ReadNumber("the place of a command", 1, long.MaxValue);
        long number = reader.ReadNumber("the number of a part", 0, BytesMax / PartBytes);
        ReadOnlyMemory<byte> bytes = reader.ReadBlob("the length of a part");
        reader.ExpectEnd();
        return (place, (int)number, bytes);
    }

    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal static long ReadEnd(ReadOnlyMemory<byte> body)
    {
        var reader = new SqlByteReader(body);
        long place = reader.ReadNumber("the place of a command", 1, long.MaxValue);
        reader.ExpectEnd();
        return place;
    }

    private static byte[] Encode(SqlCommandKind kind, Action<SqlByteWriter> write)
    {
        using SqlByteWriter writer = Begin(kind);
        write(writer);
        return writer.Written.ToArray();
    }

    private static SqlByteWriter Begin(SqlCommandKind kind)
    {
        var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)kind);
        return writer;
    }
}
