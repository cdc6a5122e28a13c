using System.CommandLine;
using System.Globalization;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft command</c>.</summary>
internal static class CommandVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var input = new SqlInput();
        var goOn = new Option<bool>("--continue-on-error")
        {
            Description =
                "Go on after a statement with an error. Without this flag all statements take effect, or none",
        };
        var verb = new GraftVerb("command", "Execute command (write-only)", VerbGroup.Machine)
        {
            Examples =
            [
                "graft command \"CREATE TABLE users(id INTEGER PRIMARY KEY, name TEXT)\"",
                "graft command -p name=ada \"INSERT INTO users(name) VALUES (:name)\"",
                "graft command -f schema.sql",
            ],
            Remarks =
            [
                "Several statements are one transaction. Each command takes effect once, even if",
                "it had to be sent again.",
            ],
        };
        verb.Aliases.Add("exec");
        input.AddTo(verb);
        verb.Options.Add(goOn);
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            SqlStatement statement = await input.ReadAsync(run, cancellation);
            bool isOne = !run.Typed.GetValue(goOn);

            // Split the statements here. SQLite can't find the end of a statement that fails to compile, and would skip
            // the rest of the text.
            SqlStatement[] statements = isOne
                ? [statement]
                : [.. SqlScript.Split(statement.Sql).Select(sql => statement with { Sql = sql.Trim() })];
            var request = new SqlRequest(statements) { AllOrNothing = isOne };
            TimeSpan timeout = LongRequests.ScansWholeTable(statement.Sql) ? run.LongTimeout : default;
            WriteResult written = await connection.CallAsync(
                CallKind.Write,
                async (client, cancel) => await client.SendAsync(request, timeout, run.LongTimeout, cancel),
                cancellation
            );
            if (MachineAnswer.OfProgram(written.Answer) is { } said)
            {
                return await MachineAnswer.PrintAsync(run, said, written.Index.Value);
            }

            SqlAnswer answer = run.Shape.Pick(SqlWire.DecodeAnswer(written.Answer));
            return await PrintAsync(run, written, answer, statements, isOne, connection.Elapsed);
        });
    }

    /// <summary>Summarizes the combined result of a command's statements in one line.</summary>
    internal static string Summarize(SqlAnswer answer, ulong index, TimeSpan elapsed)
    {
        long changed = answer.Results.Sum(result =>
            result switch
            {
                SqlChange change => change.RowsAffected,
                SqlRows rows => rows.RowsAffected,
                _ => 0,
            }
        );
        long lastId = answer.Results.LastOrDefault(result => result is SqlChange or SqlRows) switch
        {
            SqlChange change => change.LastRowId,
            SqlRows rows => rows.LastRowId,
            _ => 0,
        };
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{Words.Count(changed, "row")} changed{(changed > 0 && lastId != 0 ? $", last id {lastId}" : "")}; committed at index {Words.Number(index)}, {elapsed.TotalMilliseconds:0.0} ms"
        );
    }

    private static async Task<int> PrintAsync(
        Invocation run,
        WriteResult written,
        SqlAnswer answer,
        SqlStatement[] statements,
        bool isOne,
        TimeSpan elapsed
    )
    {
        if (answer.FirstFailure is { } failure)
        {
            bool isPartial = answer.Refusal is null && !isOne && answer.Results.Any(result => result is not SqlFailure);
            await run.Terminal.Data.WriteAsync(isPartial && !run.IsJson ? AnswerText.Rows(answer, run.Shape) : "");
            throw new FailureException(
                FailureMap.OfSql(
                    failure,
                    failure.Item >= 0 ? statements[failure.Item].Sql : "",
                    isPartial ? Outcome.Partial : Outcome.NotApplied
                )
            );
        }

        if (run.IsJson)
        {
            await run.Terminal.Data.WriteAsync(AnswerText.Json("CommandResult", answer, json =>
                {
                    json.WriteNumber("index", written.Index.Value);
                    json.WriteNumber("ms", Math.Round(elapsed.TotalMilliseconds, 1));
                }));
            return 0;
        }

        string rows = AnswerText.Rows(answer, run.Shape);
        string summary = Summarize(answer, written.Index.Value, elapsed);
        if (rows.Length > 0)
        {
            await run.Terminal.Data.WriteAsync(rows);
            run.Inform(summary);
        }
        else if (!run.IsQuiet)
        {
            await run.Terminal.Data.WriteLineAsync(summary);
        }

        return 0;
    }
}
