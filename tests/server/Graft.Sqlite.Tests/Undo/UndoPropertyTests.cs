using System.Globalization;
using Graft.Testing;
using static Graft.Sqlite.Tests.UndoWorkload;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Generates a schema, a mistake and later writes, and checks the undo against a model that tracks rows by their tags
/// instead of their keys.
/// </summary>
public sealed class UndoPropertyTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(UndoEvidence.None)]
    [InlineData(UndoEvidence.Hooks)]
    [InlineData(UndoEvidence.Replay)]
    public void An_undo_does_what_its_plan_shows_and_keeps_every_later_write(UndoEvidence evidence)
    {
        int count = Setting("GRAFT_UNDO_CASES")
            ?? TestTier.Size(evidence == UndoEvidence.Replay ? 6 : 25, all: 40, soak: 400);
        int first = Setting("GRAFT_UNDO_SEED") ?? 1;

        string[] findings =
        [
            .. Enumerable.Range(first, count).Select(seed => Run(seed, evidence)).OfType<string>().Take(3),
        ];

        Assert.True(findings.Length == 0, string.Join("\n\n", findings));
    }

    /// <summary>These cases fail if a replaced parent is accepted, or if a child doesn't follow a new rowid.</summary>
    [Theory]
    [InlineData(10)]
    [InlineData(198)]
    [InlineData(209)]
    public void Restored_rows_keep_their_owner_when_rowids_are_reused(int seed) => Assert.Null(Run(seed));

    [Fact]
    public void A_row_whose_reference_was_set_to_null_does_not_count_as_replaced() => Assert.Null(Run(629));

    [Theory]
    [InlineData(516)]
    [InlineData(6841)]
    public void A_later_statement_can_exclude_the_changed_rows_of_a_table_without_rowids(int seed) =>
        Assert.Null(Run(seed, UndoEvidence.Hooks));

    [Fact]
    public void A_second_undo_can_renumber_a_row_that_the_first_one_skipped() => Assert.Null(Run(45));

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(834)]
    [InlineData(1193)]
    public void A_dropped_table_that_restricts_its_own_deletes_is_restored(int seed) =>
        Assert.Null(Run(seed, UndoEvidence.Replay));

    internal static int? Setting(string name) =>
        Environment.GetEnvironmentVariable(name) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    // Returns the finding, with the SQL that reproduces it.
    private static string? Run(int seed, UndoEvidence evidence = UndoEvidence.None)
    {
        var random = new Random(seed);
        bool enforcesKeys = random.Next(5) > 0;
        using var files = new UndoFiles(evidence, seed, enforcesKeys);
        var workload = new UndoWorkload(random, files, enforcesKeys);
        try
        {
            Run(random, files, workload, enforcesKeys);
            return null;
        }
        catch (Exception failure) when (failure is Xunit.Sdk.XunitException or DatabaseFileException or SqliteException)
        {
            return $"seed {seed}, foreign keys {enforcesKeys}: {failure.Message}\n{workload.Log}";
        }
    }

    private static void Run(Random random, UndoFiles files, UndoWorkload workload, bool enforcesKeys)
    {
        // Rows that are only deleted, with only new rows written afterwards, can all be restored.
        bool isBenign = enforcesKeys && random.Next(4) == 0;
        Func<string> later = isBenign ? workload.Insert : workload.Later;
        var before = new State(files, workload);
        workload.Log.Append("-- mistake\n");
        files.Mistake(() => workload.Write(isBenign ? workload.Delete() : workload.Mistake()));
        var after = new State(files, workload);
        workload.Log.Append("-- later\n");
        int attempts = random.Next(7);
        int writes = WriteSome(attempts);
        UndoPlan plan = files.Plan();
        workload.Log.Append("-- between the plan and the script\n");
        var planned = new State(files, workload);
        int races = WriteSome(Math.Max(0, random.Next(-2, 4)));
        State live = races == 0 ? planned : new State(files, workload);
        if (files.TryWrite(files.Script) is { } error)
        {
            Assert.True(races > 0, $"the script failed without a concurrent write: {error}");
            (plan, planned, writes, races) = (files.Plan(), live, writes + races, 0);
            Assert.Null(files.TryWrite(files.Script));
        }

        int differences = files.RecordOutcome(plan);
        var result = new State(files, workload);

        Assert.True(races > 0 || differences == 0, "the outcome differs from the plan");
        foreach (Table table in workload.Tables)
        {
            UndoTablePlan shown = plan.Tables.FirstOrDefault(one => one.Name == table.Name) ?? new(table.Name);
            CheckRows(files, table, shown, (before, after, planned, live, result));
            CheckRowIds(table, shown, before, live, enforcesKeys);
        }

        string reasons = string.Join(
            "; ",
            plan.Tables.SelectMany(t => t.Skipped.Select(s => $"{s}").Append(t.Omission))
        );

        // The log doesn't show which rows of a WITHOUT ROWID table a later statement wrote, even one that failed.
        bool isUntraceable =
            attempts + writes > 0
            && plan.Tables.Any(shown =>
                shown.Skipped.Exists(static row => row.Reason == RowEvidence.UntraceableWrite)
                && files.Query($"SELECT 1 FROM pragma_table_list({SqlLiteral.Of(shown.Name)}) WHERE wr").Count > 0
            );
        Assert.True(
            plan.IsComplete || isUntraceable || (!isBenign && (writes + races > 0 || !enforcesKeys)),
            $"needlessly skipped: {reasons}"
        );
        Assert.Equal(live.AuditRows, result.AuditRows);
        Assert.Equal(live.Schema.Union(before.Schema.Except(after.Schema)).Order(), result.Schema.Order());
        Assert.True(!enforcesKeys || files.Query("PRAGMA foreign_key_check").Count == 0, "a foreign key is violated");
        foreach (string[] index in files.Query("SELECT name FROM sqlite_master WHERE sql LIKE '%USING fts5%'"))
        {
            files.Live.Execute($"INSERT INTO {index[0]}({index[0]},rank) VALUES ('integrity-check',1)");
        }

        // A second undo may restore rows that were skipped, but never a row that was restored and has changed since.
        workload.Log.Append("-- before the second undo\n");
        WriteSome(random.Next(3));
        live = new State(files, workload);
        UndoPlan second = files.Plan();
        Assert.Null(files.TryWrite(files.Script));
        result = new State(files, workload);
        Assert.True(!plan.HasChanges || second.RestoredRows <= plan.SkippedRows, "the second undo repeats the first");
        foreach (Row row in result.Rows.Values.Where(row => !live.Rows.ContainsKey(row.Tag)))
        {
            Assert.True(row.Owner == before.Rows[row.Tag].Owner || !enforcesKeys, $"second undo: {row} changed owner");
        }

        int WriteSome(int count) => Enumerable.Range(0, count).Count(_ => workload.Write(later()) is null);
    }

    private static void CheckRows(
        UndoFiles files,
        Table table,
        UndoTablePlan shown,
        (State Before, State After, State Planned, State Live, State Result) states
    )
    {
        (long inserted, long updated) = (0, 0);
        foreach (string tag in states.Before.TagsOf(table).Union(states.Live.TagsOf(table)))
        {
            Row? before = states.Before.Rows.GetValueOrDefault(tag);
            Row? after = states.After.Rows.GetValueOrDefault(tag);
            Row? planned = states.Planned.Rows.GetValueOrDefault(tag);
            Row? live = states.Live.Rows.GetValueOrDefault(tag);
            Row? result = states.Result.Rows.GetValueOrDefault(tag);
            bool isAffected = before is not null && before.Stored != after?.Stored;
            bool isSkipped = isAffected && shown.Skipped.Exists(row => row.Row == before!.Key);
            if (!isAffected || isSkipped || after?.Stored != live?.Stored || after?.Stored != planned?.Stored)
            {
                Assert.True(live?.Stored == result?.Stored, $"{live} became {result}");
                Assert.True(
                    !isAffected || isSkipped || planned?.Stored == before!.Stored,
                    $"{before} is neither restored nor named"
                );

                // A row keeps its parent. An orphan may get back its old parent, or the one with its natural key.
                bool isNatural = table.To is ["code"] || table.Parent?.Kind is KeyKind.Text or KeyKind.WithoutRowId;
                Assert.True(
                    live?.Owner == result?.Owner
                        || (live?.Owner is null && (isNatural || (before ?? result)?.Owner == result?.Owner)),
                    $"{live} was attached to {result?.Owner}"
                );
            }
            else
            {
                Assert.True(result is not null, $"{before} is neither restored nor named");
                Assert.True(before!.Values == result.Values, $"{before} was restored as {result}");
                Assert.True(
                    before.Owner == result.Owner || (after is not null && before.Reference == after.Reference),
                    $"{before} was restored as {result}"
                );
                string key = shown.NewRowIds.TryGetValue(before.Key, out long id) ? $"{table.Key[0]}={id}" : before.Key;
                Assert.True(table.Kind >= KeyKind.Shared || key == result.Key, $"{before} has the key of {result}");
                (inserted, updated) = after is null ? (inserted + 1, updated) : (inserted, updated + 1);
            }

            if (isSkipped && planned?.Stored == live?.Stored)
            {
                string query = $"SELECT {State.Columns} FROM {TableShape.Quoted(shown.SideTable!)} WHERE tag={tag}";
                Assert.Equal(before!.Values, string.Join('|', Assert.Single(files.Query(query, asLiterals: true))));
            }
        }

        Assert.Equal((inserted, updated), (shown.Inserted, shown.Updated));
        Assert.Empty(states.Result.TagsOf(table).Except(states.Before.TagsOf(table)).Except(states.Live.TagsOf(table)));
    }

    private static void CheckRowIds(Table table, UndoTablePlan shown, State before, State live, bool enforcesKeys)
    {
        // A rowid that isn't the key has no meaning to the model.
        if (
            shown.NewRowIds.Keys.All(row =>
                table.Kind != KeyKind.Hidden && row.StartsWith("rowid=", StringComparison.Ordinal)
            )
        )
        {
            return;
        }

        Assert.True(table.Kind is KeyKind.RowId or KeyKind.Hidden, $"a key of {table.Name} was invented");
        Assert.Empty(shown.NewRowIds.Keys.Except(live.TagsOf(table).Select(tag => live.Rows[tag].Key)));
        long highest = live
            .Rows.Values.Concat(before.Rows.Values)
            .Where(row => row.Table == table.Name)
            .Max(static row => long.Parse(row.Key.Split('=')[1], CultureInfo.InvariantCulture));
        Assert.True(
            !enforcesKeys || shown.NewRowIds.Values.Max() <= highest + shown.NewRowIds.Count,
            $"the new rowids of {table.Name} leave a gap"
        );
    }

    // Values are the columns that are neither key nor reference. Owner is the identity of the parent row.
    private sealed record Row(string Table, string Tag, string Key, string Values, string Reference, string? Owner)
    {
        internal string Stored => $"{Key}|{Values}|{Reference}";
    }

    private sealed class State
    {
        internal const string Columns = "tag,v,u,code,stamp";

        internal State(UndoFiles files, UndoWorkload workload)
        {
            List<string[]> objects = files.Query("SELECT name, sql FROM sqlite_master WHERE sql NOT NULL");
            Schema =
            [
                .. objects
                    .Where(static o => !o[0].StartsWith("graft_undo", StringComparison.Ordinal))
                    .Select(o => o[1]),
            ];
            AuditRows = files.Live.Scalar("SELECT count(*) FROM audit");
            foreach (Table table in workload.Tables.Where(table => objects.Exists(o => o[0] == table.Name)))
            {
                string key = string.Join(
                    "||', '||",
                    table.Key.Select(static column => $"'{column}='||quote({column})")
                );
                string reference = string.Join("||", table.From.Select(static c => $"quote({c})").Append("''"));
                string query = $"SELECT {key},{reference},{OwnerOf(table, "c")},{Columns} FROM {table.Quoted} AS c";
                foreach (string[] row in files.Query(query, asLiterals: true))
                {
                    string name = row[0][1..^1].Replace("''", "'", StringComparison.Ordinal);
                    var read = new Row(
                        table.Name,
                        row[3],
                        name,
                        string.Join('|', row[3..]),
                        row[1],
                        row[2] == "NULL" ? null : row[2]
                    );
                    Assert.True(Rows.TryAdd(read.Tag, read), $"{read} exists twice");
                }
            }
        }

        internal Dictionary<string, Row> Rows { get; } = [];

        internal string[] Schema { get; }

        internal string? AuditRows { get; }

        internal IEnumerable<string> TagsOf(Table table) =>
            Rows.Values.Where(row => row.Table == table.Name).Select(static row => row.Tag);

        // A key that the application chose identifies a parent. A rowid doesn't, so the tag does.
        private static string OwnerOf(Table table, string child)
        {
            if (table.Parent is not { } parent)
            {
                return "NULL";
            }

            string alias = $"{child}p";
            string identity = parent.Kind switch
            {
                KeyKind.Text or KeyKind.WithoutRowId => $"{alias}.id",
                KeyKind.Shared => OwnerOf(parent, alias),
                KeyKind.Composite => $"{OwnerOf(parent, alias)}||'/'||{alias}.n",
                _ => $"{alias}.tag",
            };
            string join = string.Join(" AND ", table.To.Zip(table.From, (to, from) => $"{alias}.{to}={child}.{from}"));
            return $"(SELECT {identity} FROM {parent.Quoted} AS {alias} WHERE {join})";
        }
    }
}
