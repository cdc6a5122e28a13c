using System.Text;

namespace Graft.Sqlite;

/// <summary>Rewrites the statements of a dump so that loading it never lowers an AUTOINCREMENT counter.</summary>
/// <remarks>
/// A dump is written for an empty database. Some clear <c>sqlite_sequence</c>, which also holds the counters of the
/// tables that were there before. Others add a second row for a table, although SQLite reads only the first
/// (<c>sqlite3AutoincrementBegin</c> in insert.c). A script that resets a counter before it has created or inserted
/// anything, or right after it has deleted rows, isn't a dump, and that reset is kept.
/// </remarks>
internal sealed class DumpCounters
{
    private const string Table = "sqlite_sequence";

    private readonly SqlTokens _tokens = new(isExact: true);
    private bool _isDump;
    private bool _followsPragma;

    /// <summary>Rewrites a whole script.</summary>
    internal static string RewriteScript(string script)
    {
        if (!script.Contains(Table, StringComparison.OrdinalIgnoreCase))
        {
            return script;
        }

        using var input = new StringReader(script);
        using var output = new MemoryStream();
        return Copy(input, output, CancellationToken.None) ? Encoding.UTF8.GetString(output.ToArray()) : script;
    }

    /// <summary>Rewrites a script of any length as UTF-8, and returns whether a statement changed.</summary>
    internal static bool Copy(TextReader script, Stream output, CancellationToken cancellation)
    {
        var counters = new DumpCounters();
        var statements = new StatementReader(script);
        bool isChanged = false;
        for (ReadOnlySpan<byte> statement = statements.Next(); !statement.IsEmpty; statement = statements.Next())
        {
            cancellation.ThrowIfCancellationRequested();
            byte[]? rewritten = counters.Rewrite(statement);
            isChanged |= rewritten is not null;
            output.Write(rewritten ?? statement);
        }

        return isChanged;
    }

    /// <summary>Rewrites the script's next statement. Must be called for every statement, in order.</summary>
    /// <returns>The SQL to run instead, which may be only whitespace, or null to run the statement as it is.</returns>
    internal byte[]? Rewrite(ReadOnlySpan<byte> sql)
    {
        // The first tokens name the verb and the table. The rest of an INSERT may be very long.
        _tokens.Read(sql[..EndOfHead(sql)]);
        bool isDelete = _tokens.Is(sql, 0, "DELETE"u8);
        bool isInsert = _tokens.Is(sql, 0, "INSERT"u8) || _tokens.Is(sql, 0, "REPLACE"u8);
        bool isUpdate = _tokens.Is(sql, 0, "UPDATE"u8);
        int table = (isUpdate ? 1 : 2) + (_tokens.Is(sql, 1, "OR"u8) ? 2 : 0);
        table += IsName(sql, table, "main") && IsKind(table + 1, SqlTokenKind.Dot) ? 2 : 0;
        if ((isDelete || isInsert || isUpdate) && IsName(sql, table, Table))
        {
            _tokens.Read(sql);
            return !isDelete ? KeepHighest(sql)
                : _isDump && ClearsCounters(sql, table + 1) ? Blank(sql)
                : null;
        }

        // The dumps of sqlite3 begin with PRAGMA and BEGIN, and those of Cloudflare D1 with defer_foreign_keys.
        bool isHead = (_followsPragma && _tokens.Is(sql, 0, "BEGIN"u8)) || _tokens.Is(sql, 1, "defer_foreign_keys"u8);
        _isDump = !isDelete && (_isDump || isHead || isInsert || _tokens.Is(sql, 0, "CREATE"u8));
        _followsPragma = _tokens.Is(sql, 0, "PRAGMA"u8);

        // Recent dumps have CREATE TABLE IF NOT EXISTS sqlite_sequence. The name is reserved, and SQLite has already
        // created the table together with the first AUTOINCREMENT column.
        return _tokens.Is(sql, 1, "TABLE"u8) && _tokens.Is(sql, 4, "EXISTS"u8) && IsName(sql, 5, Table)
            ? Blank(sql)
            : null;
    }

    private static int EndOfHead(ReadOnlySpan<byte> sql)
    {
        int end = 0;
        SqlTokenKind kind = default;
        while (end < sql.Length && kind != SqlTokenKind.Open)
        {
            end = SqlTokenReader.EndOf(sql, end, out kind);
        }

        return end;
    }

    // Keeps the line numbers of the following statements.
    private static byte[] Blank(ReadOnlySpan<byte> sql) =>
        [(byte)' ', .. Enumerable.Repeat((byte)'\n', sql.Count((byte)'\n'))];

    // A dump deletes either all counters, or that of one table: WHERE name='t'.
    private bool ClearsCounters(ReadOnlySpan<byte> sql, int where) =>
        _tokens.Count == where
        || (_tokens.Count == where + 4 && IsName(sql, where + 1, "name") && _tokens.Is(sql, where + 2, "="u8));

    private byte[] KeepHighest(ReadOnlySpan<byte> sql)
    {
        // For the usual VALUES('t',9), only that table's rows are compared, because a dump may have thousands.
        int count = _tokens.Count;
        int name = count - 4;
        bool isOneRow =
            _tokens.Is(sql, name - 2, "VALUES"u8)
            && IsKind(name, SqlTokenKind.Text)
            && IsKind(name + 2, SqlTokenKind.Number);
        string filter = isOneRow
            ? $"name={Encoding.UTF8.GetString(sql.Slice(_tokens[name].Start, _tokens[name].Length))} AND "
            : "";
        string merge =
            $"; DELETE FROM {Table} WHERE {filter}rowid<>(SELECT other.rowid FROM {Table} AS other WHERE "
            + $"other.name={Table}.name ORDER BY CAST(other.seq AS INTEGER) DESC, other.rowid DESC LIMIT 1)";
        SqlToken last = _tokens[count - 1];
        int end = last.Start + last.Length;
        return [.. sql[..end], .. Encoding.UTF8.GetBytes(merge), .. sql[end..]];
    }

    private bool IsKind(int at, SqlTokenKind kind) => at < _tokens.Count && _tokens[at].Kind == kind;

    private bool IsName(ReadOnlySpan<byte> sql, int at, string name) =>
        at < _tokens.Count && Ascii.EqualsIgnoreCase(SqlTokens.Name(sql, _tokens[at]), name);
}
