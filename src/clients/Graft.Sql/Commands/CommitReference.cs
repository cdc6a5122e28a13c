using System.Buffers.Binary;

namespace Graft.Sqlite;

/// <summary>A write that names a transaction, whose node replaces the write with the commit command.</summary>
/// <remarks>
/// A reference is a <see cref="SqlCommandKind.Transaction"/> with flags that no rule set accepts. So every release
/// authorizes it like a commit. If no node expands it, the session table returns the result of an earlier attempt, or
/// else records a rejection, after which no other attempt can commit.
/// </remarks>
/// <param name="Id">The transaction's id.</param>
/// <param name="Number">The sequence number of the call that prepares the commit.</param>
internal readonly record struct CommitReference(ulong Id, long Number)
{
    /// <summary>The size of a reference, without the prefixes that name its sender and account.</summary>
    internal const int Bytes = 3 + (2 * sizeof(long));

    private const byte Flags = 0x80;

    /// <summary>Decodes a reference; null for any other bytes.</summary>
    internal static CommitReference? Find(ReadOnlyMemory<byte> command)
    {
        try
        {
            return
                command.Length >= Bytes
                && command.Span[^Bytes..] is [SqlFormat.Version, (byte)SqlCommandKind.Transaction, Flags, .. var fields]
                && SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body) == SqlCommandKind.Transaction
                && body.Length == 1 + fields.Length
                ? new CommitReference(
                    BinaryPrimitives.ReadUInt64LittleEndian(fields),
                    BinaryPrimitives.ReadInt64LittleEndian(fields[sizeof(ulong)..])
                )
                : null;
        }
        catch (SqlFormatException)
        {
            return null;
        }
    }

    /// <summary>Returns whether a write's error means that the leader received the reference unexpanded.</summary>
    internal static bool IsUnknown(SqlFailure? failure) =>
        failure?.Message.Contains(TransactionCodec.DescribeInvalidFlags(Flags), StringComparison.Ordinal) == true;

    internal byte[] Encode()
    {
        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)SqlCommandKind.Transaction);
        writer.Write(Flags);
        writer.WriteInt64(unchecked((long)Id));
        writer.WriteInt64(Number);
        return writer.Written.ToArray();
    }
}
