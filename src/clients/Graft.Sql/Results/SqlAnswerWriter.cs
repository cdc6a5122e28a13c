using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Graft.Sqlite;

/// <summary>
/// Encodes results directly from SQLite's memory while the statements run
/// (docs/internals/sql-format.md, <i>Responses</i>). Call <see cref="Begin"/> to reuse it for the next request.
/// </summary>
/// <remarks>
/// Once the size limit is exceeded, further data is dropped and <see cref="IsOverLimit"/> is set. Rolling back to an
/// earlier mark clears the flag. The header is always counted at maximum size, so whether a response fits depends only
/// on the results.
/// </remarks>
internal sealed class SqlAnswerWriter : IDisposable
{
    // The chunk size for streaming. Large enough to need few system calls, and small enough to use little memory per
    // reader.
    private const int ChunkBytes = 128 * 1024;

    // The header holds version, status, steps and result count. It precedes the results but is written last.
    private const int HeadBytesMax = 2 + (2 * SqlByteWriter.NumberBytesMax);

    private readonly SqlByteWriter _writer = new();

    // The running hash of the chunks already emitted.
    private IncrementalHash? _chunkHash;
    private bool _hasChunks;
    private UInt128? _digest;
    private int _bytesMax;
    private int _results;
    private int _columns;
    private int _valuesAt;
    private long _values;

    /// <summary>Whether the size limit was exceeded.</summary>
    internal bool IsOverLimit { get; private set; }

    /// <summary>Whether enough has been written to emit a chunk.</summary>
    internal bool IsChunkReady => _writer.Length >= ChunkBytes;

    /// <summary>The number of bytes written, excluding earlier chunks.</summary>
    internal int Length => _writer.Length;

    /// <inheritdoc/>
    public void Dispose()
    {
        _writer.Dispose();
        _chunkHash?.Dispose();
    }

