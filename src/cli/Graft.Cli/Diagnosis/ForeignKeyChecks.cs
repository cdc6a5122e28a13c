using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Finds orphaned rows, and foreign keys that reference a table that doesn't exist.</summary>
/// <param name="checks">Receives the findings.</param>
/// <param name="query">Runs a statement with a time limit, and returns the rows or the error.</param>
/// <param name="time">The clock for the time limit.</param>
/// <param name="again">The options that suggested commands end with (<see cref="SeedList.CommandSuffix"/>).</param>
internal sealed class ForeignKeyChecks(
    Checks checks,
    Func<SqlStatement, TimeSpan, Task<SqlResult>> query,
    TimeProvider time,
    string again
)
{
    /// <summary>The option of <c>graft doctor</c> that sets the time limit.</summary>
    internal const string Option = "--foreign-key-time";

    // SQLite's result codes (https://sqlite.org/rescode.html).
    private const int Error = 1;
    private const int Interrupted = 9;

    private const int NamesMax = 5;

    private const string References = """
        SELECT DISTINCT m.name, k."table", lower(k."table") IN
            (SELECT lower(name) FROM sqlite_master WHERE type IN ('table', 'view'))
        FROM sqlite_master AS m, temp.pragma_foreign_key_list(m.name) AS k WHERE m.type='table' ORDER BY 1, 2
        """;

    private const string Orphans =
        "SELECT parent, count(*) FROM temp.pragma_foreign_key_check(?) GROUP BY 1 ORDER BY 1";

    // Reading the schema is cheap, so the schema query has a separate timeout that a small limit for the row scan
    // doesn't shorten.
    private static readonly TimeSpan SchemaTime = TimeSpan.FromSeconds(5);

    /// <summary>Checks the selected database. Without a selection, reports the omitted ones.</summary>
    internal static async Task AddSelectedAsync(
        Checks checks,
        Invocation run,
        Connection connection,
        TimeSpan limit,
        CancellationToken cancellation
    )
    {
        run = run.ForSpecifiedDatabase();
        await using Connection? named = run.Database is null ? null : new Connection(run);
        await AddAsync(checks, run, named ?? connection, limit, cancellation);
        if (await GroupLabels.FindOmittedAsync(run, null, cancellation) is [_, ..] omitted)
        {
            checks.Add(
                CheckLevel.Ok,
                $"the foreign key check omits {Words.Count(omitted.Length, "named database")} ({Abridge(omitted)})",
                "to check one:",
                $"graft doctor --database NAME{run.Seeds.CommandSuffix}"
            );
        }
    }

    /// <summary>Checks the database of a cluster whose state machine is SQLite.</summary>
    internal static Task AddAsync(
        Checks checks,
        Invocation run,
        Connection connection,
        TimeSpan limit,
        CancellationToken cancellation
    )
    {
        return new ForeignKeyChecks(
            checks,
            QueryAsync,
            run.Terminal.Time,
            run.Selection.Suffix + run.Seeds.CommandSuffix
        ).AddAsync(limit);

        async Task<SqlResult> QueryAsync(SqlStatement statement, TimeSpan timeMax)
        {
            byte[] encoded = SqlWire.Encode(new SqlQuery([statement]) { TimeMax = timeMax });
            try
            {
                SqlAnswer answer = await connection.CallAsync(
                    CallKind.Read,
                    async (client, cancel) =>
                        SqlWire.DecodeAnswer(
                            (await client.QueryAsync(encoded, default, timeMax + run.Timeout, cancel)).Answer
                        ),
                    cancellation
                );
                return answer.Refusal ?? answer.FirstFailure ?? answer.Results[0];
            }
            catch (FailureException failed) when (!cancellation.IsCancellationRequested)
            {
                return new SqlFailure(0, 0, failed.Failure.Message);
            }
        }
    }

    /// <summary>Adds the findings. A database without foreign keys has none.</summary>
    /// <param name="limit">The total time limit for scanning the rows of all tables.</param>
    internal async Task AddAsync(TimeSpan limit)
    {
        SqlResult listed = await query(new SqlStatement(References), SchemaTime);
        if (listed is not SqlRows rows)
        {
            checks.Add(
                CheckLevel.Warn,
                $"foreign keys were not checked: {MessageOf(listed)}",
                $"the check reads all tables. To skip it, add {Option} off"
            );
            return;
        }

        (string Table, string Parent, bool Exists)[] keys =
        [
            .. Enumerable
                .Range(0, rows.Count)
                .Select(row => (rows[row][0].Text, rows[row][1].Text, rows[row][2].Integer != 0)),
        ];
        bool isClean = true;
        foreach ((string table, string parent, _) in keys.Where(static key => !key.Exists))
        {
            isClean = false;
            checks.Add(
                CheckLevel.Warn,
                TextTable.Clean($"table {table} references table {parent}, which does not exist"),
                "while foreign keys are enforced, writes to the referencing table fail. Finish the migration that "
                    + "dropped the missing table, create it again, or rebuild the referencing table without the key"
            );
        }

        ILookup<string, string> parents = keys.Where(static key => key.Exists)
            .ToLookup(static key => key.Table, static key => key.Parent, StringComparer.Ordinal);
        var skipped = new List<string>();
        string? stopped = null;
        long start = time.GetTimestamp();
        foreach (IGrouping<string, string> table in parents)
        {
            TimeSpan left = limit - time.GetElapsedTime(start);
            SqlResult? result =
                stopped is null && left >= TimeSpan.FromMilliseconds(1)
                    ? await query(
                        new SqlStatement(Orphans, [new SqlParameter(null, SqlValue.FromText(table.Key))]),
                        left
                    )
                    : null;
            if (result is SqlRows orphans)
            {
                isClean &= !AddOrphans(table, orphans);
            }
            else if (result is SqlFailure { Code: Error } invalid)
            {
                // For example, a key that references columns without a unique index.
                isClean = false;
                checks.Add(
                    CheckLevel.Warn,
                    TextTable.Clean($"the foreign keys of table {table.Key} can't be checked: {invalid.Message}"),
                    "a foreign key must reference a primary key or columns with a unique index"
                );
            }
            else
            {
                skipped.Add(table.Key);
                stopped ??= result is null or SqlFailure { Code: Interrupted }
                    ? $"the time limit of {Durations.Format(limit)} was reached"
                    : MessageOf(result);
            }
        }

        if (skipped.Count > 0)
        {
            checks.Add(
                CheckLevel.Warn,
                TextTable.Clean(
                    $"{skipped.Count} of {Words.Count(parents.Count, "table")} not checked for orphaned rows "
                        + $"({Abridge(skipped)}): {stopped}"
                ),
                $"allow more time with {Option}, or skip the check with {Option} off"
            );
        }
        else if (isClean && parents.Count > 0)
        {
            checks.Add(CheckLevel.Ok, $"no orphaned rows in {Words.Count(parents.Count, "table")} with foreign keys");
        }
    }

    private static string Abridge(IReadOnlyList<string> names) =>
        string.Join(", ", names.Take(NamesMax)) + (names.Count > NamesMax ? ", ..." : "");

    private static string MessageOf(SqlResult result) =>
        (result as SqlFailure)?.Message ?? "the query returned no result";

    // Returns whether the table has orphaned rows. Rows that reference a missing table are covered by the finding for
    // that table.
    private bool AddOrphans(IGrouping<string, string> table, SqlRows orphans)
    {
        bool found = false;
        for (int row = 0; row < orphans.Count; row++)
        {
            string parent = orphans[row][0].Text;
            if (table.Contains(parent, StringComparer.Ordinal))
            {
                found = true;
                checks.Add(
                    CheckLevel.Warn,
                    TextTable.Clean(
                        $"table {table.Key} has {Words.Count(orphans[row][1].Integer, "orphaned row")} whose foreign "
                            + $"key matches no row of {parent}"
                    ),
                    "insert the missing rows, or update or delete the orphaned ones. To list them:",
                    $"graft query \"PRAGMA foreign_key_check\"{again}"
                );
            }
        }

        return found;
    }
}
