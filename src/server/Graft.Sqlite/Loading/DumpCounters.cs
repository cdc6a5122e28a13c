using System.Text;

namespace Graft.Sqlite;

/// <summary>Rewrites the statements of a dump so that loading it never lowers an AUTOINCREMENT counter.</summary>
/// <remarks>
/// A dump is written for an empty database. Some clear <c>sqlite_sequence</c>, which also holds the counters of the
/// tables that were there before. Others add a second row for a table, although SQLite reads only the first
/// (<c>sqlite3AutoincrementBegin</c> in insert.c). A script that has deleted, updated or altered anything isn't a dump,
/// and its resets are kept.
/// </remarks>
/// <param name="needsHead">
/// Whether to rewrite only after the opening lines of a dump, because most of the input is written by hand.
/// </param>
internal sealed class DumpCounters(bool needsHead = false)
{
    private const string Table = "sqlite_sequence";

    private readonly SqlTokens _tokens = new(isExact: true);
    private readonly HashSet<string> _created = new(StringComparer.OrdinalIgnoreCase);

    // The resets that were skipped since the last other statement.
    private readonly List<byte> _skipped = [];

    // The virtual tables of the current dump whose rows were skipped.
    private readonly HashSet<VirtualTableRow> _tablesWithSkippedRows = [];
    private string _previousVerb = "";

    // The virtual table that the previous statement inserted into the schema.
    private VirtualTableRow? _virtualTable;
    private bool _hasHead;
    private bool _mayBeDump;
    private bool _isMigration;
    private bool _isSkippingAll;
    private bool _hasSkippedAll;

    /// <summary>A note for the user if a statement that clears all counters was skipped, or null.</summary>
    internal string? Note =>
        _hasSkippedAll || _isSkippingAll
            ? $"skipped the dump's DELETE FROM {Table}, so that no table reuses IDs; to reset the AUTOINCREMENT "
                + "counters, run that statement on its own"
            : null;

    /// <summary>An error message if the script is an incomplete dump, or null.</summary>
    internal string? Damage { get; set; }

    /// <summary>Rewrites one or more complete statements.</summary>
    internal string RewriteScript(string script)
    {
        using var output = new MemoryStream();
        bool isChanged = false;
        for (ReadOnlySpan<byte> rest = Encoding.UTF8.GetBytes(script); !rest.IsEmpty; )
        {
            int length = StatementEnd.Find(rest, out _);
            byte[]? rewritten = Rewrite(rest[..length]);
            isChanged |= rewritten is not null;
            output.Write(rewritten ?? rest[..length]);
            rest = rest[length..];
        }

        return isChanged ? Encoding.UTF8.GetString(output.ToArray()) : script;
    }

    /// <summary>Rewrites a script of any length as UTF-8, and returns whether a statement changed.</summary>
    internal static bool Copy(TextReader script, Stream output, CancellationToken cancellation) =>
        new DumpCounters().RewriteScript(script, output, cancellation);

    /// <inheritdoc cref="Copy"/>
    internal bool RewriteScript(TextReader script, Stream output, CancellationToken cancellation)
    {
        var statements = new StatementReader(script);
        bool isChanged = false;
        for (ReadOnlySpan<byte> statement = statements.Next(); !statement.IsEmpty; statement = statements.Next())
        {
            cancellation.ThrowIfCancellationRequested();
            byte[]? rewritten = Rewrite(statement);
            isChanged |= rewritten is not null;
            output.Write(rewritten ?? statement);
        }

        return isChanged;
    }

    /// <summary>Rewrites the script's next statement. Must be called for every statement, in order.</summary>
    /// <returns>The SQL to run instead, which may be only whitespace, or null to run the statement as it is.</returns>
    internal byte[]? Rewrite(ReadOnlySpan<byte> sql)
    {
        // Such a dump runs without an error, but stores nothing (the .dump command in shell.c).
        if (_previousVerb == "ROLLBACK" && sql.StartsWith(" -- due to errors"u8))
        {
            Damage =
                "the dump ends with ROLLBACK, because sqlite3 couldn't read the whole database; "
                + "create a new dump with sqlite3's .recover command";
        }

        // The first tokens name the verb and the table. The rest of an INSERT may be very long.
        _tokens.Read(sql[..EndOfHead(sql)]);
        string verb = NameAt(sql, 0).ToUpperInvariant();
        int table =
            (verb == "UPDATE" ? 1 : 2)
            + (_tokens.Is(sql, 1, "OR"u8) ? 2 : 0)
            + (_tokens.Is(sql, 4, "EXISTS"u8) ? 3 : 0);
        table += IsName(sql, table, "main") && IsKind(table + 1, SqlTokenKind.Dot) ? 2 : 0;
        if (IsRowOfVirtualTable(sql, verb, table))
        {
            return Blank(sql);
        }

        bool isOnCounters = IsName(sql, table, Table) && (_hasHead || !needsHead);
        if (isOnCounters)
        {
            _tokens.Read(sql);
            if (verb == "DELETE" && IsResetOfDump(sql, table + 1))
            {
                _isSkippingAll |= _tokens.Count == table + 1;
                _skipped.AddRange([.. sql[_tokens[0].Start..EndOfToken(_tokens.Count - 1)], .. "; "u8]);
                return Blank(sql);
            }
        }

        // A script may reset a counter first, and then delete the rows.
        byte[]? withResets = _skipped.Count > 0 && verb is "DELETE" or "UPDATE" ? [.. _skipped, .. sql] : null;
        _hasSkippedAll |= _isSkippingAll && withResets is null;
        _isSkippingAll = false;
        _skipped.Clear();
        Observe(sql, verb, table);
        return verb switch
        {
            "INSERT" or "REPLACE" when isOnCounters => KeepHighest(sql, table + 1),

            // Recent dumps create sqlite_sequence. The name is reserved, and SQLite creates the table together with
            // the first AUTOINCREMENT column.
            "CREATE" when isOnCounters && _tokens.Is(sql, 1, "TABLE"u8) => Blank(sql),
            _ => withResets,
        };
    }