    /// <summary>Resets the writer and begins a new response.</summary>
    /// <param name="bytesMax">The size limit. Must be at least <see cref="SqlFormat.AnswerBytesMin"/>.</param>
    internal void Begin(int bytesMax)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bytesMax, SqlFormat.AnswerBytesMin);
        _bytesMax = bytesMax;
        if (_hasChunks)
        {
            (_hasChunks, _digest) = (false, null);
            _chunkHash!.GetHashAndReset();
        }

        Clear();
    }

    /// <summary>
    /// Ends a chunk between two rows and begins the next. The caller must then write the columns again.
    /// </summary>
    /// <param name="isWanted">
    /// Whether to return the chunk. If false, it only contributes to <see cref="Digest"/>.
    /// </param>
    /// <returns>The chunk, as a self-contained response, or null if <paramref name="isWanted"/> is false.</returns>
    internal byte[]? EndChunk(bool isWanted)
    {
        _chunkHash ??= IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        _chunkHash.AppendData(_writer.Written[HeadBytesMax..]);
        (_hasChunks, _digest) = (true, null);
        byte[]? chunk = isWanted ? End(0) : null;
        Clear();
        return chunk;
    }

    private void Clear()
    {
        RollBack(new SqlAnswerMark(HeadBytesMax, 0, IsOverLimit: false));
        _writer.Length = 0;
        _writer.Take(HeadBytesMax);
    }

    /// <summary>Returns the current position, which must be between two results.</summary>
    internal SqlAnswerMark Mark() => new(_writer.Length, _results, IsOverLimit);

    /// <summary>Discards the results after a mark, including a partly written one.</summary>
    internal void RollBack(SqlAnswerMark mark)
    {
        _writer.Length = mark.Length;
        _results = mark.Results;
        IsOverLimit = mark.IsOverLimit;
    }

    /// <summary>Writes the result of a statement without columns.</summary>
    internal void WriteChange(int item, long rowsAffected, long lastRowId)
    {
        if (Fits((2 * SqlByteWriter.NumberBytesMax) + 1 + sizeof(long)))
        {
            BeginResult(item, SqlResultKind.Change);
            _writer.WriteNumber(rowsAffected);
            _writer.WriteInt64(lastRowId);
        }
    }

    /// <summary>Writes a statement's error.</summary>
    /// <param name="item">The index of the statement's SQL text in the request.</param>
    /// <param name="code">The extended result code.</param>
    /// <param name="message">The error message, in UTF-8.</param>
    internal void WriteFailure(int item, int code, ReadOnlySpan<byte> message)
    {
        if (Fits(((3 * SqlByteWriter.NumberBytesMax) + 1L) + message.Length))
        {
            BeginResult(item, SqlResultKind.Failure);
            _writer.WriteNumber(code);
            _writer.WriteBlob(message);
        }
    }

    /// <summary>Writes the error for a statement whose row count differed from the expected one.</summary>
    /// <param name="item">The index of the statement's SQL text in the request.</param>
    /// <param name="code">The extended result code.</param>
    /// <param name="message">The error message, in UTF-8.</param>
    /// <param name="mismatch">The expected and actual row counts.</param>
    internal void WriteMismatch(int item, int code, ReadOnlySpan<byte> message, SqlRowCountMismatch mismatch)
    {
        if (Fits(((5 * SqlByteWriter.NumberBytesMax) + 1L) + message.Length))
        {
            BeginResult(item, SqlResultKind.Mismatch);
            _writer.WriteNumber(code);
            _writer.WriteBlob(message);
            _writer.WriteNumber(mismatch.Expected);
            _writer.WriteNumber(mismatch.Actual);
        }
    }

    /// <summary>
    /// Writes <see cref="SqlAnswer.RolledBackFrom"/> after the last result. Clients before 0.7.0 reject new kinds of
    /// results, so the record has the form of a mismatch, which they read as a second error.
    /// </summary>
    /// <param name="item">The index of the last SQL text that ran.</param>
    /// <param name="first">The index of the first result that was rolled back.</param>
    /// <param name="message">The error message for those clients, in UTF-8.</param>
    internal void WriteRollback(int item, int first, ReadOnlySpan<byte> message) =>
        WriteMismatch(item, ResultCode.AbortRollback, message, new SqlRowCountMismatch(first, 0));

    /// <summary>
    /// Begins the result of a statement with columns. Call <see cref="WriteColumn"/> for each column, then write the
    /// values row by row, then call <see cref="EndRows"/>.
    /// </summary>
    /// <param name="item">The index of the statement's SQL text in the request.</param>
    /// <param name="columns">The number of columns. Must be positive.</param>
    internal void BeginRows(int item, int columns)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(columns);
        (_columns, _values) = (columns, 0);
        if (Fits((2 * SqlByteWriter.NumberBytesMax) + 1))
        {
            BeginResult(item, SqlResultKind.Rows);
            _writer.WriteNumber(columns);
        }

        _valuesAt = _writer.Length;
    }

    /// <summary>Writes the next column's metadata. All strings are UTF-8.</summary>
    /// <param name="name">The column's name.</param>
    /// <param name="declaredType">The column's declared type, or empty for an expression.</param>
    /// <param name="table">The column's table, or empty for an expression.</param>
    internal void WriteColumn(ReadOnlySpan<byte> name, ReadOnlySpan<byte> declaredType, ReadOnlySpan<byte> table)
    {
        if (Fits((3L * SqlByteWriter.NumberBytesMax) + name.Length + declaredType.Length + table.Length))
        {
            _writer.WriteBlob(name);
            _writer.WriteBlob(declaredType);
            _writer.WriteBlob(table);
        }

        _valuesAt = _writer.Length;
    }

    internal void WriteNull()
    {
        _values++;
        if (Fits(1))
        {
            _writer.Write((byte)SqlValueKind.Null);
        }
    }

    internal void WriteInteger(long value) => WriteEight(SqlValueKind.Integer, value);

    internal void WriteReal(double value) => WriteEight(SqlValueKind.Real, BitConverter.DoubleToInt64Bits(value));

    internal void WriteText(ReadOnlySpan<byte> value) => WriteBytes(SqlValueKind.Text, value);

    internal void WriteBlob(ReadOnlySpan<byte> value) => WriteBytes(SqlValueKind.Blob, value);

    /// <summary>Ends the result of a statement that has run to completion.</summary>
    /// <param name="rowsAffected">The number of rows that the statement changed.</param>
    /// <param name="lastRowId">The rowid of the last row inserted so far.</param>
    /// <returns>The number of rows that the statement returned.</returns>
    internal long EndRows(long rowsAffected, long lastRowId)
    {
        (long rows, long rest) = Math.DivRem(_values, _columns);
        Consensus.Invariant.Check(rest == 0);

        // The row count is known only now but precedes the rows, so insert it.
        int affectedSize = SqlByteWriter.SizeOf(rowsAffected);
        int size = affectedSize + sizeof(long) + SqlByteWriter.SizeOf(rows);
        if (Fits(size))
        {
            Span<byte> head = _writer.Insert(_valuesAt, size);
            SqlByteWriter.Put(head[..affectedSize], rowsAffected);
            BinaryPrimitives.WriteInt64LittleEndian(head[affectedSize..], lastRowId);
            SqlByteWriter.Put(head[(affectedSize + sizeof(long))..], rows);
        }

        return rows;
    }

    /// <summary>
    /// Appends a connection's state, if any, which doesn't count toward the size limit. Call last, after
    /// <see cref="Digest"/>.
    /// </summary>
    internal void WriteConnection(ConnectionState? state)
    {
        if (state is not null)
        {
            _writer.Write(SqlAnswerCodec.ConnectionTag);
            state.Write(_writer);
        }
    }

    /// <summary>
    /// Returns the first half of the SHA-256 of all results, including earlier chunks. The step count is excluded,
    /// because it also depends on rows that the statement doesn't return.
    /// </summary>
    internal UInt128 Digest()
    {
        if (_digest is { } known)
        {
            return known;
        }

        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        if (_hasChunks)
        {
            _chunkHash!.AppendData(_writer.Written[HeadBytesMax..]);
            _chunkHash.GetCurrentHash(hash);
            _digest = BinaryPrimitives.ReadUInt128LittleEndian(hash);
        }
        else
        {
            SHA256.HashData(_writer.Written[HeadBytesMax..], hash);
        }

        return BinaryPrimitives.ReadUInt128LittleEndian(hash);
    }

    /// <summary>
    /// Releases the buffer that a large response used. Call <see cref="Begin"/> to start the next one.
    /// </summary>
    internal void ReleaseBuffer(int keptBytesMax = SqlByteWriter.PooledBytesMax)
    {
        if (_writer.Capacity > keptBytesMax)
        {
            _writer.Reset();
        }
    }

    /// <summary>Returns the response in a new array.</summary>
    /// <param name="steps">The number of steps that the statements used.</param>
    internal byte[] End(long steps)
    {
        Consensus.Invariant.Check(!IsOverLimit);
        int size = 2 + SqlByteWriter.SizeOf(steps) + SqlByteWriter.SizeOf(_results);
        byte[] response = HeapLimit.Allocate(size + _writer.Length - HeadBytesMax);
        response[0] = SqlFormat.Version;
        response[1] = SqlAnswerCodec.Done;
        int stepsSize = SqlByteWriter.SizeOf(steps);
        SqlByteWriter.Put(response.AsSpan(2, stepsSize), steps);
        SqlByteWriter.Put(response.AsSpan(2 + stepsSize, size - 2 - stepsSize), _results);
        _writer.Written[HeadBytesMax..].CopyTo(response.AsSpan(size));
        return response;
    }

    /// <summary>
    /// Returns the response. A large buffer is handed to the caller without copying, and the writer then starts with a
    /// new buffer.
    /// </summary>
    /// <param name="steps">The number of steps that the statements used.</param>
    internal ReadOnlyMemory<byte> Release(long steps)
    {
        if (_writer.Length <= SqlByteWriter.PooledBytesMax)
        {
            return End(steps);
        }

        Consensus.Invariant.Check(!IsOverLimit);
        int stepsSize = SqlByteWriter.SizeOf(steps);
        int size = 2 + stepsSize + SqlByteWriter.SizeOf(_results);
        _writer.WriteHead(HeadBytesMax - size, [SqlFormat.Version, SqlAnswerCodec.Done], steps, _results);
        return _writer.Detach(HeadBytesMax - size);
    }

    /// <summary>
    /// Returns the response for a request that was rejected as a whole. The response has no results, and the message is
    /// truncated to fit the size limit.
    /// </summary>
    /// <param name="steps">The number of steps used.</param>
    /// <param name="code">The extended result code.</param>
    /// <param name="message">The reason, in UTF-8.</param>
    internal byte[] Refuse(long steps, int code, ReadOnlySpan<byte> message)
    {
        int messageBytesMax = _bytesMax - 2 - (4 * SqlByteWriter.NumberBytesMax);
        _writer.Length = 0;
        IsOverLimit = false;
        _writer.Write(SqlFormat.Version);
        _writer.Write(SqlAnswerCodec.Refused);
        _writer.WriteNumber(code);
        _writer.WriteBlob(message.Length <= messageBytesMax ? message : message[..Boundary(message, messageBytesMax)]);
        _writer.WriteNumber(steps);
        _writer.WriteNumber(0);
        return _writer.Written.ToArray();
    }

    /// <summary>
    /// Returns the response for a query that exceeded a limit. The response includes the results so far, which also
    /// contain the error.
    /// </summary>
    /// <param name="steps">The number of steps used.</param>
    /// <param name="code">The extended result code.</param>
    /// <param name="message">A description of the limit, in UTF-8.</param>
    internal byte[] EndRefused(long steps, int code, ReadOnlySpan<byte> message)
    {
        if (IsOverLimit || _writer.Length + message.Length > _bytesMax)
        {
            return Refuse(steps, code, message);
        }

        using var head = new SqlByteWriter();
        head.Write(SqlFormat.Version);
        head.Write(SqlAnswerCodec.Refused);
        head.WriteNumber(code);
        head.WriteBlob(message);
        head.WriteNumber(steps);
        head.WriteNumber(_results);
        using HeapLimit.Reservation reservation = HeapLimit.ForStatement(_writer.Length);
        return [.. head.Written, .. _writer.Written[HeadBytesMax..]];
    }

    /// <summary>Returns the start of the UTF-8 character at a position, so that truncation never splits one.</summary>
    internal static int Boundary(ReadOnlySpan<byte> text, int at)
    {
        int start = at;
        while (start > 0 && at - start < 4 && (text[start] & 0xC0) == 0x80)
        {
            start--;
        }

        return start;
    }

    /// <summary>Returns the start of a statement, to identify the statement in an error.</summary>
    internal static string Excerpt(ReadOnlySpan<byte> statement)
    {
        const int BytesMax = 200;
        ReadOnlySpan<byte> text = statement.Trim(" \t\r\n;"u8);
        int length = text.Length <= BytesMax ? text.Length : Boundary(text, BytesMax);
        return System.Text.Encoding.UTF8.GetString(text[..length]) + (length < text.Length ? "…" : "");
    }

    private void BeginResult(int item, SqlResultKind kind)
    {
        _results++;
        _writer.WriteNumber(item);
        _writer.Write((byte)kind);
    }

    private void WriteEight(SqlValueKind kind, long value)
    {
        _values++;
        if (Fits(1 + sizeof(long)))
        {
            _writer.Write((byte)kind);
            _writer.WriteInt64(value);
        }
    }

    private void WriteBytes(SqlValueKind kind, ReadOnlySpan<byte> value)
    {
        _values++;
        if (Fits(1L + SqlByteWriter.SizeOf(value.Length) + value.Length))
        {
            _writer.Write((byte)kind);
            _writer.WriteBlob(value);
        }
    }

    private bool Fits(long count)
    {
        IsOverLimit |= _writer.Length + count > _bytesMax;
        return !IsOverLimit;
    }
}
