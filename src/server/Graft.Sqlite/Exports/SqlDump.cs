using System.Buffers;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Writes a database as SQL, in the format of the <c>sqlite3</c> shell's <c>.dump</c>. Any SQLite can read the dump,
/// and so can a cluster.
/// </summary>
/// <remarks>
/// Implicit rowids are included, because full-text indexes and other data refer to them. <c>ANALYZE</c> statistics are
/// omitted. A string that SQL cannot represent (with a NUL or invalid UTF-8) is written as a cast of its bytes. A
/// virtual table is recreated by its own statement and filled with ordinary inserts if that reproduces the table.
/// Otherwise it is written as its shadow tables.
/// </remarks>
/// <param name="connection">The database, which must not change during the dump.</param>
/// <param name="only">The tables and views to dump; all if empty.</param>
/// <param name="output">Receives the dump as UTF-8. Invalid UTF-8 in the schema is written unchanged.</param>
internal sealed class SqlDump(
    SqliteConnection connection,
    IReadOnlyCollection<string> only,
    ArrayBufferWriter<byte> output
)
{
    private readonly HashSet<string> _wanted = only.Select(static name => RawText.Key(RawText.From(name)))
        .ToHashSet(StringComparer.Ordinal);

    /// <summary>Returns the first requested name that is neither a table nor a view; null if all exist.</summary>
    /// <exception cref="SqliteException">The database cannot be read.</exception>
    internal string? FindUnknown()
    {
        HashSet<string> known = DumpedTable
            .ReadAll(connection)
            .Select(static table => RawText.Key(table.Name))
            .ToHashSet(StringComparer.Ordinal);
        using SqliteStatement views = RawText.Prepare(connection, "SELECT name FROM sqlite_master WHERE type='view'");
        while (views.StepOrThrow())
        {
            known.Add(RawText.Key(RawText.Of(views, 0)));
        }

        return only.FirstOrDefault(name => !known.Contains(RawText.Key(RawText.From(name))));
    }

    /// <summary>Writes the dump, at most a few statements or a few kilobytes of rows per iteration.</summary>
    /// <exception cref="KeyNotFoundException">
    /// On the first iteration: a requested table or view does not exist.
    /// </exception>
    /// <exception cref="SqliteException">The database cannot be read.</exception>
    internal IEnumerable<bool> Write()
    {
        // Otherwise a misspelled name would silently produce an empty backup.
        if (FindUnknown() is { } unknown)
        {
            throw new KeyNotFoundException($"no such table: {unknown}");
        }

        List<DumpedTable> wanted = DumpedTable
            .ParentsFirst(connection, DumpedTable.ReadAll(connection))
            .FindAll(table => IsWanted(table.Name));
        ILookup<bool, DumpedTable> virtualTables = wanted
            .Where(static table => table.Virtual is not null)
            .ToLookup(CanBeRefilled);
        List<DumpedTable> tables =
        [
            .. wanted.Where(static table => table.Virtual is null),
            .. virtualTables[false].SelectMany(static table => table.Storage),
        ];

        Text("PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n");
        foreach (DumpedTable table in tables)
        {
            Statement(table.Sql);
            yield return true;
            using TableRows rows = TableRows.Of(connection, table);
            foreach (bool _ in rows.Write(output))
            {
                yield return true;
            }
        }

        WriteSequences(tables);
        WriteSchemaRows(virtualTables[false]);

        // An index on a shadow table must come after the virtual table that creates the shadow table.
        HashSet<string> written = tables
            .Select(static table => RawText.Key(table.Name))
            .ToHashSet(StringComparer.Ordinal);
        List<(string Table, string Sql)> indexes = Schema("type='index'");
        List<(string Table, string Sql)> shadowIndexes = indexes.FindAll(index =>
            !written.Contains(RawText.Key(index.Table))
        );
        foreach ((_, string sql) in indexes.Except(shadowIndexes).Concat(Schema("type='view'")))
        {
            Statement(sql);
            yield return true;
        }

        foreach (DumpedTable table in virtualTables[true])
        {
            Statement(table.Sql);
            yield return true;
            if (table.Virtual!.IsStored)
            {
                using TableRows rows = TableRows.Of(connection, table);
                foreach (bool _ in rows.Write(output))
                {
                    yield return true;
                }
            }
        }

        // Triggers come last, or they would fire for each inserted row.
        foreach ((_, string sql) in shadowIndexes.Concat(Schema("type='trigger'")))
        {
            Statement(sql);
            yield return true;
        }

        WriteSettings();
        Text("COMMIT;\n");
    }

    private bool IsWanted(string name) => _wanted.Count == 0 || _wanted.Contains(RawText.Key(name));

    // Filters by the table that each object belongs to. A view belongs to itself.
    private List<(string Table, string Sql)> Schema(string condition)
    {
        var found = new List<(string, string)>();
        using SqliteStatement read = RawText.Prepare(
            connection,
            "SELECT tbl_name, sql FROM sqlite_master WHERE sql IS NOT NULL AND tbl_name NOT LIKE '\\_graft\\_%' "
                + $"ESCAPE '\\' AND {condition} ORDER BY rowid"
        );
        while (read.StepOrThrow())
        {
            if (IsWanted(RawText.Of(read, 0)))
            {
                found.Add((RawText.Of(read, 0), RawText.Of(read, 1)));
            }
        }

        return found;
    }

    // Restores the AUTOINCREMENT counters, so that no rowid is reused. Inserting the rows has already created an entry,
    // and the user may have edited the original one.
    private void WriteSequences(List<DumpedTable> tables)
    {
        foreach (DumpedTable table in tables.Where(static table => HasWord(table.Sql, "AUTOINCREMENT"u8)))
        {
            string name = SqlLiteral.Of(table.Name);
            Statement($"DELETE FROM sqlite_sequence WHERE name={name}");
            using SqliteStatement last = RawText.Prepare(
                connection,
                $"SELECT name, seq FROM sqlite_sequence WHERE name={name}"
            );
            while (last.StepOrThrow())
            {
                Statement($"INSERT INTO sqlite_sequence VALUES({SqlLiteral.Of(last, 0)},{SqlLiteral.Of(last, 1)})");
            }
        }
    }

    // As in the sqlite3 shell, the definition is inserted into the schema, because CREATE would create the shadow
    // tables again. So neither writing nor reading the dump opens the table, or needs its module.
    private void WriteSchemaRows(IEnumerable<DumpedTable> tables)
    {
        foreach (DumpedTable table in tables)
        {
            string name = TableShape.Literal(table.Name);
            Text(
                "PRAGMA writable_schema=ON;\nINSERT INTO sqlite_master(type,name,tbl_name,rootpage,sql)"
                    + $"VALUES('table',{name},{name},0,{TableShape.Literal(table.Sql)});\n"
                    + "PRAGMA writable_schema=RESET;\n"
            );
        }
    }

    private void WriteSettings()
    {
        foreach (string setting in _wanted.Count == 0 ? ["user_version", "application_id"] : Array.Empty<string>())
        {
            if (connection.Scalar($"PRAGMA {setting}") is { } value and not "0")
            {
                Statement($"PRAGMA {setting}={value}");
            }
        }
    }

    // A table may be unreadable because one of its shadow tables was dropped, or because this library lacks its module
    // or tokenizer. Errors other than plain SQL errors, such as corruption, abort the dump.
    private bool CanBeRefilled(DumpedTable table)
    {
        if (!table.Virtual!.IsDefinedByRows)
        {
            return false;
        }

        try
        {
            using SqliteStatement read = RawText.Prepare(connection, $"SELECT * FROM main.{table.Quoted} LIMIT 1");
            if (table.Virtual.IsStored)
            {
                read.StepOrThrow();
            }

            return true;
        }
        catch (SqliteException exception) when (ResultCode.Primary(exception.Code) == ResultCode.Error)
        {
            return false;
        }
    }

    private static bool HasWord(string sql, ReadOnlySpan<byte> word)
    {
        byte[] text = Encoding.Latin1.GetBytes(sql);
        var tokens = new SqlTokens();
        tokens.Read(text);
        for (int i = 0; i < tokens.Count; i++)
        {
            if (tokens.Is(text, i, word))
            {
                return true;
            }
        }

        return false;
    }

    // Schema SQL may end in an unterminated comment, which would swallow the semicolon and the text after it.
    private void Statement(string sql) =>
        Text($"{sql}{Array.Find(["", "\n", "*/"], end => IsEnded($"{sql}{end};"))};\n");

    private static bool IsEnded(string statement)
    {
        byte[] text = Encoding.Latin1.GetBytes($"{statement}x");
        var tokens = new SqlTokens();
        int at = 0;
        do
        {
            tokens.Read(text.AsSpan(at));
            at += tokens.Length;
        } while (at < text.Length);
        return tokens.Count == 1 && tokens[0].Length == 1;
    }

    private void Text(string raw) => RawText.Write(output, raw);
}
