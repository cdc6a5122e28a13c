using System.Globalization;
using static Graft.Sqlite.UndoDatabase;

namespace Graft.Sqlite;

/// <summary>Reads and writes the table in which undos are recorded, and the side tables of skipped rows.</summary>
/// <remarks>
/// A restored row that was changed afterwards looks like a later row with a reused rowid, so only a record can keep a
/// second undo from duplicating it. Each run has one row with an empty table name, and one for each row that it
/// renumbered or skipped. The script also looks up new rowids here, because they are assigned when it runs. A row in
/// which <c>saved</c> is NULL holds the lowest rowid that a run inserted into a table. In the row of a run,
/// <c>new_rowid</c> is the last entry that the plan took into account, until the later entries have been checked.
/// </remarks>
internal sealed class UndoJournal
{
    internal const string Table = "graft_undo";

    /// <summary>The reason for skipping a row that a client wrote between the plan and the script.</summary>
    internal const string ConcurrentWrite = "it was written during the undo";

    private readonly Dictionary<(string Table, string Row), (long? RowId, bool IsSaved)> _earlier = [];
    private readonly UndoDatabase _database;
    private readonly List<string> _laterWrites = [];
    private readonly HashSet<string> _withOlderRows = new(StringComparer.Ordinal);
    private readonly long _runsOfAllWrites;
    private readonly ulong _entry;
    private readonly string _write;
    private readonly long _run = 1;

    internal UndoJournal(UndoDatabase database, UndoRequest request)
    {
        (_database, _entry) = (database, request.Entry);
        _write = string.Create(CultureInfo.InvariantCulture, $"'{_entry}@{request.Time.ToUnixTimeMilliseconds()}'");
        if (TableVersion.Read(database, Current, Table) is null)
        {
            return;
        }

        // Indexes start again in a new cluster, and clocks can be wrong, so either order counts.
        foreach (string[] run in database.Texts($"SELECT entry FROM {Table} WHERE table_name=''"))
        {
            _runsOfAllWrites++;
            if (
                run[0].Split('@') is [string entry, string time]
                && (IntegerOf(entry) > (long)_entry || IntegerOf(time) > request.Time.ToUnixTimeMilliseconds())
            )
            {
                _laterWrites.Add(SqlLiteral.Of(run[0]));
            }
        }

        string known = TableVersion.Read(database, After, Table) is null ? "" : $" EXCEPT {InsertsIn(After)}";
        List<string[]> runs = [.. database.Texts(InsertsIn(Current) + known)];
        RunsSinceWrite = runs.Count(static run => run[1].Length == 0);
        _withOlderRows.UnionWith(
            from run in runs
            where SqlLiteral.Of(run[0]) != _write && !_laterWrites.Contains(SqlLiteral.Of(run[0]))
            select run[1]
        );
        string query = $"SELECT table_name,row_key,new_rowid,saved,run FROM {Table} WHERE entry={_write}";
        foreach (string[] row in database.Texts(query))
        {
            _run = Math.Max(_run, IntegerOf(row[4]).GetValueOrDefault() + 1);
            _earlier[(row[0], row[1])] = (IntegerOf(row[2]), row[3] == "1");
            if (row[0].Length == 0 && IntegerOf(row[2]) is { } planned)
            {
                UncheckedAfter = Math.Min(UncheckedAfter ?? ulong.MaxValue, (ulong)planned);
            }
        }
    }

    /// <summary>The number of undos, of any write, that were committed after this write.</summary>
    internal int RunsSinceWrite { get; }

    /// <summary>
    /// The entry after which an earlier run for this write may have missed a client's write; null if all runs have
    /// passed their check.
    /// </summary>
    internal ulong? UncheckedAfter { get; }

    /// <summary>A statement that fails if the database has no record of an undo of this write.</summary>
    internal string RequireRun => Require($"EXISTS (SELECT 1 FROM {Table} WHERE entry={_write} AND table_name='')");

    /// <summary>A condition for the journal rows of this run.</summary>
    internal string OfRun => $"entry={_write} AND run={Literal(_run)}";

    /// <summary>Records the run. Fails if another undo has run since the plan.</summary>
    internal string Begin =>
        $"CREATE TABLE IF NOT EXISTS {Table}(entry TEXT, table_name TEXT, row_key TEXT, run INTEGER, "
        + "new_rowid INTEGER, reason TEXT, saved INTEGER, PRIMARY KEY (entry, table_name, row_key)) WITHOUT ROWID;\n"
        + Require($"(SELECT count(*) FROM {Table} WHERE table_name='')={Literal(_runsOfAllWrites)}")
        + $"INSERT INTO {Table} VALUES({_write},'','run {Literal(_run)}',{Literal(_run)},NULL,NULL,NULL);\n";

