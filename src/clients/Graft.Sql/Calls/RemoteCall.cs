using Graft.Network;

namespace Graft.Sqlite;

/// <summary>
/// A call from a client to the node that holds the client's open transaction or the rest of a large result.
/// </summary>
/// <param name="Kind">The operation.</param>
/// <param name="Node">The node that holds the transaction or result, or zero in a call that begins one.</param>
/// <param name="Id">The id of the transaction or result on that node.</param>
/// <param name="Number">The call's sequence number, so that a duplicate runs only once.</param>
/// <param name="Body">The operation's payload.</param>
internal readonly record struct RemoteCall(
    RemoteCallKind Kind,
    ulong Node,
    ulong Id,
    long Number,
    ReadOnlyMemory<byte> Body
)
{
    /// <summary>The size of a piece of statements or of a commit. With its headers, it fits a pooled buffer.</summary>
    internal const int PieceBytes = (1 << 20) - 1024;

    /// <summary>The maximum size of a body. The rest of a native call is left for the headers.</summary>
    internal const int BodyBytesMax = WireLimits.CallBodyBytesMax - 1024;

    /// <summary>The start of the error message for an unknown kind, which clients match.</summary>
    internal const string UnknownKind = "Expected a transaction call of a known kind";

    private const byte ReadOnly = 1;
    private const byte ForeignKeysOff = 2;
    private const byte TakesWriteLock = 4;
    private const byte LocksAtFirstWrite = 8;
    private const byte Refused = 1;
    private const byte OnlyRead = 2;
    private const byte RolledBack = 3;
    private const byte Referable = 4;
    private const byte Cut = 5;
    private const int LockOutcomeShift = 4;

    // The query's version and kind, and the call's kind, node and id.
    private const int HeadBytes = 3 + (2 * sizeof(long));

    // The largest value that fits in a TimeSpan.
    private const long MillisecondsMax = long.MaxValue / TimeSpan.TicksPerMillisecond;

    internal byte[] Encode()
    {
        using var writer = new SqlByteWriter(
            HeadBytes + SqlByteWriter.SizeOf(Number) + SqlByteWriter.SizeOfBlob(Body.Length)
        );
        SqlQueryCodec.WriteTransactionHead(writer);
        writer.Write((byte)Kind);
        writer.WriteInt64(unchecked((long)Node));
        writer.WriteInt64(unchecked((long)Id));
        writer.WriteNumber(Number);
        writer.WriteBlob(Body.Span);
        return writer.TakeArray();
    }

    /// <param name="query">The bytes after the query kind.</param>
    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal static RemoteCall Read(ReadOnlyMemory<byte> query)
    {
        var reader = new SqlByteReader(query);
        var kind = (RemoteCallKind)reader.ReadByte("the kind of a transaction call");
        ulong node = unchecked((ulong)reader.ReadInt64("a node ID"));
        ulong id = unchecked((ulong)reader.ReadInt64("a transaction ID"));
        var call = new RemoteCall(
            kind,
            node,
            id,
            reader.ReadNumber("a call sequence number", 0, long.MaxValue),
            reader.ReadBlob("the length of a call body")
        );
        reader.ExpectEnd();
        return kind is >= RemoteCallKind.Begin and <= RemoteCallKind.Piece
            ? call
            : throw new SqlFormatException($"{UnknownKind}, found kind {(byte)kind}.", isUnknown: true);
    }

    /// <summary>Encodes the body of <see cref="RemoteCallKind.Begin"/>.</summary>
    /// <param name="options">The transaction's options.</param>
    /// <param name="first">
    /// The first statements, encoded as for <see cref="RemoteCallKind.Stream"/>. May be empty.
    /// </param>
    internal static byte[] EncodeOptions(SqlTransactionOptions options, ReadOnlySpan<byte> first = default)
    {
        using var writer = new SqlByteWriter();
        writer.Write(
            (byte)(
                (options.IsReadOnly ? ReadOnly : 0)
                | (options.ForeignKeysOff ? ForeignKeysOff : 0)
                | (options.TakesWriteLock ? TakesWriteLock : 0)
                | (options.UsesWriteLock ? LocksAtFirstWrite : 0)
            )
        );
        writer.WriteNumber(WriteAllowance.Encode(options.StepBudget, options.TimeLimit));
        writer.WriteNumber(Math.Max(0, (long)options.IdleMax.TotalMilliseconds));
        writer.WriteNumber(Math.Max(0, (long)options.LifeMax.TotalMilliseconds));
        first.CopyTo(writer.Take(first.Length));
        return writer.Written.ToArray();
    }

    /// <summary>Decodes the body of a call that begins a transaction.</summary>
    /// <param name="first">The first statements.</param>
    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal SqlTransactionOptions ReadOptions(out ReadOnlyMemory<byte> first)
    {
        var reader = new SqlByteReader(Body);
        byte flags = reader.ReadByte("the flags of a transaction");
        var options = new SqlTransactionOptions
        {
            IsReadOnly = (flags & ReadOnly) != 0,
            ForeignKeysOff = (flags & ForeignKeysOff) != 0,
            TakesWriteLock = (flags & TakesWriteLock) != 0,
            IsOptimistic = (flags & (TakesWriteLock | LocksAtFirstWrite)) == 0,
            StepBudget = reader.ReadNumber("a step budget", 0, long.MaxValue),
            IdleMax = TimeSpan.FromMilliseconds(reader.ReadNumber("an idle timeout", 0, MillisecondsMax), 0),
            LifeMax = TimeSpan.FromMilliseconds(reader.ReadNumber("a maximum lifetime", 0, MillisecondsMax), 0),
            IsCommittedElsewhere = true,
        };
        first = reader.Rest;
        return options with { TimeLimit = WriteAllowance.TimeOf(options.StepBudget) };
    }

    /// <summary>Encodes a successful response.</summary>
    /// <param name="answer">The payload.</param>
    /// <param name="hasOnlyRead">
    /// Whether the transaction has written nothing so far, so that there is nothing to commit.
    /// </param>
    internal static byte[] EncodeAnswer(ReadOnlySpan<byte> answer, bool hasOnlyRead = false) =>
        [hasOnlyRead ? OnlyRead : (byte)0, .. answer];

    /// <summary>
    /// Encodes the response to statements whose error rolled back the transaction. Older clients read it as an
    /// ordinary response.
    /// </summary>
    internal static byte[] EncodeRolledBack(ReadOnlySpan<byte> answer) => [RolledBack, .. answer];

    /// <summary>Whether a response reports that a statement has rolled back the transaction.</summary>
    internal static bool IsRolledBack(ReadOnlyMemory<byte> answer) => answer.Span is [RolledBack, ..];

    /// <summary>
    /// Encodes a successful response that offers a <see cref="CommitReference"/>. Older clients read it as an ordinary
    /// response.
    /// </summary>
    internal static byte[] EncodeReferable(ReadOnlySpan<byte> answer) => [Referable, .. answer];

    /// <summary>Whether a response offers a <see cref="CommitReference"/>.</summary>
    internal static bool IsReferable(ReadOnlyMemory<byte> answer) => answer.Span is [Referable, ..];

    /// <summary>Encodes the response to <see cref="RemoteCallKind.Prepare"/>.</summary>
    internal static byte[] EncodePrepared(ReadOnlySpan<byte> command, LockOutcome outcome) =>
        [(byte)((int)outcome << LockOutcomeShift), .. command];

    /// <summary>Encodes the body of <see cref="RemoteCallKind.Prepare"/>. Release 0.6.0 ignores it.</summary>
    internal static byte[] EncodeOffset(int offset)
    {
        using var writer = new SqlByteWriter();
        writer.WriteNumber(offset);
        return writer.Written.ToArray();
    }

    /// <summary>
    /// Cuts the result of <see cref="EncodePrepared"/> to the piece that this call requests, which then follows the
    /// size of the command. A response that fits in one piece stays as it is.
    /// </summary>
    /// <exception cref="SqlFormatException">The offset is outside the command.</exception>
    internal ReadOnlyMemory<byte> CutPrepared(ReadOnlyMemory<byte> prepared)
    {
        if (Body.IsEmpty || prepared.Length <= PieceBytes || prepared.Span[0] == Refused)
        {
            return prepared;
        }

        ReadOnlySpan<byte> command = prepared.Span[1..];
        int offset = (int)new SqlByteReader(Body).ReadNumber("an offset in a commit", 0, command.Length - 1);
        ReadOnlySpan<byte> piece = command.Slice(offset, Math.Min(PieceBytes, command.Length - offset));
        return (byte[])[(byte)(prepared.Span[0] | Cut), .. EncodeOffset(command.Length), .. piece];
    }

    /// <summary>Whether a response is a result of <see cref="CutPrepared"/> with only a piece.</summary>
    internal static bool IsCut(ReadOnlyMemory<byte> answer) =>
        answer.Span is [var status, ..] && status % (1 << LockOutcomeShift) == Cut;

    /// <summary>Reads the outcome from the result of <see cref="EncodePrepared"/>.</summary>
    internal static LockOutcome LockOutcomeOf(ReadOnlyMemory<byte> answer) =>
        answer.Span is [var status, ..] ? (LockOutcome)(status >> LockOutcomeShift) : default;

    /// <summary>Whether a response reports that the transaction has written nothing so far.</summary>
    internal static bool HasOnlyRead(ReadOnlyMemory<byte> answer) => answer.Span is [OnlyRead, ..];

    /// <summary>
    /// Encodes an error response. Also used as the body of <see cref="RemoteCallKind.End"/> after a rejected commit.
    /// </summary>
    internal static byte[] EncodeRefusal(SqlFailure failure, bool isOpen)
    {
        using var writer = new SqlByteWriter();
        writer.Write(Refused);
        writer.Write(isOpen ? (byte)1 : (byte)0);
        writer.WriteNumber(failure.Code);
        writer.WriteText(failure.Message);
        return writer.Written.ToArray();
    }

    /// <summary>Decodes a successful response or an error response.</summary>
    /// <param name="answer">The encoded response.</param>
    /// <param name="failure">The error, or null on success.</param>
    /// <param name="isOpen">Whether the transaction is still open.</param>
    /// <returns>The payload of a successful response.</returns>
    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal static ReadOnlyMemory<byte> ReadAnswer(
        ReadOnlyMemory<byte> answer,
        out SqlFailure? failure,
        out bool isOpen
    )
    {
        (failure, isOpen) = (null, true);
        var reader = new SqlByteReader(answer);
        if (reader.ReadByte("the status of a response") != Refused)
        {
            return reader.Rest;
        }

        isOpen = reader.ReadByte("the state of a transaction") == 1;
        int code = (int)reader.ReadNumber("an error code", 0, int.MaxValue);
        failure = new SqlFailure(SqlFailure.OfRequest, code, reader.ReadText("the length of an error message"));
        return default;
    }
}
