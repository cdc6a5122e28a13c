using static Graft.Sqlite.UndoDatabase;

namespace Graft.Sqlite;

/// <summary>Restores rows in the copy of the database, and finds an order of statements that SQLite accepts.</summary>
/// <remarks>Foreign keys are deferred, so only unique indexes and triggers constrain the order.</remarks>
/// <param name="database">The copy.</param>
/// <param name="journal">The journal.</param>
/// <param name="triggers">The triggers, whose writes are already suspended.</param>
/// <param name="write">Receives the statements that succeeded.</param>
internal sealed class RowRestorer(
    UndoDatabase database,
    UndoJournal journal,
    TriggerSuspension triggers,
    Action<string> write
)
{
    private const int CascadePassesMax = 20;

    private readonly Dictionary<UndoRow, string> _errors = [];
    private long _placeholders;

    /// <summary>The rows that were given placeholder values, and must therefore be updated again.</summary>
    internal HashSet<UndoRow> Displaced { get; } = [];

    /// <summary>Restores the rows. If any row is rejected, the caller must discard all statements.</summary>
    /// <param name="rows">The rows, with parent tables first.</param>
    /// <param name="usesPlaceholders">Whether to break cycles of unique values with temporary values.</param>
    /// <returns>The rejected rows, with SQLite's reasons.</returns>
    internal Dictionary<UndoRow, string> Restore(List<UndoRow> rows, bool usesPlaceholders)
    {
        // Updates come first: they may free unique values, and must not cascade to restored rows.
        List<UndoRow> blocked = Retry(rows.FindAll(static row => !row.IsDeleted), usesPlaceholders ? 2 : int.MaxValue);
        if (usesPlaceholders)
        {
            blocked.ForEach(Displace);
            blocked = Retry(blocked, int.MaxValue);
        }

        // ON UPDATE actions may have overwritten rows that were already reverted.
        List<UndoRow> required = [.. rows.Where(static row => row.IsRequired).Except(blocked)];
        for (int pass = 0; pass < CascadePassesMax && required.Exists(row => !IsReverted(row)); pass++)
        {
            required.ForEach(row => _ = IsReverted(row) || TryRestore(row));
        }

        blocked = Retry([.. rows.Where(static row => row.IsDeleted), .. blocked], int.MaxValue);
        return blocked
            .Concat(required.Where(row => !IsReverted(row)))
            .ToDictionary(
                static row => row,
                row => _errors.GetValueOrDefault(row, "a foreign key action overwrites it")
            );
    }

    // A table's ON CONFLICT clause could make a row replace another. OR ABORT prevents that but also overrides the
    // clauses in triggers, so use it only for such tables.
    internal static string OnConflict(ComparedTable table) =>
        table.Now!.Sql.Contains("CONFLICT", StringComparison.OrdinalIgnoreCase) ? "OR ABORT " : "";

    // Alternating the direction resolves a shifted unique column in two passes.
    private List<UndoRow> Retry(List<UndoRow> rows, int passesMax)
    {
        for (int pass = 0, count = int.MaxValue; pass < passesMax && rows.Count > 0 && rows.Count < count; pass++)
        {
            count = rows.Count;
            rows = rows.FindAll(row => !TryRestore(row));
            rows.Reverse();
        }

        return rows;
    }

    private bool TryRestore(UndoRow row)
    {
        ComparedTable table = row.Table;
        Dictionary<string, string> values = ValuesOf(row);
        if (row.IsDeleted)
        {
            return TryRun(
                row,
                $"INSERT {OnConflict(table)}INTO {table.Quoted}({string.Join(',', values.Keys)}) "
                    + $"VALUES({string.Join(',', values.Values)});\n",
                triggers.HasActiveTriggers(table) ? Require("changes()=1") : ""
            );
        }

        string set = string.Join(',', values.Select(static pair => $"{pair.Key}={pair.Value}"));
        string update = $"UPDATE {OnConflict(table)}{table.Quoted} SET {set} WHERE {table.HasKey(row.Key)}";
        return row.IsRequired || Displaced.Contains(row)
            ? TryRun(row, $"{update};\n", Require("changes()=1"))
            : TryRun(row, $"{update} AND {table.IsAsPlanned(row.Key)};\n", journal.SkipIfMissed(row));
    }

    // Moves a row out of the way of others, using the first placeholder that the table's constraints accept.
    private void Displace(UndoRow row)
    {
        ComparedTable table = row.Table;
        string[] columns =
        [
            .. row
                .Changed.Intersect(table.Columns, StringComparer.Ordinal)
                .Except(table.Identity, StringComparer.Ordinal),
        ];
        if (columns.Length == 0)
        {
            return;
        }

        string number = Literal(++_placeholders);
        Func<string, string>[] placeholders =
        [
            static _ => "NULL",
            column =>
                $"CASE typeof({column}) WHEN 'text' THEN '~{number}~'||{column} "
                + $"WHEN 'blob' THEN CAST('~{number}~'||{column} AS BLOB) ELSE 4000000000000+{number} END",
            _ => $"-4000000000000-{number}",
            column => $"{column}+0.5",
        ];
        string where = $"{table.HasKey(row.Key)}{(row.IsRequired ? "" : $" AND {table.IsAsPlanned(row.Key)}")}";
        string? error = _errors.GetValueOrDefault(row);

        // Only some of the changed columns may be unique, and the others may accept no placeholder.
        string[] unique = [.. columns.Intersect(table.Now!.Unique, StringComparer.Ordinal)];
        foreach (string[] targets in unique.Length > 0 ? [columns, unique] : (string[][])[columns])
        {
            foreach (Func<string, string> placeholder in placeholders)
            {
                string set = string.Join(',', targets.Select(column => $"{column}={placeholder(column)}"));
                if (TryRun(row, $"UPDATE OR ABORT {table.Quoted} SET {set} WHERE {where};\n", Require("changes()=1")))
                {
                    Displaced.Add(row);
                    return;
                }
            }
        }

        _errors[row] = error!;
    }

    private bool IsReverted(UndoRow row) =>
        database.IsTrue(
            row.Table.Exists(row.Key, All(ValuesOf(row).Select(static p => $"{p.Key} IS {p.Value} COLLATE BINARY")))
        );

    // Returns expressions for the columns to write. A required row gets all its references, because a cascade may have
    // changed them.
    private Dictionary<string, string> ValuesOf(UndoRow row)
    {
        ComparedTable table = row.Table;
        Dictionary<string, string> old = table.Read(table.Before, row.Key)!;
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string column in table.Columns)
        {
            if (!row.IsDeleted && !row.Changed.Contains(column) && row.References.All(to => to.Column != column))
            {
                continue;
            }

            values[column] = row.SourceOf(column) switch
            {
                { EarlierRowId: { } rowId } => Literal(rowId),
                { MayMove: true } source => $"coalesce({journal.NewRowIdOf(source)},{old[column]})",
                _ when row.HasSpareRowId && column == table.Before.RowId =>
                    $"coalesce({journal.NewRowIdOf(row)},{old[column]})",
                _ => old[column],
            };
        }

        return values;
    }

    private bool TryRun(UndoRow row, string sql, string check)
    {
        // RAISE(IGNORE) keeps what earlier triggers wrote, so a rejected row needs its own rollback.
        bool hasTriggers = triggers.HasActiveTriggers(row.Table);
        if (hasTriggers)
        {
            database.Execute("SAVEPOINT one_row");
        }

        SqliteException? error = database.TryExecute(sql);
        bool isApplied = error is null && database.IsTrue("changes()=1");
        if (hasTriggers)
        {
            database.Execute(isApplied ? "RELEASE one_row" : "ROLLBACK TO one_row; RELEASE one_row");
        }

        if (isApplied)
        {
            write(sql + check);
            return true;
        }

        _errors[row] =
            error is null ? "a trigger skips it with RAISE(IGNORE)"
            : row.IsDeleted && !row.MayMove && database.IsTrue(row.Table.Exists(row.Key))
                ? "a newer row uses the same key"
            : RawText.From(error.Message);
        return false;
    }
}
