using System.CommandLine;
using System.Globalization;
using Graft.Server;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft command</c>: sends a write to the cluster.</summary>
internal static class CommandVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var input = new SqlInput();
        var all = new ScriptOnAll();
        var continueOnError = new Option<bool>("--continue-on-error")
        {
            Description =
                "Continue after a statement fails outside a transaction. By default, either all statements are "
                + "applied or none is",
        };
        var resolve = new Option<string?>("--resolve")
        {
            Description = "Print the result of an earlier write whose outcome was unknown, instead of running SQL",
            HelpName = "id",
        };
        var timeLimit = new Option<string?>("--time-limit")
        {
            Description =
                "How long the statements may keep other writes waiting, up to 1h. Use this flag to allow more "
                + "time than the cluster's write-time-limit setting",
            HelpName = "time",
        };
        var verb = new GraftVerb("command", "Run SQL statements that modify the database", VerbGroup.Machine)
        {
            Examples =
            [
                "graft command \"CREATE TABLE users(id INTEGER PRIMARY KEY, name TEXT)\"",
                "graft command -p name=ada \"INSERT INTO users(name) VALUES (:name)\"",
                "graft command -f schema.sql",
                "graft command -f migration.sql --all --except default",
                "graft command -f migration-7.sql --all --user-version 7 --dry-run",
            ],
            Remarks =
            [
                "Multiple statements run as one transaction. The transaction is applied exactly",
                "once, even if graft has to resend the request.",
                "With --all, the exit code is 11 if the SQL failed in some databases, and 9 if",
                "an outcome is unknown. Rows that the SQL returns are not printed.",
                "With --user-version, a second run changes nothing, so you can repeat the command",
                "after any failure. A dry run makes other writes wait as long as a real run does.",
            ],
        };
        input.AddTo(verb);
        verb.Options.Add(continueOnError);
        verb.Options.Add(timeLimit);
        verb.Options.Add(resolve);
        all.AddTo(verb);
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            bool isAtomic = !run.Typed.GetValue(continueOnError);
            bool isForAll = all.IsGiven(run, continueOnError, resolve);
            if (run.Typed.GetValue(resolve) is { } id)
            {
                WriteResult resolved =
                    input.IsGiven(run) || run.Typed.GetValue(continueOnError)
                        ? throw Failure.Usage("--resolve can't be combined with SQL, --param or --continue-on-error")
                        : await WriteLookup.ResolveAsync(connection, id, cancellation);
                return await PrintAsync(run, resolved, connection.Elapsed, WriteLookup.Describe);
            }

            TimeSpan limit = run.Typed.GetValue(timeLimit) is { } typed
                ? Invocation.ReadDuration(typed, "--time-limit")
                : default;
            if (limit > WriteAllowance.TimeMax)
            {
                throw Failure.Usage("--time-limit must be at most 1h; for more, raise the setting write-time-limit");
            }

            SqlStatement statement = await input.ReadAsync(run, cancellation);
            var counters = new DumpCounters(needsHead: true);
            statement = statement with { Sql = counters.RewriteScript(statement.Sql) };
            if (counters.Damage is { } damage)
            {
                throw Failure.Usage(damage);
            }

            if (counters.Note is { } note)
            {
                run.Warn(note);
            }

            if (isForAll)
            {
                DatabaseScript script = all.ReadScript(run, statement, limit);
                return await all.RunAsync(
                    run,
                    script,
                    (selected, client, cancel) => RunAtomicallyAsync(selected, client, script, cancel),
                    cancellation
                );
            }

            // Split the statements here. SQLite can't find the end of a statement that fails to compile, and would skip
            // the rest of the text.
            SqlStatement[] statements = isAtomic
                ? [statement]
                : [.. SqlScript.Split(statement.Sql).Select(sql => statement with { Sql = sql.Trim() })];
            var request = new SqlRequest(statements) { AllOrNothing = isAtomic, TimeLimit = limit };
            WriteResult written = await SendAsync(run, connection, request, statement.Sql, cancellation);
            bool mayUseFail =
                !isAtomic
                && StateMachineResponse.OfProgram(written.Answer) is null
                && KeptRows.HasConflict(SqlWire.DecodeAnswer(written.Answer))
                && await KeptRows.MayUseFailAsync(connection, statement.Sql, cancellation);
            if (isAtomic && NeedsConnection(statement, written))
            {
                return await RunScriptAsync(run, connection, statement.Split(), limit, cancellation);
            }

            return await PrintAsync(run, written, connection.Elapsed, (response, failure) =>
            {
                string sql = failure.Item >= 0 ? statements[failure.Item].Sql : "";
                if (isAtomic)
                {
                    return FailureMap.OfSql(failure, FindFailed(sql, response), Outcome.NotApplied);
                }

                Failure error = FailureMap.OfStatements(response, failure, sql, mayUseFail);
                return
                    response is { Refusal: null, RolledBackFrom: null, Results: [.., SqlFailure last] }
                    && last.Item < statements.Length - 1
                    && TransactionTracker.LeavesOpen(statements[last.Item].ToUtf8())
                    ? error with
                    {
                        Facts = [.. error.Facts, "a transaction failed to begin, so the later statements didn't run"],
                    }
                    : error;
            });
        });
    }

    /// <summary>Summarizes the combined result of a command's statements in one line.</summary>
    internal static string Summarize(SqlAnswer response, ulong index, TimeSpan elapsed)
    {
        long changed = response.Results.Sum(result =>
            result switch
            {
                SqlChange change => change.RowsAffected,
                SqlRows rows => rows.RowsAffected,
                _ => 0,
            }
        );
        long lastId = response.Results.LastOrDefault(result => result is SqlChange or SqlRows) switch
        {
            SqlChange change => change.LastRowId,
            SqlRows rows => rows.LastRowId,
            _ => 0,
        };
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{Words.Count(changed, "row")} changed{(changed > 0 && lastId != 0 ? $", last id {lastId}" : "")}; "
                + $"committed at index {Words.Number(index)}, {elapsed.TotalMilliseconds:0.0} ms"
        );
    }

    // Each statement up to the failed one has a result. The check of deferred foreign keys follows the last statement.
    private static string FindFailed(string script, SqlAnswer response) =>
        response is { Refusal: null, Results: [.., SqlFailure] results }
            ? SqlScript.Split(script).ElementAtOrDefault(results.Count - 1) ?? script
            : script;

    private static Task<WriteResult> SendAsync(
        Invocation run,
        Connection connection,
        SqlRequest request,
        string sql,
        CancellationToken cancellation
    )
    {
        TimeSpan timeout = LongRequests.ScansWholeTable(sql) ? run.LongTimeout : run.WriteTimeout;
        return connection.CallAsync(
            CallKind.Write,
            (client, cancel) =>
                RunningWrites.AwaitAsync(
                    run,
                    client,
                    () => client.SendAsync(request, timeout, run.LongTimeout, cancel),
                    cancel
                ),
            cancellation
        );
    }

    private static async Task<(SqlAnswer Answer, ulong Index)> RunAtomicallyAsync(
        Invocation run,
        Connection connection,
        DatabaseScript script,
        CancellationToken cancellation
    )
    {
        WriteResult written = await SendAsync(run, connection, script.ToRequest(), script.Sql.Sql, cancellation);

        // A connection would commit the script without the version check, even in a dry run.
        return !script.IsRepeatable && NeedsConnection(script.Sql, written)
            ? await ClientBackend.RunScriptAsync(run, connection, script.Sql.Split(), cancellation, script.TimeLimit)
            : (SqlWire.DecodeAnswer(written.Answer), written.Index.Value);
    }

    // Only the response shows that the input is SQL, and not a command for an external program.
    private static bool NeedsConnection(SqlStatement script, WriteResult written) =>
        StateMachineResponse.OfProgram(written.Answer) is null
        && SqlWire.DecodeAnswer(written.Answer).FirstFailure is { Code: ResultCode.Authorization }
        && script.Split().Any(static each => ClientBackend.NeedsConnection(StatementInfo.Of(each.Sql)));

    private static async Task<int> RunScriptAsync(
        Invocation run,
        Connection connection,
        IReadOnlyList<SqlStatement> script,
        TimeSpan timeLimit,
        CancellationToken cancellation
    )
    {
        (SqlAnswer response, ulong index) = await ClientBackend.RunScriptAsync(
            run,
            connection,
            script,
            cancellation,
            timeLimit
        );
        return await PrintAsync(run, response, index, connection.Elapsed, (_, failure) =>
            FailureMap.OfSql(failure, failure.Item >= 0 ? script[failure.Item].Sql : "", Outcome.NotApplied)
        );
    }

    private static Task<int> PrintAsync(
        Invocation run,
        WriteResult written,
        TimeSpan elapsed,
        Func<SqlAnswer, SqlFailure, Failure> describe
    ) =>
        StateMachineResponse.OfProgram(written.Answer) is { } output
            ? StateMachineResponse.PrintAsync(run, output, written.Index.Value)
            : PrintAsync(run, SqlWire.DecodeAnswer(written.Answer), written.Index.Value, elapsed, describe);

    private static async Task<int> PrintAsync(
        Invocation run,
        SqlAnswer response,
        ulong index,
        TimeSpan elapsed,
        Func<SqlAnswer, SqlFailure, Failure> describe
    )
    {
        response = run.Shape.Pick(response);
        if (response.FirstFailure is { } failure)
        {
            Failure error = describe(response, failure);
            bool isPartial = error.Outcome == Outcome.Partial;
            await run.Terminal.PrintDataAsync(
                isPartial && !run.IsJson ? AnswerText.Rows(response.WithoutRolledBack(), run.Shape) : ""
            );
            throw new FailureException(error);
        }

        if (run.IsJson)
        {
            await run.Terminal.PrintDataAsync(AnswerText.Json("CommandResult", response, json =>
                {
                    json.WriteNumber("index", index);
                    json.WriteNumber("ms", Math.Round(elapsed.TotalMilliseconds, 1));
                }));
            return 0;
        }

        string rows = AnswerText.Rows(response, run.Shape);
        string summary = Summarize(response, index, elapsed);
        if (rows.Length > 0)
        {
            await run.Terminal.PrintDataAsync(rows);
            run.Inform(summary);
        }
        else if (!run.IsQuiet)
        {
            await run.Terminal.Data.WriteLineAsync(summary);
        }

        return 0;
    }
}
