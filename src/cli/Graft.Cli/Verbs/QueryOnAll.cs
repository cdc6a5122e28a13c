using System.Collections.Concurrent;
using System.Text.Json;
using Graft.Server;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft query --all</c>: runs a query on each database, and prints the rows with their database.</summary>
internal static class QueryOnAll
{
    internal const string NotUnderRun = "--all doesn't apply to graft run; select a database with --database";

    private const string NameColumn = "database";

    internal static async Task<int> RunAsync(
        Invocation run,
        DatabaseInfo[] databases,
        SqlQuery query,
        ReadConsistency level,
        CancellationToken cancellation
    )
    {
        var answers = new ConcurrentDictionary<string, SqlAnswer>(StringComparer.Ordinal);
        FailureCode? firstCode = null;
        ScriptResult[] results = await ScriptRun.RunAsync(
            databases,
            stopsOnError: false,
            QueryAsync,
            report: null,
            cancellation
        );
        if (run.Format == OutputFormat.Json)
        {
            await run.Terminal.PrintDataAsync(
                JsonText.OfKind("QueryReport", json => Write(json, run.Shape, results, answers))
            );
        }
        else
        {
            SqlRows[] tables = Merge(run.Shape, results, answers);
            var lines = new ShellSettings { Mode = ShellMode.Jsonl };
            await run.Terminal.PrintDataAsync(
                run.Format == OutputFormat.Jsonl
                    ? string.Concat(tables.Select(rows => ShellText.Of(rows, lines)))
                    : AnswerText.Rows(new SqlAnswer(tables, 0, null), run.Shape)
            );
        }

        if (answers.Count < results.Length)
        {
            FailureCode code =
                cancellation.IsCancellationRequested ? FailureCode.Interrupted
                : answers.IsEmpty ? firstCode ?? FailureCode.Refused
                : FailureCode.Incomplete;
            throw new FailureException(
                new Failure(code, "the query didn't succeed in all databases")
                {
                    Facts =
                    [
                        ScriptRun.Summarize(results),
                        .. results
                            .Where(static each => each.Error is not null)
                            .Select(static each => $"{each.Database}: {PlainText.Of(each.Error!)}"),
                    ],
                }
            );
        }

        long[] counts = [.. answers.Values.Select(static each => RowsOf(each).Sum(static rows => (long)rows.Count))];
        int empty = counts.Count(static count => count == 0);
        run.Inform(
            $"{Words.Count(counts.Sum(), "row")} from {Words.Count(counts.Length, "database")}"
                + (empty > 0 ? $", of which {Words.Number(empty)} returned none" : "")
        );
        return 0;

        async Task<ScriptResult> QueryAsync(DatabaseInfo database)
        {
            try
            {
                await using var connection = new Connection(run.ForGroup(database.Id));
                QueryResult read = await connection.CallAsync(
                    CallKind.Read,
                    async (client, cancel) => await client.QueryAsync(SqlWire.Encode(query), level, default, cancel),
                    cancellation
                );
                SqlAnswer answer = StateMachineResponse.OfDatabase(read.Answer);
                if (answer.FirstFailure is { } failure)
                {
                    firstCode ??= FailureMap.OfSql(failure, "", Outcome.None).Code;
                    return new(database.Name, ScriptOutcome.Failed, failure.Message);
                }

                answers[database.Name] = answer;
                return new(database.Name, ScriptOutcome.Succeeded) { Index = read.Applied };
            }
            catch (FailureException failed)
            {
                firstCode ??= failed.Failure.Code;
                return new(database.Name, ScriptOutcome.Failed, failed.Failure.Message)
                {
                    StopsRun = !await AllDatabasesFlags.CanListAsync(run, cancellation),
                };
            }
        }
    }

    private static IEnumerable<SqlRows> RowsOf(SqlAnswer answer) => answer.Results.OfType<SqlRows>();

    private static void Write(
        Utf8JsonWriter json,
        TableFormat shape,
        ScriptResult[] results,
        ConcurrentDictionary<string, SqlAnswer> answers
    )
    {
        json.WriteStartArray("databases");
        foreach (ScriptResult result in results)
        {
            json.WriteStartObject();
            JsonText.WriteMembers(json, result.ToJson());
            if (answers.TryGetValue(result.Database, out SqlAnswer? answer))
            {
                AnswerText.WriteResults(json, shape.Pick(answer));
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    // Each statement gets one table for each list of columns, because the databases' schemas may differ.
    private static SqlRows[] Merge(
        TableFormat shape,
        ScriptResult[] results,
        ConcurrentDictionary<string, SqlAnswer> answers
    ) =>
        [
            .. from result in results
            where answers.ContainsKey(result.Database)
            from set in RowsOf(shape.Pick(answers[result.Database])).Index()
            let names = string.Join('\0', set.Item.Columns.Select(static column => column.Name))
            orderby set.Index
            group (result.Database, set.Item) by (set.Index, names) into same
            select Concatenate([.. same]),
        ];

    private static SqlRows Concatenate((string Database, SqlRows Rows)[] parts)
    {
        IReadOnlyList<SqlColumn> columns = parts[0].Rows.Columns;
        string name = NameColumn;
        while (columns.Any(column => column.Name.Equals(name, StringComparison.OrdinalIgnoreCase)))
        {
            name = $"_{name}";
        }

        List<SqlValue> values = [];
        foreach ((string database, SqlRows rows) in parts)
        {
            SqlValue first = SqlValue.FromText(database);
            for (int row = 0; row < rows.Count; row++)
            {
                values.Add(first);
                values.AddRange(rows[row]);
            }
        }

        return new SqlRows(0, [new SqlColumn(name, "TEXT", ""), .. columns], values.ToArray(), 0, 0);
    }
}
