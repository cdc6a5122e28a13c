using System.CommandLine;
using System.Globalization;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft query</c>.</summary>
internal static class QueryVerb
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromMilliseconds(500);

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var input = new SqlInput();
        Option<string?> consistency = Globals.Choice(
            "--consistency",
            null,
            "Read consistency level; see graft help reads (default linearizable)",
            "linearizable",
            "lease",
            "stale"
        );
        var age = new Option<string?>("--max-staleness")
        {
            Description =
                "Accept data that is out of date by at most this time, such as 5s. Any node whose data is recent "
                + "enough can then serve the query",
            HelpName = "time",
        };
        var index = new Option<string?>("--at-least")
        {
            Description =
                "Read only from a node that has applied the log up to this index, such as the index of your last write",
            HelpName = "index",
        };
        var limit = new Option<int?>("--limit")
        {
            Description = "Maximum number of rows (default 100000). A query that returns more rows fails",
            HelpName = "rows",
        };
        var explain = new Option<bool>("--explain")
        {
            Description = "Print the query plan instead of running the query",
        };
        var all = new AllDatabasesFlags("Run the query on all databases, including default");
        var verb = new GraftVerb("query", "Run a read-only SQL query", VerbGroup.Machine)
        {
            Examples =
            [
                "graft query \"SELECT id, name FROM users ORDER BY id\"",
                "graft query -p id=3 \"SELECT * FROM users WHERE id = :id\" --json",
                "graft query --consistency stale \"SELECT count(*) FROM users\"",
                "graft query - < report.sql",
                "graft query --all \"PRAGMA user_version\"",
            ],
            Remarks =
            [
                "With --all, the first column names each row's database, and --json has an entry",
                "for each database. The databases are read at different moments. The exit code is",
                "11 if the query failed in some of them.",
            ],
        };
        input.AddTo(verb);
        verb.Options.Add(consistency);
        verb.Options.Add(age);
        verb.Options.Add(index);
        verb.Options.Add(limit);
        verb.Options.Add(explain);
        all.AddTo(verb);
        return verbs.With(verb, async (run, cancellation) =>
        {
            bool isForAll = all.IsGiven(run, index);
            ReadConsistency level = ConsistencyFlags.Of(
                run.Typed.GetValue(consistency),
                run.Typed.GetValue(age),
                run.Typed.GetValue(index)
            );
            SqlStatement statement = await input.ReadAsync(run, cancellation);
            bool isExplained = run.Typed.GetValue(explain);
            statement = isExplained ? statement with { Sql = SqlInput.Explaining + statement.Sql } : statement;
            int rowsMax = run.Typed.GetValue(limit) ?? 100_000;
            if (rowsMax <= 0)
            {
                throw Failure.Usage($"--limit: expected a positive number, found {rowsMax}");
            }

            var query = new SqlQuery([statement]) { TimeMax = run.Timeout, RowsMax = rowsMax };
            if (isForAll)
            {
                DatabaseInfo[] databases = await all.SelectAsync(run, QueryOnAll.NotUnderRun, cancellation);
                return await QueryOnAll.RunAsync(run, databases, query, level, cancellation);
            }

            CommandTarget target = await TargetResolver.ForReadAsync(run, cancellation);
            (run, query) = (target.Run, query with { Database = target.File });

            // The connection closes at process exit, which is faster.
            return await QueryAsync(run, new Connection(run), query, level, isExplained, cancellation);
        });
    }

    private static async Task<int> QueryAsync(
        Invocation run,
        Connection connection,
        SqlQuery query,
        ReadConsistency level,
        bool isExplained,
        CancellationToken cancellation
    )
    {
        QueryResult read = await connection.CallAsync(
            CallKind.Read,
            async (client, cancel) => await client.QueryAsync(SqlWire.Encode(query), level, default, cancel),
            cancellation
        );
        if (StateMachineResponse.OfProgram(read.Answer) is { } program)
        {
            return await StateMachineResponse.PrintAsync(run, program, read.Applied.Value);
        }

        SqlAnswer response = run.Shape.Pick(SqlWire.DecodeAnswer(read.Answer));
        string consistency =
            read.Level == ReadConsistencyKind.Local ? "stale" : read.Level.ToString().ToLowerInvariant();
        if (run.Format == OutputFormat.Jsonl && response.FirstFailure is null)
        {
            await run.Terminal.PrintAsync(
                string.Concat(
                    response
                        .Results.OfType<SqlRows>()
                        .Select(static rows => ShellText.Of(rows, new ShellSettings { Mode = ShellMode.Jsonl }))
                )
            );
            return 0;
        }

        if (run.IsJson && response.FirstFailure is null)
        {
            await run.Terminal.PrintAsync(AnswerText.Json("QueryResult", response, json =>
                {
                    json.WriteNumber("index", read.Applied.Value);
                    json.WriteString("consistency", consistency);
                    json.WriteNumber("ms", Math.Round(connection.Elapsed.TotalMilliseconds, 1));
                }));
            return 0;
        }

        bool isPlan = isExplained && response.FirstFailure is null && !run.Shape.IsCsv;
        await run.Terminal.PrintDataAsync(
            isPlan
                ? string.Concat(response.Results.OfType<SqlRows>().Select(ShellText.Plan))
                : AnswerText.Rows(response, run.Shape)
        );
        if (response.FirstFailure is { } failure)
        {
            Failure error = FailureMap.OfSql(failure, query.Statements[0].Sql, Outcome.None);
            throw new FailureException(
                ResultCode.Primary(failure.Code) switch
                {
                    ResultCode.ReadOnly
                        when await TargetResolver.FindApplicationAsync(run, ProbeTimeout, cancellation)
                            is { } application => error with
                    {
                        Message = "a query can't modify the database",
                        Facts = error.Facts.Add(
                            $"only the application '{PlainText.Of(application)}' and graft exec can write to it"
                        ),
                        Hints = ["graft exec -- sqlite3 FILE \"...\""],
                    },
                    ResultCode.ReadOnly => error with
                    {
                        Facts = error.Facts.Add("graft query is read-only; use graft command to modify the database"),
                        Hints = ["graft command \"...\""],
                    },
                    _ => error,
                }
            );
        }

        long rows = response.Results.OfType<SqlRows>().Sum(each => (long)each.Count);
        run.Inform(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{Words.Count(rows, "row")}, {consistency} at index {Words.Number(read.Applied.Value)}, "
                    + $"{connection.Elapsed.TotalMilliseconds:0.0} ms"
            )
        );
        return 0;
    }
}
