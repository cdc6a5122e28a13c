using static Graft.Sqlite.UndoDatabase;

namespace Graft.Sqlite;

/// <summary>Compares one table across the databases from before the write, after the write, and now.</summary>
internal sealed class ComparedTable
{
    private const int BriefLengthMax = 100;

    private readonly UndoDatabase _database;
    private readonly Lazy<(long RowId, string Condition)?> _survivor;

    // The lowest rowid that the undo of a later write put back. Such a row is not a survivor.
    private readonly long? _lowestReinserted;

    internal ComparedTable(UndoDatabase database, string name, WriteHistory history, UndoJournal journal)
    {
        (_database, Name, Quoted) = (database, name, TableShape.Quoted(name));
        Before = TableVersion.Read(database, UndoDatabase.Before, name)!;
        After = TableVersion.Read(database, UndoDatabase.After, name);
        Now = TableVersion.Read(database, Current, name);
        Columns = [.. Before.Stored.Where(column => Now?.Stored.Contains(column) == true)];
        Identity = Before.HasHiddenRowId && !Before.IsKeyedByRowId ? [.. Before.Key, Before.RowId!] : Before.Key;
        Plan = new UndoTablePlan(RawText.Readable(name));
        _survivor = new(FindSurvivor);
        _lowestReinserted = journal.LowestReinserted(name);
        Evidence = new RowEvidence(database, this, history, journal);
    }

    internal string Name { get; }

    internal string Quoted { get; }

    internal TableVersion Before { get; }

    internal TableVersion? After { get; }

    internal TableVersion? Now { get; }

    /// <summary>The columns that are restored.</summary>
    internal string[] Columns { get; }

    /// <summary>
    /// The key, followed by a hidden rowid. The rowid counts only if the key contains NULL, which SQLite allows in
    /// several rows of a rowid table.
    /// </summary>
    internal string[] Identity { get; }

    /// <summary>The rows that the write deleted or changed, by <see cref="UndoRow.Name"/>.</summary>
    internal Dictionary<string, UndoRow> Rows { get; } = new(StringComparer.Ordinal);

    internal UndoTablePlan Plan { get; }

    internal IEnumerable<UndoRow> Restored => Rows.Values.Where(static row => row.Action == UndoAction.Restore);

    /// <summary>Whether rows can be matched between the three databases.</summary>
    internal bool IsComparable => HasSameKey(Now) && (After is null || HasSameKey(After));

    /// <summary>
    /// The highest row that has existed ever since the write, and a condition that it still exists. SQLite assigns a
    /// rowid above all existing ones (https://sqlite.org/autoinc.html), so it cannot have reused a lower one.
    /// </summary>
    internal (long RowId, string Condition)? Survivor => _survivor.Value;

    internal RowEvidence Evidence { get; }

    /// <summary>What the plan assumes about the table, as raw text.</summary>
    internal SortedSet<string> Assumptions { get; } = new(StringComparer.Ordinal);

    /// <summary>A condition that is true if the columns have exactly these values, whatever their collation.</summary>
    internal static string HasValues(IEnumerable<KeyValuePair<string, string>> values) =>
        All(
            values.Select(static pair =>
                pair.Value[0] is '\'' or 'X' or 'C' or 'N'
                    ? $"{pair.Key} IS {pair.Value} COLLATE BINARY"
                    : $"{pair.Key} IS {pair.Value} AND typeof({pair.Key})=typeof({pair.Value})"
            )
        );

    internal string NameOf(string[] key) =>
        string.Join(", ", Identity.Take(LengthOf(key)).Select((column, at) => $"{Before.NameOf(column)}={key[at]}"));

    internal string HasKey(string[] key) =>
        All(Identity.Take(LengthOf(key)).Select((column, at) => $"{column} IS {key[at]}"));

    /// <summary>A condition that the current table has a row with this key that satisfies another condition.</summary>
    internal string Exists(string[] key, string condition = "1") =>
        $"EXISTS (SELECT 1 FROM {Now!.From} WHERE {HasKey(key)} AND {condition})";

