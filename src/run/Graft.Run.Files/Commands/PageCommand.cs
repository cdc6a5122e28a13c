using System.Buffers.Binary;
using System.Text;

namespace Graft.Run.Files;

/// <summary>An entry of the page log.</summary>
/// <param name="Kind">The kind of command.</param>
/// <param name="Run">
/// The run (one execution of the application) that the command belongs to, or zero for the command that begins a run.
/// </param>
/// <param name="Database">The name of the database.</param>
/// <param name="Number">The transaction number, which increases within a run and database.</param>
/// <param name="Part">The number of earlier parts of the transaction.</param>
/// <param name="PageSize">The page size, in bytes.</param>
/// <param name="Size">The database size in pages after the transaction.</param>
/// <param name="Pages">The pages.</param>
internal readonly record struct PageCommand(
    PageCommandKind Kind,
    ulong Run,
    string Database,
    ulong Number,
    int Part,
    int PageSize,
    uint Size,
    PageSet Pages
)
{
    internal const int NameBytesMax = byte.MaxValue;

    private const byte Version = 1;
    private const int BeginRunBytes = 2;
    private const int EndRunBytes = BeginRunBytes + sizeof(ulong);
    private const int HeadBytes = 31;

    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <summary>The command that begins a run.</summary>
    internal static ReadOnlyMemory<byte> BeginRun { get; } = new[] { Version, (byte)PageCommandKind.BeginRun };

    /// <summary>The command that migrates the databases to the tree, and so puts rules 2 in force.</summary>
    internal static ReadOnlyMemory<byte> Switch { get; } = new byte[] { 2, 6 };

    internal static bool IsSwitch(ReadOnlySpan<byte> command) => command.SequenceEqual(Switch.Span);

    /// <summary>Encodes the command that ends a run.</summary>
    internal static ReadOnlyMemory<byte> EndRun(ulong run)
    {
        byte[] bytes = new byte[EndRunBytes];
        (bytes[0], bytes[1]) = (Version, (byte)PageCommandKind.EndRun);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(BeginRunBytes), run);
        return bytes;
    }

    /// <summary>Returns the size of the header that precedes the pages.</summary>
    internal static int HeadSize(string database) => HeadBytes + Encoding.UTF8.GetByteCount(database);

    /// <summary>Writes the header that precedes the pages.</summary>
    /// <returns>The number of bytes written.</returns>
    internal int WriteHead(Span<byte> to)
    {
        (to[0], to[1]) = (Version, (byte)Kind);
        BinaryPrimitives.WriteUInt64LittleEndian(to[2..], Run);
        BinaryPrimitives.WriteUInt64LittleEndian(to[10..], Number);
        BinaryPrimitives.WriteInt32LittleEndian(to[18..], Part);
        BinaryPrimitives.WriteInt32LittleEndian(to[22..], PageSize);
        BinaryPrimitives.WriteUInt32LittleEndian(to[26..], Size);
        int name = Encoding.UTF8.GetBytes(Database, to[HeadBytes..]);
        to[30] = checked((byte)name);
        return HeadBytes + name;
    }

    /// <summary>Encodes the command that discards this transaction's parts.</summary>
    internal ReadOnlyMemory<byte> EncodeDrop()
    {
        byte[] bytes = new byte[HeadSize(Database) + PageSet.HeadBytes];
        (this with { Kind = PageCommandKind.Drop }).WriteHead(bytes);
        return bytes;
    }

    /// <summary>
    /// Returns whether a command carries no pages and may discard the parts of incomplete transactions.
    /// </summary>
    internal static bool FreesSpace(ReadOnlySpan<byte> command) =>
        command.Length is >= BeginRunBytes and <= HeadBytes + NameBytesMax + PageSet.HeadBytes
        && command[0] == Version
        && (PageCommandKind)command[1] is PageCommandKind.BeginRun or PageCommandKind.EndRun or PageCommandKind.Drop;

    /// <summary>Parses a command. Returns null if the bytes are malformed.</summary>
    internal static PageCommand? TryRead(ReadOnlyMemory<byte> bytes)
    {
        ReadOnlySpan<byte> from = bytes.Span;
        if (from.Length < BeginRunBytes || from[0] != Version)
        {
            return null;
        }

        var kind = (PageCommandKind)from[1];
        if (kind == PageCommandKind.BeginRun)
        {
            return from.Length == BeginRunBytes ? new PageCommand(kind, 0, "", 0, 0, 0, 0, default) : null;
        }

        if (kind == PageCommandKind.EndRun)
        {
            return from.Length == EndRunBytes
                ? new PageCommand(
                    kind,
                    BinaryPrimitives.ReadUInt64LittleEndian(from[BeginRunBytes..]),
                    "",
                    0,
                    0,
                    0,
                    0,
                    default
                )
                : null;
        }

        if (
            from.Length < HeadBytes
            || from.Length < HeadBytes + from[30]
            || kind is not (PageCommandKind.Part or PageCommandKind.Commit or PageCommandKind.Drop)
            || PageSet.TryRead(bytes[(HeadBytes + from[30])..]) is not { } pages
            || TryReadName(from.Slice(HeadBytes, from[30])) is not { Length: > 0 } name
        )
        {
            return null;
        }

        return new PageCommand(
            kind,
            BinaryPrimitives.ReadUInt64LittleEndian(from[2..]),
            name,
            BinaryPrimitives.ReadUInt64LittleEndian(from[10..]),
            BinaryPrimitives.ReadInt32LittleEndian(from[18..]),
            BinaryPrimitives.ReadInt32LittleEndian(from[22..]),
            BinaryPrimitives.ReadUInt32LittleEndian(from[26..]),
            pages
        );
    }

    private static string? TryReadName(ReadOnlySpan<byte> name)
    {
        try
        {
            return Strict.GetString(name);
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }
}
