using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Decodes results (docs/internals/sql-format.md, <i>Responses</i>). <see cref="SqlAnswerWriter"/> encodes them.
/// </summary>
internal static class SqlAnswerCodec
{
    internal const byte Done = 0;
    internal const byte Refused = 1;
    internal const byte OfAccount = 2;

    /// <summary>Precedes the <see cref="ConnectionState"/> after the last result.</summary>
    internal const byte ConnectionTag = 0xC5;

    private const int BriefBytesMax = 400;
    private const int ResultsPerCheck = 64;

    private static readonly byte[] Empty = [SqlFormat.Version, Done, 0, 0];

    /// <summary>
    /// Prefixes a result with the owning user, because a retry with the same sequence number may come from a different
    /// user.
    /// </summary>
    internal static byte[] WithOwner(string user, ReadOnlySpan<byte> response)
    {
        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write(OfAccount);
        writer.WriteText(user);
        return [.. writer.Written, .. response];
    }

    /// <summary>Returns the result without its owner prefix. The owner is null for a caller with full access.</summary>
    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal static ReadOnlyMemory<byte> ReadOwner(ReadOnlyMemory<byte> response, out string? user)
    {
        user = null;
        if (response.Span is not [SqlFormat.Version, OfAccount, ..])
        {
            return response;
        }

        var reader = new SqlByteReader(response[2..]);
        user = reader.ReadText("the length of a name");
        return response[^reader.Remaining..];
    }

    /// <summary>Whether the whole request was rejected.</summary>
    internal static bool IsRefused(ReadOnlySpan<byte> response) => response is [SqlFormat.Version, Refused, ..];

    /// <summary>Whether the bytes are the result of an accepted request. No command begins like that.</summary>
    internal static bool IsDone(ReadOnlySpan<byte> bytes) => bytes is [SqlFormat.Version, Done, ..];

    /// <summary>Decodes a result. Its values are slices of the input.</summary>
    /// <exception cref="SqlFormatException">The data is malformed or of an unknown version.</exception>
    internal static SqlAnswer Decode(ReadOnlyMemory<byte> response)
    {
        var reader = new SqlByteReader(ReadOwner(response, out _));
        byte status = reader.ReadVersionAndKind("a response");
        if (status > Refused)
        {
            throw new SqlFormatException(
                $"Expected a response of a kind up to {Refused}, found kind {status}.",
                isUnknown: true
            );
        }

        SqlFailure? refusal = status == Refused ? ReadFailure(ref reader, SqlFailure.OfRequest) : null;
        long steps = reader.ReadNumber("a count of steps", 0, long.MaxValue);
        var results = new SqlResult[reader.ReadCount("a count of results", 4)];
        for (int i = 0; i < results.Length; i++)
        {
            // Many small results take far more memory as objects. Only the result of a read can be this large.
            if (i % ResultsPerCheck == ResultsPerCheck - 1 && response.Length > 2 * SqlFormat.CommandAnswerBytesMax)
            {
                HeapLimit.OfProcess?.Reserve(HeapLimit.SmallBytesMax).Dispose();
            }

            results[i] = ReadResult(ref reader);
        }

        if (reader.Rest.Span is [ConnectionTag, ..])
        {
            return new SqlAnswer(results, steps, refusal) { Connection = ConnectionState.Decode(reader.Rest[1..]) };
        }

        reader.ExpectEnd();

        // See SqlAnswerWriter.WriteRollback.
        return results is [.., SqlFailure { Code: ResultCode.AbortRollback, RowCountMismatch: { } rollback }]
            ? new SqlAnswer(results[..^1], steps, refusal)
            {
                RolledBackFrom = (int)Math.Min(rollback.Expected, results.Length - 1),
            }
            : new SqlAnswer(results, steps, refusal);
    }

    /// <summary>Encodes the result of a command that succeeded and has no output.</summary>
    internal static byte[] EncodeDone()
    {
        using var writer = new SqlAnswerWriter();
        writer.Begin(SqlFormat.AnswerBytesMin);
        writer.WriteChange(0, 0, 0);
        return writer.End(0);
    }

    /// <summary>Encodes the result of a request that was rejected as a whole.</summary>
    internal static byte[] EncodeFailure(SqlFailure failure)
    {
        using var writer = new SqlAnswerWriter();
        writer.Begin(SqlFormat.CommandAnswerBytesMax);
        return writer.Refuse(0, failure.Code, Encoding.UTF8.GetBytes(failure.Message));
    }

