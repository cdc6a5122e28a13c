using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// A short command that stands for a commit which is too large for one log entry. The leader executes the commit from
/// its memory, and logs it in the parts of the effects (docs/internals/write-lock.md, <i>Large commits</i>).
/// </summary>
/// <remarks>
/// A handle is a <see cref="SqlCommandKind.Transaction"/> with flags that no rule set accepts, followed by the commit's
/// checksum and the start of its body. It keeps the commit's prefixes, which name the sender and the account.
/// </remarks>
internal static class CommitHandle
{
    private const byte Flags = 0x81;
    private const int HeaderBytes = 1 + sizeof(uint);

    // Covers the largest TransactionHead.
    private const int StartBytes = 64;
    private const int BodyBytes = HeaderBytes + StartBytes;

    /// <summary>Creates the handle of a commit; null for any other bytes.</summary>
    internal static byte[]? Of(ReadOnlyMemory<byte> command)
    {
        if (BodyOf(command) is not { Length: > BodyBytes } body)
        {
            return null;
        }

        Span<byte> checksum = stackalloc byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32LittleEndian(checksum, Crc32C.Of(command.Span));
        return [.. command.Span[..^body.Length], Flags, .. checksum, .. body.Span[..StartBytes]];
    }

    /// <summary>Returns whether a command is a handle. Accepts any bytes.</summary>
    internal static bool IsHandle(ReadOnlyMemory<byte> command) =>
        command.Length > BodyBytes && command.Span[^BodyBytes] == Flags && Is(BodyOf(command).Span);

    /// <summary>Returns whether the body of a transaction command is that of a handle.</summary>
    internal static bool Is(ReadOnlySpan<byte> body) => body is { Length: BodyBytes } and [Flags, ..];

    /// <summary>Returns the start of a commit's body, given that body or the body of its handle.</summary>
    internal static ReadOnlyMemory<byte> Unwrap(ReadOnlyMemory<byte> body) =>
        Is(body.Span) ? body[HeaderBytes..] : body;

    private static ReadOnlyMemory<byte> BodyOf(ReadOnlyMemory<byte> command)
    {
        try
        {
            return SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body) == SqlCommandKind.Transaction
                ? body
                : default;
        }
        catch (SqlFormatException)
        {
            return default;
        }
    }
}