    /// <summary>Sets the value that <see cref="UncheckedAfter"/> takes from a run.</summary>
    internal static string MarkUnchecked(string run, ulong? after) =>
        $"UPDATE {Table} SET new_rowid={(after is { } entry ? Literal((long)entry) : "NULL")} "
        + $"WHERE {run} AND table_name='';\n";

    internal static string OutcomeQuery(string run, string[]? last) =>
        $"SELECT table_name,row_key,new_rowid,reason FROM {Table} WHERE {run} AND saved=0 AND "
        + $"(table_name,row_key)>({SqlLiteral.Of(last?[0] ?? "")},{SqlLiteral.Of(last?[1] ?? "")}) "
        + "ORDER BY table_name,row_key LIMIT 2000";

    /// <summary>Marks the row if an earlier run restored it.</summary>
    internal void Recall(UndoRow row)
    {
        bool isListed = _earlier.TryGetValue((row.Table.Name, row.Name), out (long? RowId, bool) found);
        if (_run > 1 && (!isListed || found.RowId is not null))
        {
            (row.Action, row.EarlierRowId) = (UndoAction.RestoredEarlier, found.RowId);
        }
    }

    /// <summary>Returns the lowest rowid that the undos of later writes inserted into a table.</summary>
    internal long? LowestReinserted(string table) => OfLaterWrites("min(new_rowid)", table, "saved IS NULL");

    /// <summary>Returns the new rowid that the undo of a later write gave to the row with this key.</summary>
    internal long? LaterRowIdOf(ComparedTable table, string[] key)
    {
        string isMoved = $"row_key={SqlLiteral.Of(table.NameOf(key))} AND new_rowid NOT NULL";
        const string Index = "CAST(entry AS INTEGER)";

        // If the rowid was reused before that write, its undo moved the newer row.
        return
            OfLaterWrites($"min({Index})", table.Name, isMoved) is { } first
            && !table.Evidence.IsInsertedBy(key, (ulong)first - 1)
            ? OfLaterWrites("min(new_rowid)", table.Name, $"{isMoved} AND {Index}={Literal(first)}")
            : null;
    }

    /// <summary>Returns the new rowids that any undo has assigned in a table.</summary>
    internal HashSet<long> NewRowIdsIn(string table) =>
        _runsOfAllWrites == 0
            ? []
            :
            [
                .. _database
                    .Texts($"SELECT new_rowid FROM {Table} WHERE table_name={SqlLiteral.Of(table)} AND saved=0")
                    .Select(static row => IntegerOf(row[0]))
                    .OfType<long>(),
            ];

    /// <summary>Whether the undo of an earlier write has inserted rows into a table since this write.</summary>
    internal bool HasRestoredOlderRows(string table) => _withOlderRows.Contains(table);

    /// <summary>Records the lowest rowid that this run inserts into a table; empty if it inserts none.</summary>
    internal string RecordInserts(ComparedTable table) =>
        table.Before.IsKeyedByRowId
        && table.Restored.Where(static row => row.IsDeleted).Min(static row => IntegerOf(row.Key[0])) is { } lowest
            ? $"INSERT INTO {Table} VALUES({_write},{SqlLiteral.Of(table.Name)},'run {Literal(_run)}',"
                + $"{Literal(_run)},{Literal(lowest)},NULL,NULL);\n"
            : "";

    internal bool IsSaved(UndoRow row) => _earlier.GetValueOrDefault((row.Table.Name, row.Name)).IsSaved;

    internal string SideTableOf(ComparedTable table) =>
        string.Create(CultureInfo.InvariantCulture, $"{Table}_{_entry}_{table.Name}");

    /// <summary>Creates the side table. Its columns have no type, so that values are stored unchanged.</summary>
    internal string CreateSideTable(ComparedTable table) =>
        $"CREATE TABLE IF NOT EXISTS {TableShape.Quoted(SideTableOf(table))}("
        + string.Join(',', SideColumns(table).Select(column => TableShape.Quoted(table.Before.NameOf(column))))
        + $",{Table}_row PRIMARY KEY,{Table}_reason);\n";