    // Python's iterdump writes the rows of a virtual table before the table can be used, and then again in its shadow
    // tables (Lib/sqlite3/dump.py). Only the second copy can be loaded.
    private bool IsRowOfVirtualTable(ReadOnlySpan<byte> sql, string verb, int table)
    {
        bool isInsert = _hasHead && verb == "INSERT";
        if (
            isInsert
            && _virtualTable is not null
            && _tokens.Is(sql, table + 1, "VALUES"u8)
            && SqlTokens.Name(sql, _tokens[table]).SequenceEqual(_virtualTable.Name)
        )
        {
            _tablesWithSkippedRows.Add(_virtualTable);
            return true;
        }

        _virtualTable = isInsert && IsName(sql, table, "sqlite_master") ? VirtualTableRow.Read(sql) : null;
        return false;
    }

    // With a filter, iterdump omits the shadow tables, so the skipped rows were the only copy.
    private void CheckShadowTables()
    {
        foreach (VirtualTableRow table in _tablesWithSkippedRows)
        {
            string name = Encoding.UTF8.GetString(table.Name);
            IReadOnlyList<string> suffixes = Modules.ShadowsOf(Encoding.UTF8.GetString(table.Sql));
            if (suffixes.Count > 0 && !suffixes.Any(suffix => _created.Contains($"{name}_{suffix}")))
            {
                Damage =
                    $"the dump lacks the shadow tables that store the rows of the virtual table {name}; "
                    + $"create a new dump that includes the tables whose names begin with {name}_";
            }
        }

        _tablesWithSkippedRows.Clear();
    }

    private void Observe(ReadOnlySpan<byte> sql, string verb, int table)
    {
        // The dumps of sqlite3 begin with PRAGMA and BEGIN TRANSACTION, those of Python with only the latter, and
        // those of Cloudflare D1 with defer_foreign_keys.
        switch (verb)
        {
            case "BEGIN":
                _hasHead |= _tokens.Is(sql, 1, "TRANSACTION"u8);
                _mayBeDump |= _hasHead && _previousVerb == "PRAGMA";
                break;
            case "PRAGMA":
                _hasHead |= _tokens.Is(sql, 1, "defer_foreign_keys"u8);
                break;
            case "CREATE" when _tokens.Is(sql, 1, "TABLE"u8):
                // A dump may follow other statements.
                _isMigration &= !(_hasHead && _previousVerb is "BEGIN" or "PRAGMA");
                _mayBeDump = true;
                _created.Add(NameAt(sql, table));
                break;
            case "INSERT" or "REPLACE":
                _mayBeDump = true;
                break;
            case "DELETE" or "UPDATE" or "ALTER" or "WITH":
                _isMigration = true;
                break;
            case "COMMIT" or "END" or "ROLLBACK" when _hasHead:
                CheckShadowTables();
                _hasHead = false;
                _mayBeDump = false;
                _created.Clear();
                break;
        }

        _previousVerb = verb;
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

    // A dump deletes either all counters, or that of a table that it has created: WHERE name='t'.
    private bool IsResetOfDump(ReadOnlySpan<byte> sql, int where) =>
        _mayBeDump
        && !_isMigration
        && (
            _tokens.Count == where
            || (
                _tokens.Count == where + 4
                && IsName(sql, where + 1, "name")
                && _tokens.Is(sql, where + 2, "="u8)
                && _created.Contains(NameAt(sql, where + 3))
            )
        );

    private byte[] KeepHighest(ReadOnlySpan<byte> sql, int columns)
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

        // The rowids that .dump --preserve-rowids and .recover write may belong to other counters here.
        bool hasRowIds = IsName(sql, columns + 1, "rowid") || IsName(sql, columns + 1, "_rowid_");
        var start = new List<byte>();
        int copied = 0;
        for (int at = columns + 1; hasRowIds && at < count; at++)
        {
            bool isRow = _tokens.Is(sql, at - 2, "VALUES"u8) || _tokens.Is(sql, at - 2, ","u8);
            if (isRow && IsKind(at - 1, SqlTokenKind.Open) && IsKind(at, SqlTokenKind.Number))
            {
                start.AddRange([.. sql[copied.._tokens[at].Start], .. "NULL"u8]);
                copied = EndOfToken(at);
            }
        }

        int end = EndOfToken(count - 1);
        return [.. start, .. sql[copied..end], .. Encoding.UTF8.GetBytes(merge), .. sql[end..]];
    }

    private int EndOfToken(int at) => _tokens[at].Start + _tokens[at].Length;

    private string NameAt(ReadOnlySpan<byte> sql, int at) =>
        at < _tokens.Count ? Encoding.UTF8.GetString(SqlTokens.Name(sql, _tokens[at])) : "";

    private bool IsKind(int at, SqlTokenKind kind) => at < _tokens.Count && _tokens[at].Kind == kind;

    private bool IsName(ReadOnlySpan<byte> sql, int at, string name) =>
        at < _tokens.Count && Ascii.EqualsIgnoreCase(SqlTokens.Name(sql, _tokens[at]), name);
}