    /// <summary>Reads the literals of a row; null if the version has no such row.</summary>
    internal Dictionary<string, string>? Read(TableVersion? version, string[] key)
    {
        if (version is null)
        {
            return null;
        }

        string[] columns = [.. version.Stored, .. version.Generated];
        return _database
            .Literals($"SELECT {string.Join(',', columns)} FROM {version.From} WHERE {HasKey(key)}")
            .FirstOrDefault()
            ?.Zip(columns)
            .ToDictionary(static pair => pair.Second, static pair => pair.First, StringComparer.Ordinal);
    }

    /// <summary>A condition that a current row has these values in all columns that both have.</summary>
    internal string Matches(Dictionary<string, string> values) =>
        HasValues(values.Where(pair => Now!.Stored.Contains(pair.Key) && !IsHidden(pair.Key)));

    /// <summary>
    /// Like <see cref="Matches"/>, but compares only the length and both ends of a long value. This suffices to notice
    /// that a row was replaced after the plan, and keeps the script small.
    /// </summary>
    internal string Resembles(Dictionary<string, string> values)
    {
        List<string> conditions =
        [
            Matches(values.Where(static p => p.Value.Length <= BriefLengthMax).ToDictionary(StringComparer.Ordinal)),
        ];
        foreach ((string column, string value) in values)
        {
            if (value.Length > BriefLengthMax && Now!.Stored.Contains(column))
            {
                string[] digest = _database.Literals($"SELECT {Digest("v")} FROM (SELECT {value} AS v)").First();
                conditions.Add($"({Digest(column)}) IS ({string.Join(',', digest)})");
            }
        }

        return All(conditions);

        static string Digest(string of) =>
            $"length(CAST({of} AS BLOB)),substr(CAST({of} AS BLOB),1,16),substr(CAST({of} AS BLOB),-16)";
    }

    /// <summary>A condition that no client has written a row since it had these values.</summary>
    internal string IsUnchanged(Dictionary<string, string> values) =>
        All([
            Matches(values),
            .. from column in Now!.Stored
            where !values.ContainsKey(column) && !IsHidden(column)
            select $"{column} IS ({Now.Defaults[column]})",
        ]);

    /// <summary>A condition that no client has written or replaced a changed row since the plan.</summary>
    /// <remarks>
    /// If the key isn't the rowid, a REPLACE moves the row to a new rowid, and the update hook never reports the old
    /// one (https://sqlite.org/c3ref/update_hook.html).
    /// </remarks>
    internal string IsAsPlanned(string[] key)
    {
        string isUnchanged = IsUnchanged(Read(After, key)!);
        return
            Now is { HasHiddenRowId: true, IsKeyedByRowId: false }
            && _database.Integer($"SELECT {Now.RowId} FROM {Now.From} WHERE {HasKey(key)}") is { } rowId
            ? $"{isUnchanged} AND {Now.RowId}={Literal(rowId)}"
            : isUnchanged;
    }

    /// <summary>A condition that a row has the same unique text, such as an email address; null without one.</summary>
    internal string? HasUniqueText(Dictionary<string, string> values) =>
        values.Where(pair => Now!.Unique.Contains(pair.Key) && pair.Value[0] is '\'' or 'X' or 'C').ToArray()
            is { Length: > 0 } unique
            ? $"({string.Join(" OR ", unique.Select(static pair => HasValues([pair])))})"
            : null;

    /// <summary>Whether the AUTOINCREMENT sequence was past a rowid after the write, and still is.</summary>
    internal bool IsInSequence(long rowId) => After?.Sequence >= rowId && Now!.Sequence >= After.Sequence;

    /// <summary>
    /// Whether AUTOINCREMENT has kept SQLite from assigning a rowid again since the write. A migration that copies the
    /// table resets the sequence to the highest remaining rowid.
    /// </summary>
    internal bool IsReserved(long rowId) =>
        IsInSequence(rowId)
        && Now!.SchemaRow == After!.SchemaRow
        && Now.Stored.Take(After.Stored.Count).SequenceEqual(After.Stored, StringComparer.Ordinal);

