using static Graft.Sqlite.UndoDatabase;

namespace Graft.Sqlite;

/// <summary>Creates the tables that the write dropped, and reports the losses that an undo cannot repair.</summary>
internal sealed class SchemaChanges(UndoDatabase database)
{
    private const string OfUser = "substr(name,1,7) NOT IN ('_graft_','sqlite_')";

    private readonly Dictionary<string, string> _renamed = new(StringComparer.Ordinal);

    /// <summary>The folded names of the tables that are created again.</summary>
    internal HashSet<string> Recreated { get; } = new(StringComparer.Ordinal);

    /// <summary>The statements that create those tables and their indexes. They have run on the copy.</summary>
    internal List<string> Creation { get; } = [];

    /// <summary>The statements that create the triggers of those tables, once the rows are back.</summary>
    internal List<string> Triggers { get; } = [];

    /// <summary>A statement that fails if a table or trigger is added or altered, with unplanned effects.</summary>
    internal string Guard { get; } = GuardOf(database);

    /// <summary>Creates a table in the copy if the write dropped it and its name is still free.</summary>
    internal void RecreateIfDropped(DumpedTable table)
    {
        if (Exists(After, table.Name))
        {
            return;
        }

        if (NewNameOf(table) is { } renamed)
        {
            _renamed[table.Name] = renamed;
            return;
        }

        if (Exists(Current, table.Name))
        {
            return;
        }

        Recreated.Add(RawText.Key(table.Name));
        string name = SqlLiteral.Of(table.Name);
        string[][] objects =
        [
            .. database.Texts(
                $"SELECT type, name, sql FROM {Before}.sqlite_master WHERE tbl_name={name} COLLATE NOCASE "
                    + "AND sql NOT NULL ORDER BY type<>'table', rowid"
            ),
        ];
        foreach (string[] found in objects.Where(found => !Exists(Current, found[1])))
        {
            // The stored text of an index can end with a comment.
            (found[0] == "trigger" ? Triggers : Creation).Add(
                $"{found[2]}{(found[2].Contains("--", StringComparison.Ordinal) ? "\n" : "")};\n"
            );
            if (found[0] != "trigger")
            {
                database.Execute(found[2]);
            }
        }

        if (TableVersion.Read(database, Before, table.Name)!.Sequence is > 0 and long sequence)
        {
            Creation.Add($"INSERT INTO sqlite_sequence VALUES({name},{Literal(sequence)});\n");
            database.Execute(Creation[^1]);
        }
    }

    /// <summary>Compares a table's rows, as far as the schema allows.</summary>
    internal void Compare(ComparedTable table, int rowsMax)
    {
        table.Plan.IsRecreated = Recreated.Contains(RawText.Key(table.Name));
        if (_renamed.TryGetValue(table.Name, out string? renamed))
        {
            table.Plan.Omit($"the write renamed the table to {renamed}; use ALTER TABLE to rename it back");
            return;
        }

        if (!table.HasSameKey(table.After ?? table.Before))
        {
            if (table.After?.Sql != table.Before.Sql || HasLostRows("*", table.Quoted, After))
            {
                table.Plan.Omit("rows can't be compared, because the table has no usable key or the write changed it");
            }

            return;
        }

        table.Compare(rowsMax);
        string[] dropped = [.. table.Before.Stored.Where(column => table.After?.Has(column) == false)];
        if (dropped.Length > 0)
        {
            table.Plan.Omit($"the write dropped or renamed {Describe(table, dropped)}, which undo can't restore");
        }
    }

    /// <summary>Reports the constraints that the write removed from a table, unless they are back.</summary>
    internal static void ReportRemovedConstraints(ComparedTable table)
    {
        if (table.After is not { } after || after.Sql == table.Before.Sql)
        {
            return;
        }

        HashSet<string> kept =
        [
            with(StringComparer.Ordinal),
            .. new TableDefinition(after.Sql).Constraints.Keys,
            .. new TableDefinition(table.Now?.Sql ?? "").Constraints.Keys,
        ];
        foreach ((string key, (string? column, string sql)) in new TableDefinition(table.Before.Sql).Constraints)
        {
            if (!kept.Contains(key) && (column is null || (after.Has(column) && table.Before.Has(column))))
            {
                string of = column is null ? "" : $" of the column {table.Before.NameOf(column)}";
                table.Plan.Omit($"the write removed or redefined the constraint {sql}{of}, which undo can't restore");
            }
        }
    }

    /// <summary>Skips the rows that no longer fit into their table.</summary>
    internal static void SkipUnfitRows(ComparedTable table)
    {
        string[] missing = [.. table.Before.Stored.Except(table.Columns, StringComparer.Ordinal)];
        string? reason =
            table.Now is null ? "the table was dropped or renamed later"
            : !table.IsComparable ? "the table's primary key has changed"
            : missing.Length > 0 && !table.Now.Stored.All(table.Before.Has)
                ? $"{Describe(table, missing)} may have been renamed"
            : null;
        foreach (UndoRow row in table.Restored)
        {
            if (reason is not null && (row.IsDeleted || !table.IsComparable))
            {
                row.Skip(reason);
            }
        }

        // The rows of a table that the write dropped belong in any table that has taken its place.
        if (table.After is not null && table.Evidence.Replacement is { } replacement)
        {
            foreach (UndoRow row in table.Restored)
            {
                row.Skip(replacement);
            }
        }

        if (table.IsComparable && table.Restored.Any() && ReusedNames(table) is { Length: > 0 } reused)
        {
            foreach (UndoRow row in table.Restored)
            {
                row.Skip($"{Describe(table, reused)} may have been dropped or renamed, and the name used again");
            }
        }

        string[] later = [.. missing.Where(column => table.After?.Has(column) != false)];
        if (later.Length > 0 && table.Restored.Any())
        {
            table.Plan.Omit($"undo can't restore {Describe(table, later)}, which a later write dropped or renamed");
        }
    }

