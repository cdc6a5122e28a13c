namespace Graft.Sqlite;

/// <summary>
/// A write that only selects a constant, and so uses up an idempotency key. It doesn't wait for the write lock, because
/// its sender may be the holder.
/// </summary>
internal static class ClaimStatement
{
    private const string Column = "_graft_claim";
    private const int BytesMax = 512;

    /// <summary>Returns the claim for a short text without quotes.</summary>
    internal static SqlStatement Of(string value) => new($"SELECT '{value}' AS {Column}");

    /// <summary>Returns whether the body of a <see cref="SqlCommandKind.Statements"/> command is a claim.</summary>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static bool Is(ReadOnlyMemory<byte> body)
    {
        // Other writes must not pay for decoding.
        if (body.Length > BytesMax || body.Span.IndexOf("_graft_claim"u8) < 0)
        {
            return false;
        }

        SqlCommandCodec.ReadHead(body, out SqlItemReader items);
        return SqlItems.Read(ref items) is [var only] && only.Sql.Split('\'') is ["SELECT ", _, $" AS {Column}"];
    }

    /// <summary>Returns the constant if this is the result of a claim, and otherwise null.</summary>
    internal static string? ValueOf(SqlAnswer answer) =>
        answer.Results is [SqlRows { Columns: [{ Name: Column }], Count: 1 } rows]
        && rows[0][0] is { Kind: SqlValueKind.Text } value
            ? value.Text
            : null;
}