    /// <summary>Copies a skipped row to its side table.</summary>
    internal string Save(UndoRow row)
    {
        Dictionary<string, string> values = row.Table.Read(row.Table.Before, row.Key)!;
        string reason = SqlLiteral.Of(row.Reason!);

        // The saved references are the old ones, which may now lead to another row.
        string moves = string.Concat(
            from column in row.References.Select(static to => to.Column).Distinct(StringComparer.Ordinal)
            let source = row.SourceOf(column)
            where source is { MayMove: true } or { EarlierRowId: not null }
            let text = SqlLiteral.Of($"; the row that {row.Table.Before.NameOf(column)} references has the new rowid ")
            select $"||coalesce({text}||{(source.EarlierRowId is { } id ? Literal(id) : NewRowIdOf(source))},'')"
        );
        return $"REPLACE INTO {TableShape.Quoted(SideTableOf(row.Table))} VALUES("
            + string.Join(',', SideColumns(row.Table).Select(column => values[column]))
            + $",{SqlLiteral.Of(row.Name)},{reason}{moves});\nREPLACE INTO {Table} "
            + $"VALUES({Head(row)},NULL,{reason},1);\n";
    }

    /// <summary>Removes the record of a row that an earlier run skipped; empty if there is none.</summary>
    internal string Forget(UndoRow row, bool hasSideTable) =>
        row.Action is UndoAction.Restore or UndoAction.Present && _earlier.ContainsKey((row.Table.Name, row.Name))
            ? $"DELETE FROM {Table} WHERE {Of(row)};\n"
                + (
                    hasSideTable
                        ? $"DELETE FROM {TableShape.Quoted(SideTableOf(row.Table))} "
                            + $"WHERE {Table}_row={SqlLiteral.Of(row.Name)};\n"
                        : ""
                )
            : "";

    /// <summary>Records a row as skipped if the preceding statement changed nothing.</summary>
    internal string SkipIfMissed(UndoRow row) =>
        $"INSERT INTO {Table} SELECT {Head(row)},NULL,'{ConcurrentWrite}',0 WHERE changes()=0;\n";

    /// <summary>Assigns consecutive new rowids to those of the rows whose rowid is in use.</summary>
    /// <param name="table">The table.</param>
    /// <param name="rows">Rows of the table.</param>
    /// <param name="floors">Expressions for values that the new rowids must exceed.</param>
    internal string Renumber(ComparedTable table, IEnumerable<UndoRow> rows, IEnumerable<string> floors)
    {
        (string name, string rowId) = (SqlLiteral.Of(table.Name), table.Before.RowId!);
        string highest = string.Join(
            ',',
            floors
                .Append($"(SELECT max({rowId}) FROM {table.Now!.From})")
                .Append($"(SELECT max(new_rowid) FROM {Table} WHERE {OfRun} AND table_name={name})")
                .Select(static floor => $"coalesce({floor},0)")
        );
        return $"INSERT INTO {Table} SELECT {_write},{name},{SqlLiteral.Of($"{table.Before.NameOf(rowId)}=")}||{rowId},"
            + $"{Literal(_run)},max({highest})+row_number() OVER (ORDER BY {rowId}),NULL,0 FROM {table.Now.From} "
            + $"WHERE {rowId} IN ({string.Join(',', rows.Select(static row => row.Key[^1]))});\n";
    }

    /// <summary>An expression for a row's new rowid, which is NULL if the row keeps its rowid.</summary>
    internal string NewRowIdOf(UndoRow row)
    {
        string name = $"{row.Table.Before.NameOf(row.Table.Before.RowId!)}={row.Key[^1]}";
        return $"(SELECT new_rowid FROM {Table} WHERE {Of(row, name)})";
    }

    private static string InsertsIn(string schema) =>
        $"SELECT entry,table_name,run FROM {schema}.{Table} WHERE saved IS NULL";

    private static IEnumerable<string> SideColumns(ComparedTable table) =>
        table.Before.Stored.Skip(table.Before.HasHiddenRowId && table.Before.Stored.Count > 1 ? 1 : 0);

    private long? OfLaterWrites(string value, string table, string condition) =>
        _laterWrites.Count == 0
            ? null
            : _database.Integer(
                $"SELECT {value} FROM {Table} WHERE entry IN ({string.Join(',', _laterWrites)}) "
                    + $"AND table_name={SqlLiteral.Of(table)} AND {condition}"
            );

    private string Of(UndoRow row, string? name = null) =>
        $"entry={_write} AND table_name={SqlLiteral.Of(row.Table.Name)} AND row_key={SqlLiteral.Of(name ?? row.Name)}";

    private string Head(UndoRow row) =>
        $"{_write},{SqlLiteral.Of(row.Table.Name)},{SqlLiteral.Of(row.Name)},{Literal(_run)}";
}