    /// <summary>Returns the rows that the write may have moved to another key, where they still are.</summary>
    internal UndoRow[] FindRekeyedRows()
    {
        if (Plan.Added == 0 || !IsComparable || !Rows.Values.Any(static row => row.IsDeleted))
        {
            return [];
        }

        if (Evidence.MayAssignKeys && HasMovedRows())
        {
            // The update hook doesn't report the old key, so any row that is gone or was updated may have moved.
            return [.. Rows.Values.Where(row => row.IsDeleted || Evidence.MayBeUpdatedByWrite(row.Key))];
        }

        // A write can also move a row by deleting it and inserting a copy.
        // With overlapping keys, as in SET id=id-1, most of the moved rows look updated.
        string[] columns =
        [
            .. Before
                .Stored.Except(Identity, StringComparer.Ordinal)
                .Intersect(After!.Stored, StringComparer.Ordinal)
                .Take(200),
        ];
        return Twins("1").Length == 0 ? [] : Twins(Same(Before, "b", After, "a"));

        bool HasMovedRows() =>
            _database
                .Literals(
                    $"SELECT {string.Join(',', Identity)} FROM {After!.From} AS a WHERE NOT EXISTS (SELECT 1 FROM "
                        + $"{Before.From} AS b WHERE {SameKey("b", "a")}) "
                        + $"AND EXISTS (SELECT 1 FROM {Now!.From} AS n WHERE {SameKey("n", "a")})"
                )
                .Any(Evidence.MayBeUpdatedByWrite);

        string Values(string row) => string.Join("||','||", columns.Select(c => $"quote({row}.{c})").Append("''"));

        UndoRow[] Twins(string isOld) =>
            [
                .. _database
                    .Literals(
                        $"SELECT {string.Join(',', Identity)} FROM {Before.From} AS o WHERE {Values("o")} IN "
                            + $"(SELECT {Values("a")} FROM {After.From} AS a WHERE NOT EXISTS (SELECT 1 FROM "
                            + $"{Before.From} AS b WHERE {SameKey("b", "a")} AND {isOld}) "
                            + $"AND EXISTS (SELECT 1 FROM {Now!.From} AS n WHERE {SameKey("n", "a")}))"
                    )
                    .Select(key => Rows.GetValueOrDefault(NameOf(key)))
                    .OfType<UndoRow>(),
            ];
    }

    /// <summary>Whether most rows that existed before the write still have their value in a column.</summary>
    internal bool HasKeptValues(string column) =>
        _database.IsTrue(
            $"(SELECT avg(b.{column} IS n.{column}) FROM {Before.From} AS b JOIN {Now!.From} AS n "
                + $"ON {SameKey("n", "b")} WHERE coalesce(b.{column},n.{column}) NOT NULL)>0.5"
        );

    /// <summary>Fills <see cref="Rows"/>, and counts the rows that the write inserted.</summary>
    /// <param name="rowsMax">The number of rows after which the comparison stops.</param>
    internal void Compare(int rowsMax)
    {
        string keys = string.Join(',', Identity.Select(static column => $"b.{column}"));
        string match = $"SELECT 1 FROM {After?.From} AS a WHERE {SameKey("a", "b")}";
        Add($"SELECT {keys} FROM {Before.From} AS b{(After is null ? "" : $" WHERE NOT EXISTS ({match})")}", true);
        if (After is null)
        {
            return;
        }

        Add(
            $"SELECT {keys} FROM {Before.From} AS b WHERE EXISTS ({match} AND NOT ({Same(Before, "b", After, "a")}))",
            false
        );
        Plan.Added =
            Rows.Values.Count(static row => row.IsDeleted)
            + _database
                .Integer($"SELECT (SELECT count(*) FROM {After.From})-(SELECT count(*) FROM {Before.From})")
                .GetValueOrDefault();

        void Add(string query, bool isDeleted)
        {
            foreach (string[] key in _database.Literals(query).TakeWhile(_ => Rows.Count <= rowsMax))
            {
                bool isReplaced = !isDeleted && Evidence.IsReplacedByWrite(key) && HasOtherName(key) != false;
                if (!isDeleted && !isReplaced && Evidence.IsInsertedByWrite(key))
                {
                    isReplaced = Before.IsKeyedByRowId && HasOtherName(key) == true;
                    if (!isReplaced)
                    {
                        Assumptions.Add(
                            $"a row of {Name} that the write inserted again with the same key is the same row"
                        );
                    }
                }

                Rows.Add(
                    _database.Retain(NameOf(key)),
                    new UndoRow(this, key, isDeleted || isReplaced) { MayBeReplaced = isReplaced }
                );
            }
        }
    }

