using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Protects the tables that a connection has failed to copy into temporary tables. A client may already have sent the
/// next statements of its rebuild, and a pipeline continues after an error.
/// </summary>
internal sealed class MissingCopies
{
    // SQLITE_ABORT.
    private const int Abort = 4;

    private const int CopiesMax = 16;

    // A longer statement consists of literal values, and isn't a copy.
    private const int TextMax = 64 << 10;

    private readonly List<SqlWords> _failed = [];

    internal bool IsEmpty => _failed.Count == 0;

    /// <summary>Called when a transaction begins, in which a copy lasts.</summary>
    internal void Clear() => _failed.Clear();

    /// <summary>Records a statement that has failed outside a transaction.</summary>
    internal void RecordFailure(string sql)
    {
        if (sql.Length <= TextMax && StatementInfo.Of(sql).CreatesTemporary && _failed.Count < CopiesMax)
        {
            _failed.Add(new SqlWords(NameText.Bytes(sql)));
        }
    }

    /// <summary>Returns an error if a statement drops or empties a table whose copy is missing.</summary>
    internal SqlFailure? Validate(string sql) =>
        !IsEmpty && FindTarget(sql) is { } table && _failed.Exists(words => words.Has(table))
            ? new SqlFailure(
                0,
                Abort,
                $"the statement was not run, because this connection failed to copy {table} into a temporary table; "
                    + "run the copy and the statements that depend on it in one transaction, or use a new connection"
            )
            : null;

    // Returns the case-folded table of DROP TABLE or DELETE FROM.
    private static string? FindTarget(string text)
    {
        byte[] sql = NameText.Bytes(text);
        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);
        int at = tokens.Is(sql, 2, "IF"u8) && tokens.Is(sql, 3, "EXISTS"u8) ? 4 : 2;
        at += tokens.Is(sql, at + 1, "."u8) ? 2 : 0;
        bool isDrop = tokens.Is(sql, 0, "DROP"u8) && tokens.Is(sql, 1, "TABLE"u8);
        return at < tokens.Count && (isDrop || tokens.Is(sql, 0, "DELETE"u8))
            ? NameText.Fold(NameText.Of(SqlTokenReader.NameOf(sql.AsSpan(tokens[at].Start, tokens[at].Length))))
            : null;
    }
}
