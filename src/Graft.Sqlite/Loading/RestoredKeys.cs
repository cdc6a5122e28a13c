using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Chooses the keys under which deleted rows are restored. A later row may have taken a key, because SQLite reuses the
/// rowids of deleted rows unless the table has AUTOINCREMENT.
/// </summary>
/// <remarks>All strings are raw (<see cref="RawText"/>).</remarks>
/// <param name="connection">A connection with the databases that <see cref="RowComparison"/> needs.</param>
/// <param name="renumbers">
/// Whether a row whose key is taken is restored under a new one. If some rows have already been restored, a later row
/// cannot be distinguished from a restored row that was then changed, so no rows are renumbered.
/// </param>
internal sealed class RestoredKeys(SqliteConnection connection, bool renumbers)
{
    // Leaves free keys for rows that are inserted before the statements run.
    private const long Gap = 100;

    // Stay well below the highest rowid, after which SQLite has none left.
    private const long LastNumber = long.MaxValue / 2;

    // More columns than this do not improve the index.
    private const int IndexedMax = 8;

    private readonly Dictionary<string, Moves> _tables = new(StringComparer.Ordinal);
    private Dictionary<string, RowComparison> _compared = [];

    /// <summary>Finds the keys that are taken.</summary>
    /// <param name="tables">All tables, with parents before their children.</param>
    internal void Find(IReadOnlyList<RowComparison> tables)
    {
        _compared = tables.ToDictionary(static rows => rows.Name, StringComparer.Ordinal);
        bool mayMove = renumbers && !tables.Any(HasRestoredRows);
        foreach (RowComparison rows in tables)
        {
            Find(rows, mayMove);
        }
    }

    /// <summary>Sets the key under which a deleted row is restored.</summary>
    /// <returns>The reason the row cannot be restored; null on success.</returns>
    internal string? Move(RowComparison rows, string[] values, out bool isMoved)
    {
        isMoved = false;
        if (!_tables.TryGetValue(rows.Name, out Moves? moves))
        {
            return null;
        }

        int at = Array.IndexOf(rows.Columns, moves.Column);
        if (!moves.Keys.TryGetValue(values[at], out string? moved))
        {
            return null;
        }

        isMoved = moved is not null;
        values[at] = moved ?? values[at];
        return moved is null ? "a newer row uses the same key" : null;
    }

    /// <summary>Updates a row's foreign keys to the keys under which the parent rows are restored.</summary>
    /// <returns>The reason the foreign keys cannot be updated; null on success.</returns>
    internal string? Follow(RowComparison rows, string[] values)
    {
        if (_tables.Count == 0)
        {
            return null;
        }

        // A column can be part of several foreign keys, and must not be renumbered twice.
        string[] old = [.. values];
        foreach ((int column, string parent, string key) in rows.References)
        {
            if (TryFindMove(parent, key, old[column], [], out string? moved))
            {
                if (moved is null)
                {
                    return "it references a row that can't be restored";
                }

                values[column] = moved;
            }
        }

        return null;
    }

    // The referenced column may itself be a foreign key. In that case, the new value comes from the next row in the
    // chain of references.
    private bool TryFindMove(string table, string column, string value, HashSet<string> seen, out string? moved)
    {
        moved = null;
        if (!seen.Add(table + column) || !_compared.TryGetValue(table, out RowComparison? rows))
        {
            return false;
        }

        foreach ((int from, string parent, string key) in rows.References)
        {
            if (RawText.Key(rows.Columns[from]) == column && TryFindMove(parent, key, value, seen, out moved))
            {
                return true;
            }
        }

        return _tables.TryGetValue(table, out Moves? moves)
            && RawText.Key(moves.Column) == column
            && moves.Keys.TryGetValue(value, out moved);
    }

    private bool HasRestoredRows(RowComparison rows)
    {
        using SqliteStatement statement = RawText.Prepare(connection, rows.Restored);
        return statement.StepOrThrow();
    }

