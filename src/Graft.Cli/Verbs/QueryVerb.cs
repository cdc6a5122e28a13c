using System.CommandLine;
using System.Globalization;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft query</c>.</summary>
internal static class QueryVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var input = new SqlInput();
        Option<string?> consistency = Globals.Choice(
            "--consistency",
            null,
            "How fresh the data has to be: graft help reads explains it (default linearizable)",
            "linearizable",
            "lease",
            "stale"
        );
        var age = new Option<string?>("--max-staleness")
        {
            Description = "How old the data may be, such as 5s. Any node can answer then",
            HelpName = "time",
        };
        var index = new Option<string?>("--at-least")
        {
            Description = "The data has to include the write with this index, such as your last one",
            HelpName = "index",
        };
        var limit = new Option<int?>("--limit")
        {
            Description = "The most rows to print (default 100000)",
            HelpName = "rows",
        };
        var explain = new Option<bool>("--explain")
        {
            Description = "Print how SQLite would run the query, and don't run it",
        };
        var verb = new GraftVerb("query", "Execute query (read-only)", VerbGroup.Machine)
        {
            Examples =
            [
                "graft query \"SELECT id, name FROM users ORDER BY id\"",
                "graft query -p id=3 \"SELECT * FROM users WHERE id = :id\" --json",
                "graft query --consistency stale \"SELECT count(*) FROM users\"",
                "graft query - < report.sql",
            ],
        };
        input.AddTo(verb);
        verb.Options.Add(consistency);
        verb.Options.Add(age);
        verb.Options.Add(index);
        verb.Options.Add(limit);
        verb.Options.Add(explain);
        return verbs.CallingReadOnly(verb, async (run, connection, cancellation) =>
        {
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
                throw Failure.Usage($"--limit: expected a number above zero, found {rowsMax}");
            }

            return await QueryAsync(run, connection, statement, level, rowsMax, isExplained, cancellation);
        });
    }

    private static async Task<int> QueryAsync(
        Invocation run,
        Connection connection,
        SqlStatement statement,
        ReadConsistency level,
        int rowsMax,
        bool isExplained,
        CancellationToken cancellation
    )
    {
        var query = new SqlQuery([statement]) { TimeMax = run.Timeout, RowsMax = rowsMax };
        QueryResult read = await connection.CallAsync(
            CallKind.Read,
            async (client, cancel) => await client.QueryAsync(SqlWire.Encode(query), level, default, cancel),
            cancellation
        );
        if (MachineAnswer.OfProgram(read.Answer) is { } program)
        {
            return await MachineAnswer.PrintAsync(run, program, read.Applied.Value);
        }

        SqlAnswer answer = run.Shape.Pick(SqlWire.DecodeAnswer(read.Answer));
        string consistency =
            read.Level == ReadConsistencyKind.Local ? "stale" : read.Level.ToString().ToLowerInvariant();
        if (run.Format == OutputFormat.Jsonl && answer.FirstFailure is null)
        {
            await run.Terminal.Out.WriteAsync(
                string.Concat(
                    answer
                        .Results.OfType<SqlRows>()
                        .Select(static rows => ShellText.Of(rows, new ShellSettings { Mode = ShellMode.Jsonl }))
                )
            );
            return 0;
        }

        if (run.IsJson && answer.FirstFailure is null)
        {
            await run.Terminal.Out.WriteAsync(AnswerText.Json("QueryResult", answer, json =>
                {
                    json.WriteNumber("index", read.Applied.Value);
                    json.WriteString("consistency", consistency);
                    json.WriteNumber("ms", Math.Round(connection.Elapsed.TotalMilliseconds, 1));
                }));
            return 0;
        }

        bool isPlan = isExplained && answer.FirstFailure is null && !run.Shape.IsCsv;
        await run.Terminal.Data.WriteAsync(
            isPlan
                ? string.Concat(answer.Results.OfType<SqlRows>().Select(ShellText.Plan))
                : AnswerText.Rows(answer, run.Shape)
        );
        if (answer.FirstFailure is { } failure)
        {
            Failure said = FailureMap.OfSql(failure, statement.Sql, Outcome.None);
            throw new FailureException(
                failure.Message.Contains("readonly database", StringComparison.Ordinal)
                    ? said with
                    {
                        Facts = said.Facts.Add("a query can't write"),
                        Hints = ["graft command \"...\""],
                    }
                    : said
            );
        }

        long rows = answer.Results.OfType<SqlRows>().Sum(each => (long)each.Count);
        run.Inform(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{Words.Count(rows, "row")}, {consistency} at index {Words.Number(read.Applied.Value)}, {connection.Elapsed.TotalMilliseconds:0.0} ms"
            )
        );
        return 0;
    }
}