    /// <summary>Returns a short result that contains only the first error, if there is one.</summary>
    internal static ReadOnlyMemory<byte> Abbreviate(ReadOnlyMemory<byte> response)
    {
        if (FindFailure(response) is not { } failure)
        {
            return Empty;
        }

        ReadOnlySpan<byte> message = Encoding.UTF8.GetBytes(failure.Message);
        message =
            message.Length <= BriefBytesMax ? message : message[..SqlAnswerWriter.Boundary(message, BriefBytesMax)];
        using var writer = new SqlAnswerWriter();
        writer.Begin(SqlFormat.CommandAnswerBytesMax);
        if (failure.Item == SqlFailure.OfRequest)
        {
            return writer.Refuse(0, failure.Code, message);
        }

        writer.WriteFailure(failure.Item, failure.Code, message);
        return writer.End(0);
    }

    /// <summary>
    /// Returns the first error. Allocates nothing for statements that succeeded and returned no rows.
    /// </summary>
    /// <exception cref="SqlFormatException">The data is malformed or of an unknown version.</exception>
    internal static SqlFailure? FindFailure(ReadOnlyMemory<byte> response)
    {
        var reader = new SqlByteReader(ReadOwner(response, out _));
        if (reader.ReadVersionAndKind("a response") != Done)
        {
            return Decode(response).Refusal;
        }

        reader.ReadNumber("a count of steps", 0, long.MaxValue);
        for (int left = reader.ReadCount("a count of results", 4); left > 0; left--)
        {
            SqlByteReader ahead = reader;
            ahead.ReadNumber("the position of an item", 0, int.MaxValue);
            if (ahead.ReadByte("the kind of a result") == (byte)SqlResultKind.Change)
            {
                ahead.ReadNumber("a count of rows", 0, long.MaxValue);
                ahead.ReadInt64("a rowid");
                reader = ahead;
            }
            else if (ReadResult(ref reader) is SqlFailure failure)
            {
                return failure;
            }
        }

        return null;
    }

    private static SqlResult ReadResult(ref SqlByteReader reader)
    {
        int item = (int)reader.ReadNumber("the position of an item", 0, int.MaxValue);
        byte kind = reader.ReadByte("the kind of a result");
        return (SqlResultKind)kind switch
        {
            SqlResultKind.Change => new SqlChange(
                item,
                reader.ReadNumber("a count of rows", 0, long.MaxValue),
                reader.ReadInt64("a rowid")
            ),
            SqlResultKind.Rows => ReadRows(ref reader, item),
            SqlResultKind.Failure => ReadFailure(ref reader, item),
            SqlResultKind.Mismatch => ReadFailure(ref reader, item) with
            {
                RowCountMismatch = ReadMismatch(ref reader),
            },
            _ => throw new SqlFormatException($"Expected the kind of a result, found {kind}."),
        };
    }

    internal static SqlColumn[] ReadColumns(ref SqlByteReader reader)
    {
        var columns = new SqlColumn[reader.ReadCount("a count of columns", 3)];
        if (columns.Length == 0)
        {
            throw new SqlFormatException("Expected at least one column, found none.");
        }

        for (int i = 0; i < columns.Length; i++)
        {
            columns[i] = new SqlColumn(
                reader.ReadText("the length of a column's name"),
                reader.ReadText("the length of a declared type"),
                reader.ReadText("the length of a table's name")
            );
        }

        return columns;
    }

    private static SqlRows ReadRows(ref SqlByteReader reader, int item)
    {
        ReadOnlyMemory<byte> start = reader.Rest;
        SqlColumn[] columns = ReadColumns(ref reader);
        ReadOnlyMemory<byte> encodedColumns = start[..^reader.Remaining];
        long rowsAffected = reader.ReadNumber("a count of rows changed", 0, long.MaxValue);
        long lastRowId = reader.ReadInt64("a rowid");
        int rows = reader.ReadCount("a count of rows", columns.Length);
        start = reader.Rest;
        if ((long)rows * columns.Length > EncodedRows.BlockValues)
        {
            var blocks = new EncodedRows(ref reader, columns.Length, rows);
            return new SqlRows(item, columns, blocks, rowsAffected, lastRowId)
            {
                Encoded = (encodedColumns, start[..^reader.Remaining]),
            };
        }

        var values = new SqlValue[columns.Length * rows];
        for (int i = 0; i < values.Length; i++)
        {
            values[i] = reader.ReadValue(isParameter: false);
        }

        return new SqlRows(item, columns, values, rowsAffected, lastRowId)
        {
            Encoded = (encodedColumns, start[..^reader.Remaining]),
        };
    }

    private static SqlRowCountMismatch ReadMismatch(ref SqlByteReader reader) =>
        new(
            reader.ReadNumber("the expected row count", 0, long.MaxValue),
            reader.ReadNumber("the actual row count", 0, long.MaxValue)
        );

    private static SqlFailure ReadFailure(ref SqlByteReader reader, int item) =>
        new(item, (int)reader.ReadNumber("an error code", 0, int.MaxValue), reader.ReadText("the length of a message"));
}