    private void Find(RowComparison rows, bool mayMove)
    {
        if (rows.Keys is not [string key])
        {
            return;
        }

        int at = Array.IndexOf(rows.Columns, key);
        var taken = new List<string[]>();
        using (SqliteStatement read = RawText.Prepare(connection, rows.Taken))
        {
            while (read.StepOrThrow())
            {
                taken.Add([.. Enumerable.Range(0, rows.Columns.Length).Select(column => SqlLiteral.Of(read, column))]);
            }
        }

        if (taken.Count == 0)
        {
            return;
        }

        var moves = new Moves(key, new Dictionary<string, string?>(StringComparer.Ordinal));
        _tables.Add(rows.Name, moves);
        long? next = mayMove ? FirstFree(rows, key) : null;

        // SQLite reuses a rowid only if it is above all remaining ones (https://sqlite.org/autoinc.html). A lower rowid
        // must have been assigned explicitly, for example by an earlier restore.
        long last = next is null || rows.HasHiddenKey ? long.MinValue : LastOf(rows, key, RowComparison.After);
        int[] others = next is null ? [] : IndexOthers(rows, at);
        var matchedKeys = new HashSet<string>(StringComparer.Ordinal);
        foreach (string[] row in taken)
        {
            string old = row[at];
            string? moved = null;
            if (next is { } number && Follow(rows, row) is null && NumberOf(old) > last)
            {
                moved = FindRestored(rows, row, at, others, matchedKeys)
                    ?? number.ToString(CultureInfo.InvariantCulture);
                next = number + 1;
            }

            moves.Keys[old] = moved;
        }
    }

    private static long? NumberOf(string literal) =>
        long.TryParse(literal, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
            ? number
            : null;

    private long? FirstFree(RowComparison rows, string key)
    {
        long last = Math.Max(LastOf(rows, key, "main"), LastOf(rows, key, RowComparison.Before));
        return last < LastNumber ? ((Math.Max(0, last) / Gap) + 2) * Gap : null;
    }

    // Text sorts above all numbers.
    private long LastOf(RowComparison rows, string key, string database)
    {
        using SqliteStatement last = RawText.Prepare(connection, $"SELECT max({key}) FROM {database}.{rows.Table}");
        last.StepOrThrow();
        return last.Type(0) switch
        {
            SqlValueKind.Null => 0,
            SqlValueKind.Integer => last.Integer(0),
            _ => long.MaxValue,
        };
    }

    // Uses all columns except the key and self-references, because the new key of another row in the same table may not
    // be known yet.
    private int[] IndexOthers(RowComparison rows, int key)
    {
        string name = RawText.Key(rows.Columns[key]);
        int[] own =
        [
            key,
            .. rows.References.Where(to => to.Parent == rows.Name && to.Key == name).Select(to => to.Column),
        ];
        int[] others = [.. Enumerable.Range(0, rows.Columns.Length).Except(own)];
        if (others.Length > 0)
        {
            string indexed = string.Join(
                ',',
                others.Take(IndexedMax).Select(column => $"{rows.Columns[column]} COLLATE BINARY")
            );
            connection.Execute(
                Encoding.Latin1.GetBytes(
                    $"CREATE INDEX main.{TableShape.Quoted($"_back_{rows.Name}")} ON {rows.Table}({indexed})"
                )
            );
        }

        return others;
    }

    // The row may already have been restored by an earlier run of the same command.
    private string? FindRestored(RowComparison rows, string[] row, int at, int[] others, HashSet<string> matchedKeys)
    {
        if (others.Length == 0)
        {
            return null;
        }

        string same = string.Join(
            " AND ",
            others.Select(column => $"n.{rows.Columns[column]} IS {row[column]} COLLATE BINARY")
        );
        using SqliteStatement found = RawText.Prepare(
            connection,
            $"SELECT n.{rows.Columns[at]} FROM main.{rows.Table} AS n WHERE {same} AND NOT EXISTS (SELECT 1 FROM "
                + $"{RowComparison.After}.{rows.Table} AS a WHERE a.{rows.Columns[at]} IS n.{rows.Columns[at]})"
        );
        while (found.StepOrThrow())
        {
            string key = SqlLiteral.Of(found, 0);
            if (matchedKeys.Add(key))
            {
                return key;
            }
        }

        return null;
    }

    /// <summary>The rows of a table whose keys are taken.</summary>
    /// <param name="Column">The quoted key column.</param>
    /// <param name="Keys">Maps each row's old key to its new one; null if the row is not restored.</param>
    private sealed record Moves(string Column, Dictionary<string, string?> Keys);
}