    /// <summary>Reports the indexes, triggers and views that the write dropped or redefined.</summary>
    internal void ReportDroppedObjects(Func<string, UndoTablePlan> planOf)
    {
        string query =
            $"SELECT type, name, tbl_name, sql FROM {Before}.sqlite_master WHERE type<>'table' AND sql NOT NULL AND "
            + $"{OfUser} AND sql NOT IN (SELECT sql FROM {After}.sqlite_master WHERE sql NOT NULL) "
            + $"AND name NOT GLOB '{UndoGuard.Prefix}*' "
            + "AND sql NOT IN (SELECT sql FROM main.sqlite_master WHERE sql NOT NULL)";
        foreach (string[] found in database.Texts(query))
        {
            string change = Exists(After, found[1]) ? "redefined" : "dropped";
            planOf(found[2]).Omit($"the write {change} the {found[0]} {found[1]}, which undo doesn't create again");
        }
    }

    /// <summary>Returns what a virtual table lacks once the rows are restored in the copy; null if nothing.</summary>
    /// <param name="table">The table as it was before the write.</param>
    /// <param name="isMaintained">Whether triggers of restored rows write to the table.</param>
    /// <param name="hasRestoredContent">Whether rows are restored in the table's external content table.</param>
    internal string? LossOf(DumpedTable table, bool isMaintained, bool hasRestoredContent)
    {
        const string Lost = "the write deleted or changed rows of this virtual table, which undo can't restore";
        if (!Exists(After, table.Name))
        {
            return "the write dropped or renamed this virtual table, which undo can't restore";
        }

        if (
            table.Virtual!.IsOfExtension
            && table.Storage.Exists(each => !Exists(After, each.Name) || HasLostRows("*", each.Quoted, After))
        )
        {
            return "the write changed this table of an extension, which undo can't restore";
        }

        if (!table.Virtual.IsStored)
        {
            return null;
        }

        if (table.Virtual.Content is null)
        {
            bool isLost = isMaintained
                ? HasLostRows("*", table.Quoted, After, Current)
                : HasLostRows("rowid,*", table.Quoted, After);
            return isLost ? Lost : null;
        }

        string? shadow = Array.Find(["docsize", "segdir", "data"], end => Exists(Before, $"{table.Name}_{end}"));
        return isMaintained ? null
            : hasRestoredContent ? "no trigger maintains this full-text index, so rebuild it after the undo"
            : shadow is not null && HasLostRows("*", TableShape.Quoted($"{table.Name}_{shadow}"), After) ? Lost
            : null;
    }

    // ALTER TABLE only appends columns. A column that now follows a newer one is therefore another column with the same
    // name, unless its values show that a migration copied the table.
    private static string[] ReusedNames(ComparedTable table)
    {
        (List<string> before, List<string> now) = (table.Before.Stored, table.Now!.Stored);
        return
        [
            .. from column in table.Columns.Except(table.Identity, StringComparer.Ordinal)
            let earlier = before.Take(before.IndexOf(column))
            where
                table.Evidence.IsLost(column)
                || (
                    now.Take(now.IndexOf(column)).Except(earlier, StringComparer.Ordinal).Any()
                    && !table.HasKeptValues(column)
                )
            select column,
        ];
    }

    private static string Describe(ComparedTable table, string[] columns) =>
        $"the column{(columns.Length > 1 ? "s" : "")} {string.Join(", ", columns.Select(table.Before.NameOf))}";

    private static string GuardOf(UndoDatabase database)
    {
        const string Definitions = $"FROM sqlite_master WHERE type IN ('table','trigger') AND {OfUser}";
        IEnumerable<string> known = database.Literals($"SELECT sql {Definitions}").Select(static row => row[0]);
        return Require($"NOT EXISTS (SELECT 1 {Definitions} AND sql NOT IN ({string.Join(',', known)}))");
    }

    private bool Exists(string schema, string name) =>
        database.IsTrue(
            $"EXISTS (SELECT 1 FROM {schema}.sqlite_master WHERE name={SqlLiteral.Of(name)} COLLATE NOCASE)"
        );

    private bool HasLostRows(string columns, string table, params string[] schemas)
    {
        IEnumerable<string> parts = schemas.Prepend(Before).Select(schema => $"SELECT {columns} FROM {schema}.{table}");
        try
        {
            return database.Texts($"{string.Join(" EXCEPT ", parts)} LIMIT 1").Any();
        }
        catch (SqliteException exception) when (exception.Code == ResultCode.Error)
        {
            // The table was created again with other columns.
            return true;
        }
    }

    // A renamed table has a new name, and the same columns and rows.
    private string? NewNameOf(DumpedTable table)
    {
        List<string> columns = TableVersion.Read(database, Before, table.Name)!.Stored;
        return database
            .Texts(
                $"SELECT name FROM {After}.sqlite_master WHERE type='table' "
                    + $"AND name NOT IN (SELECT name FROM {Before}.sqlite_master)"
            )
            .Select(static row => row[0])
            .FirstOrDefault(name =>
                TableVersion.Read(database, After, name) is { } other
                && other.Stored.SequenceEqual(columns, StringComparer.Ordinal)
                && !database.IsTrue(
                    $"EXISTS (SELECT {string.Join(',', columns)} FROM {Before}.{table.Quoted} "
                        + $"EXCEPT SELECT {string.Join(',', columns)} FROM {other.From})"
                )
            );
    }
}