    /// <summary>Whether the write changed all unique text of a row beyond its case; null if there is none.</summary>
    internal bool? HasOtherName(string[] key)
    {
        if (Before.Unique.Count == 0)
        {
            return null;
        }

        Dictionary<string, string> before = Read(Before, key)!;
        Dictionary<string, string> after = Read(After, key)!;
        bool[] differences =
        [
            .. from column in Before.Unique
            let pair = (Old: before[column], New: after.GetValueOrDefault(column, "NULL"))
            where pair.Old[0] is '\'' or 'X' or 'C' && pair.New[0] is '\'' or 'X' or 'C'
            select !string.Equals(pair.Old, pair.New, StringComparison.OrdinalIgnoreCase),
        ];
        return differences.Length == 0 ? null : !differences.Contains(false);
    }

    internal bool HasSameKey(TableVersion? other) =>
        other is not null && Before.Key.Length > 0 && other.Key.SequenceEqual(Before.Key) && Identity.All(other.Has);

    private bool IsHidden(string column) => Now!.HasHiddenRowId && column == Now.RowId;

    private int LengthOf(string[] key) => key.Contains("NULL") ? key.Length : Before.Key.Length;

    private string SameKey(string left, string right)
    {
        string same = All(Before.Key.Select(column => $"{left}.{column} IS {right}.{column}"));
        string isComplete = All(Before.Key.Select(column => $"{right}.{column} NOT NULL"));
        return Identity.Length == Before.Key.Length
            ? same
            : $"{same} AND ({isComplete} OR {left}.{Before.RowId}={right}.{Before.RowId})";
    }

    private static string Same(TableVersion one, string left, TableVersion other, string right) =>
        All(
            from column in one.Stored.Skip(one.HasHiddenRowId ? 1 : 0)
            where other.Stored.Contains(column)
            select $"{left}.{column} IS {right}.{column} COLLATE BINARY "
                + $"AND typeof({left}.{column})=typeof({right}.{column})"
        );

    private (long, string)? FindSurvivor()
    {
        if (After is null || !IsComparable || !Before.IsKeyedByRowId)
        {
            return null;
        }

        string same = string.Join(
            " OR ",
            [
                $"({Same(After, "a", Now!, "n")})",
                .. from column in Now!.Unique
                where After.Has(column)
                select $"(a.{column}=n.{column} COLLATE BINARY AND typeof(a.{column}) IN ('text','blob'))",
            ]
        );
        string rowId = Before.RowId!;
        string query =
            $"SELECT a.{rowId} FROM {After.From} AS a JOIN {Now.From} AS n ON n.{rowId}=a.{rowId} "
            + $"WHERE ({same}) AND a.{rowId}<{Literal(_lowestReinserted ?? long.MaxValue)} ORDER BY a.{rowId} DESC";
        if (_database.Literals(query).FirstOrDefault(row => !Evidence.IsInsertedBy(row, ulong.MaxValue)) is not { } key)
        {
            return null;
        }

        long highest = IntegerOf(key[0])!.Value;
        Dictionary<string, string> values = Read(After, key)!;
        return (highest, Exists(key, $"({Resembles(values)} OR {HasUniqueText(values) ?? "0"})"));
    }
}
