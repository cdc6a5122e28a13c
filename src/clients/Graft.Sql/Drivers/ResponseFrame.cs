using System.Buffers.Binary;
using System.Text;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>A frame of the response to a driver (docs/reference/driver-protocol.md, <i>Responses</i>).</summary>
internal sealed class ResponseFrame(ResponseKind kind)
{
    internal const int HeaderBytes = 60;

    private const int ErrorHeaderBytes = sizeof(int) + sizeof(ulong);

    // Longer rows are sent from the engine's buffer, which costs a second write but no copy.
    private const int CopiedBytesMax = 16 << 10;

    internal ResponseKind Kind => kind;

    internal ResponseStatus Status { get; set; }

    internal long Changes { get; set; }

    internal long LastRowId { get; set; }

    internal TransactionToken Transaction { get; set; }

    /// <summary>The connection's new state, or nothing if the driver must keep the previous one.</summary>
    internal ReadOnlyMemory<byte> State { get; set; }

    /// <summary>The leader's address in UTF-8, if another node is the leader. At most 255 bytes.</summary>
    internal ReadOnlyMemory<byte> Leader { get; set; }

    internal SqlRows? Rows { get; init; }

    /// <summary>The error, whose item is the index of the failed row.</summary>
    internal SqlFailure? Failure { get; private init; }

    internal DriverAction Action { get; private init; }

    /// <summary>In an error, the session for the driver's next key. Null until the handler sets it.</summary>
    internal ulong? Session { get; set; }

    /// <summary>Creates the last frame of a successful statement.</summary>
    internal static ResponseFrame Done(SqlResult? result = null) =>
        new(ResponseKind.Done)
        {
            Rows = result as SqlRows,
            Changes = (result as SqlRows)?.RowsAffected ?? (result as SqlChange)?.RowsAffected ?? 0,
        };

    internal static ResponseFrame Error(DriverAction action, SqlFailure failure) =>
        new(ResponseKind.Error) { Action = action, Failure = failure };

    internal static ResponseFrame Error(DriverAction action, int code, string message) =>
        Error(action, new SqlFailure(SqlFailure.OfRequest, code, message));

