using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>A driver's request (docs/reference/driver-protocol.md, <i>Requests</i>).</summary>
internal sealed record RequestFrame(DriverOperation Operation)
{
    internal const int HeaderBytes = 72;

    /// <summary>The highest number of a key, which a JavaScript client can still represent.</summary>
    internal const ulong NumberMax = 1UL << 53;

    internal RequestOptions Options { get; init; }

    internal ImplicitBegin Begin { get; init; }

    /// <summary>The session of the request's key, or zero if the request may not commit.</summary>
    internal ulong Session { get; init; }

    /// <summary>The number of the request's key.</summary>
    internal ulong Number { get; init; }

    internal TransactionToken Transaction { get; init; }

    /// <summary>The longest wait for the write lock, or zero for the default.</summary>
    internal TimeSpan LockTimeout { get; init; }

    /// <summary>The time limit of a query, or zero for the maximum.</summary>
    internal TimeSpan QueryTimeout { get; init; }

    /// <summary>The connection's encoded state, or nothing for a new connection.</summary>
    internal ReadOnlyMemory<byte> State { get; init; }

    internal ReadOnlyMemory<byte> Sql { get; init; }

    /// <summary>The functions that the application has defined, if any.</summary>
    internal ClientFunctions? Functions { get; init; }

    internal int RowCount { get; init; }

    internal int ValuesPerRow { get; init; }

    /// <summary>The encoded values, row by row.</summary>
    internal ReadOnlyMemory<byte> Values { get; init; }

    internal bool Has(RequestOptions option) => (Options & option) != 0;

    /// <summary>Returns whether a header has a key under which an earlier attempt may have committed.</summary>
    internal static bool MayHaveCommitted(ReadOnlySpan<byte> header) =>
        ((RequestOptions)header[5] & RequestOptions.Resent) != 0 && ReadId(header, 8) != 0;

    /// <summary>Decodes a whole frame, except for its values. The result references the input.</summary>
    /// <exception cref="SqlFormatException">The frame is malformed.</exception>
    internal static RequestFrame Decode(ReadOnlyMemory<byte> frame)
    {
        ReadOnlySpan<byte> header = frame.Span;
        if (header.Length < HeaderBytes || ReadSize(header, 0) != header.Length)
        {
            throw new SqlFormatException(
                $"Expected a frame of at least {HeaderBytes} bytes that begins with its size, found {header.Length} "
                    + "bytes that don't."
            );
        }

        (var operation, var options) = ((DriverOperation)header[4], (RequestOptions)header[5]);
        if (
            operation is < DriverOperation.Execute or > DriverOperation.Outcome
            || options > RequestOptions.All
            || header[6] > (byte)ImplicitBegin.Immediate
            || header[7] != 0
        )
        {
            throw new SqlFormatException(
                $"Expected a known operation, flags and transaction mode, found {Convert.ToHexString(header[4..8])}."
            );
        }

        (ulong session, ulong number) = (ReadId(header, 8), ReadId(header, 16));
        if (session == 0 ? operation == DriverOperation.Outcome : number is 0 or > NumberMax)
        {
            throw new SqlFormatException("Expected a key with a session, and a number from 1 to 2^53.");
        }

        long stateEnd = HeaderBytes + ReadSize(header, 56);
        long sqlEnd = stateEnd + ReadSize(header, 60);
        (long rows, long values) = (ReadSize(header, 64), ReadSize(header, 68));
        bool hasRightRows = operation switch
        {
            DriverOperation.Execute => rows == 1,
            DriverOperation.ExecuteMany => rows <= int.MaxValue,
            _ => rows == 0,
        };
        if (!hasRightRows || values > int.MaxValue || rows * values > frame.Length - sqlEnd)
        {
            throw new SqlFormatException(
                $"Expected sizes that match the operation and the frame's {frame.Length} bytes, found a state and a "
                    + $"text that end at byte {sqlEnd}, and {rows} rows of {values} values."
            );
        }

        var rest = new SqlByteReader(frame[(int)sqlEnd..]);
        return new RequestFrame(operation)
        {
            Options = options & ~RequestOptions.Functions,
            Begin = (ImplicitBegin)header[6],
            Session = session,
            Number = number,
            Transaction = new TransactionToken(new NodeId(ReadId(header, 24)), ReadId(header, 32), ReadId(header, 40)),
            LockTimeout = TimeSpan.FromMilliseconds(ReadSize(header, 48)),
            QueryTimeout = TimeSpan.FromMilliseconds(ReadSize(header, 52)),
            State = frame[HeaderBytes..(int)stateEnd],
            Sql = frame[(int)stateEnd..(int)sqlEnd],
            Functions = (options & RequestOptions.Functions) != 0 ? ClientFunctions.Read(ref rest) : null,
            RowCount = (int)rows,
            ValuesPerRow = (int)values,
            Values = rest.Rest,
        };
    }

    /// <summary>Returns this request with rows of equal length, whose values bind by position.</summary>
    internal RequestFrame WithRows(params IReadOnlyList<IReadOnlyList<SqlValue>> rows)
    {
        IEnumerable<SqlValue> values = rows.SelectMany(static row => row);
        using var writer = new SqlByteWriter(values.Sum(SqlByteWriter.SizeOfValue));
        foreach (SqlValue value in values)
        {
            writer.WriteValue(value);
        }

        return this with
        {
            RowCount = rows.Count,
            ValuesPerRow = rows is [var first, ..] ? first.Count : 0,
            Values = writer.TakeArray(),
        };
    }

    internal byte[] Encode()
    {
        using var names = new SqlByteWriter(Functions?.Size ?? 0);
        Functions?.Write(names);
        RequestOptions options = Options | (Functions is null ? RequestOptions.None : RequestOptions.Functions);
        byte[] frame = [.. new byte[HeaderBytes], .. State.Span, .. Sql.Span, .. names.TakeArray(), .. Values.Span];
        Span<byte> header = frame;
        BinaryPrimitives.WriteInt32LittleEndian(header, frame.Length);
        (header[4], header[5], header[6]) = ((byte)Operation, (byte)options, (byte)Begin);
        BinaryPrimitives.WriteUInt64LittleEndian(header[8..], Session);
        BinaryPrimitives.WriteUInt64LittleEndian(header[16..], Number);
        BinaryPrimitives.WriteUInt64LittleEndian(header[24..], Transaction.Node.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(header[32..], Transaction.Id);
        BinaryPrimitives.WriteUInt64LittleEndian(header[40..], Transaction.Step);
        BinaryPrimitives.WriteUInt32LittleEndian(header[48..], (uint)LockTimeout.TotalMilliseconds);
        BinaryPrimitives.WriteUInt32LittleEndian(header[52..], (uint)QueryTimeout.TotalMilliseconds);
        BinaryPrimitives.WriteInt32LittleEndian(header[56..], State.Length);
        BinaryPrimitives.WriteInt32LittleEndian(header[60..], Sql.Length);
        BinaryPrimitives.WriteInt32LittleEndian(header[64..], RowCount);
        BinaryPrimitives.WriteInt32LittleEndian(header[68..], ValuesPerRow);
        return frame;
    }

    private static long ReadSize(ReadOnlySpan<byte> header, int at) =>
        BinaryPrimitives.ReadUInt32LittleEndian(header[at..]);

    private static ulong ReadId(ReadOnlySpan<byte> header, int at) =>
        BinaryPrimitives.ReadUInt64LittleEndian(header[at..]);
}