    /// <summary>Decodes a whole frame from a node. The result references the input.</summary>
    internal static ResponseFrame Decode(ReadOnlyMemory<byte> frame)
    {
        ReadOnlySpan<byte> header = frame.Span;
        var kind = (ResponseKind)header[4];
        int count = BinaryPrimitives.ReadInt32LittleEndian(header[48..]);
        int stateEnd = HeaderBytes + BinaryPrimitives.ReadInt32LittleEndian(header[52..]);
        int leaderEnd = stateEnd + header[7];
        bool hasColumns = BinaryPrimitives.ReadInt32LittleEndian(header[56..]) > 0;
        ReadOnlySpan<byte> body = header[leaderEnd..];
        return new ResponseFrame(kind)
        {
            Status = (ResponseStatus)header[5],
            Action = (DriverAction)header[6],
            Changes = BinaryPrimitives.ReadInt64LittleEndian(header[8..]),
            LastRowId = BinaryPrimitives.ReadInt64LittleEndian(header[16..]),
            Transaction = new TransactionToken(
                new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(header[24..])),
                BinaryPrimitives.ReadUInt64LittleEndian(header[32..]),
                BinaryPrimitives.ReadUInt64LittleEndian(header[40..])
            ),
            State = frame[HeaderBytes..stateEnd],
            Leader = frame[stateEnd..leaderEnd],
            Rows = hasColumns ? DecodeRows(frame[leaderEnd..], count) : null,
            Session = kind == ResponseKind.Error ? BinaryPrimitives.ReadUInt64LittleEndian(body[sizeof(int)..]) : null,
            Failure =
                kind == ResponseKind.Error
                    ? new SqlFailure(
                        count,
                        BinaryPrimitives.ReadInt32LittleEndian(body),
                        Encoding.UTF8.GetString(body[ErrorHeaderBytes..])
                    )
                    : null,
        };
    }

    /// <summary>Encodes the frame.</summary>
    /// <param name="rest">The end of a large frame, which must be sent after the returned bytes.</param>
    internal byte[] Encode(out ReadOnlyMemory<byte> rest)
    {
        (ReadOnlyMemory<byte> columns, ReadOnlyMemory<byte> body) =
            Failure is not null ? (default, EncodeError(Failure))
            : Rows is null ? default
            : Rows.Encoded.Columns.IsEmpty ? EncodeRows(Rows)
            : Rows.Encoded;
        ResponseStatus status = Status;
        if (
            Rows is { MayBeGrouped: true }
            && GroupedValues.Encode(body, Rows.Count * Rows.Columns.Count) is { } grouped
        )
        {
            (body, status) = (grouped, status | ResponseStatus.Grouped);
        }

        rest = body.Length > CopiedBytesMax ? body : default;
        ReadOnlySpan<byte> copied = rest.IsEmpty ? body.Span : default;
        Span<byte> header = stackalloc byte[HeaderBytes];
        BinaryPrimitives.WriteInt32LittleEndian(
            header,
            HeaderBytes + State.Length + Leader.Length + columns.Length + body.Length
        );
        (header[4], header[5], header[6], header[7]) = ((byte)kind, (byte)status, (byte)Action, (byte)Leader.Length);
        BinaryPrimitives.WriteInt64LittleEndian(header[8..], Changes);
        BinaryPrimitives.WriteInt64LittleEndian(header[16..], LastRowId);
        BinaryPrimitives.WriteUInt64LittleEndian(header[24..], Transaction.Node.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(header[32..], Transaction.Id);
        BinaryPrimitives.WriteUInt64LittleEndian(header[40..], Transaction.Step);
        BinaryPrimitives.WriteInt32LittleEndian(header[48..], Failure?.Item ?? Rows?.Count ?? 0);
        BinaryPrimitives.WriteInt32LittleEndian(header[52..], State.Length);
        BinaryPrimitives.WriteInt32LittleEndian(header[56..], columns.Length);
        return [.. header, .. State.Span, .. Leader.Span, .. columns.Span, .. copied];
    }

    private static SqlRows DecodeRows(ReadOnlyMemory<byte> bytes, int count)
    {
        var reader = new SqlByteReader(bytes);
        SqlColumn[] columns = SqlAnswerCodec.ReadColumns(ref reader);
        return new SqlRows(0, columns, new EncodedRows(ref reader, columns.Length, count), 0, 0);
    }

    // For the rows that a node creates without the engine.
    private static (ReadOnlyMemory<byte> Columns, ReadOnlyMemory<byte> Values) EncodeRows(SqlRows rows)
    {
        using var writer = new SqlByteWriter();
        writer.WriteNumber(rows.Columns.Count);
        foreach (SqlColumn column in rows.Columns)
        {
            writer.WriteText(column.Name);
            writer.WriteText(column.DeclaredType);
            writer.WriteText(column.Table);
        }

        int columnsEnd = writer.Length;
        for (int row = 0; row < rows.Count; row++)
        {
            foreach (SqlValue value in rows[row])
            {
                writer.WriteValue(value);
            }
        }

        ReadOnlyMemory<byte> bytes = writer.Written.ToArray();
        return (bytes[..columnsEnd], bytes[columnsEnd..]);
    }

    private ReadOnlyMemory<byte> EncodeError(SqlFailure failure)
    {
        byte[] body = new byte[ErrorHeaderBytes + Encoding.UTF8.GetByteCount(failure.Message)];
        int code = failure.Code == ResultCode.TemporaryTooLarge ? ResultCode.TooBig : failure.Code;
        BinaryPrimitives.WriteInt32LittleEndian(body, code);
        BinaryPrimitives.WriteUInt64LittleEndian(body.AsSpan(sizeof(int)), Session ?? 0);
        Encoding.UTF8.GetBytes(failure.Message, body.AsSpan(ErrorHeaderBytes));
        return body;
    }
}
