using System.CommandLine;
using System.Globalization;
using Graft.Consensus;
using Graft.Server;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft command --all</c>: runs a script on each database, in its own transaction.</summary>
/// <remarks>The command sends each write itself, so it keeps its report if a node fails during the run.</remarks>
internal sealed class ScriptOnAll
{
    // How long the writes in progress may continue after Ctrl+C. The process is terminated after 30 seconds.
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(20);

    private readonly AllDatabasesFlags _databases = new(
        "Run the SQL on all databases, including default, each in its own transaction"
    );

    private readonly Option<string?> _userVersion = new("--user-version")
    {
        Description =
            "With --all: run the SQL only where user_version is one less than this number, and set it in the same "
            + "transaction. Databases with this version or a later one are left unchanged",
        HelpName = "number",
    };

    private readonly Option<bool> _stopOnError = new("--stop-on-error")
    {
        Description = "With --all: run one database at a time, and skip the rest after the first failure",
    };

    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "With --all: run the SQL in each database, and roll it back",
    };

    /// <summary>Runs the script atomically in the database that an invocation selects.</summary>
    internal delegate Task<(SqlAnswer Answer, ulong Index)> Sender(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    );

    internal void AddTo(Command command)
    {
        _databases.AddTo(command);
        command.Options.Add(_userVersion);
        command.Options.Add(_stopOnError);
        command.Options.Add(_dryRun);
    }

    /// <inheritdoc cref="AllDatabasesFlags.IsGiven"/>
    internal bool IsGiven(Invocation run, params Option[] ofOneDatabase) =>
        _databases.IsGiven(run, ofOneDatabase)
        || (
            AllDatabasesFlags.FindGiven(run, _userVersion, _stopOnError, _dryRun) is { } flag
                ? throw Failure.Usage($"{flag.Name} requires --all; for one database, use --all --only NAME")
                : false
        );

    /// <summary>Combines the SQL with the flags.</summary>
    internal DatabaseScript ReadScript(Invocation run, SqlStatement sql, TimeSpan timeLimit)
    {
        var script = new DatabaseScript(sql)
        {
            UserVersion =
                run.Typed.GetValue(_userVersion) is not { } typed ? null
                : int.TryParse(typed, NumberStyles.None, CultureInfo.InvariantCulture, out int version) && version > 0
                    ? version
                : throw Failure.Usage($"--user-version: expected {DatabaseScript.VersionSyntax}, found '{typed}'"),
            StopsOnError = run.Typed.GetValue(_stopOnError),
            IsDryRun = run.Typed.GetValue(_dryRun),
            TimeLimit = timeLimit,
        };
        return script.Problem is { } problem ? throw Failure.Usage(problem) : script;
    }

    internal async Task<int> RunAsync(
        Invocation run,
        DatabaseScript script,
        Sender send,
        CancellationToken cancellation
    )
    {
        DatabaseInfo[] databases = await _databases.SelectAsync(run, ScriptApi.NotUnderRun, cancellation);
        int width = databases.Max(static each => (int?)each.Name.Length) ?? 0;
        FailureCode? firstCode = null;

        // Canceling a write wouldn't stop it, but only make its outcome unknown.
        using var giveUp = new CancellationTokenSource(Timeout.InfiniteTimeSpan, run.Terminal.Time);
        await using CancellationTokenRegistration interrupt = cancellation.Register(() =>
        {
            run.Inform("interrupted; waiting for the databases in progress");
            giveUp.CancelAfter(GracePeriod);
        });
        ScriptResult[] results = await ScriptRun.RunAsync(
            databases,
            script.StopsOnError,
            RunOneAsync,
            Print,
            cancellation
        );
        if (run.IsJson)
        {
            await run.Terminal.PrintDataAsync(
                JsonText.OfKind("ScriptReport", json => JsonText.WriteMembers(json, script.ToJson(results)))
            );
        }

        if (Array.TrueForAll(results, static each => each.IsDone))
        {
            run.Inform(script.Summarize(results));
            return 0;
        }

        throw new FailureException(
            Describe(script, results, cancellation.IsCancellationRequested ? FailureCode.Interrupted : firstCode)
        );

        async Task<ScriptResult> RunOneAsync(DatabaseInfo database)
        {
            // The ID keeps the write from reaching a later database of the same name.
            Invocation selected = run.ForGroup(database.Id);
            try
            {
                await using var connection = new Connection(selected);
                (SqlAnswer answer, ulong index) = await send(selected, connection, giveUp.Token);
                ScriptResult result = script.ResultOf(database.Name, answer, new LogIndex(index));

                // A mismatch comes from the version check, not from the user's SQL.
                firstCode ??=
                    !result.IsDone && answer.FirstFailure is { RowCountMismatch: null } sql
                        ? FailureMap.OfSql(sql, "", Outcome.None).Code
                        : null;
                return result;
            }
            catch (FailureException failed)
            {
                firstCode ??= failed.Failure.Code;
                return script.OfFailedCall(ResultOf(database.Name, failed.Failure)) with
                {
                    StopsRun = !await AllDatabasesFlags.CanListAsync(run, cancellation),
                };
            }
        }

        void Print(ScriptResult result)
        {
            if (!run.IsJson && !(run.IsQuiet && result.IsDone))
            {
                string reason = result.Error is { } error ? $": {PlainText.Of(error)}" : "";
                run.Terminal.Data.WriteLine($"{result.Database.PadRight(width)}  {result.OutcomeName}{reason}");
                run.Terminal.Data.Flush();
            }
        }
    }

    /// <summary>Reports a write as failed only if it is known to have had no effect.</summary>
    internal static ScriptResult ResultOf(string database, Failure failure)
    {
        bool isRejected =
            failure.Outcome == Outcome.NotApplied
            || failure
                is { Outcome: Outcome.None, Code: FailureCode.Unreachable or FailureCode.Auth or FailureCode.NoQuorum };
        return new(
            database,
            isRejected ? ScriptOutcome.Failed : ScriptOutcome.Unknown,
            string.Join("; ", failure.Facts.Prepend(failure.Message))
        )
        {
            Lookup = new DatabaseChoice(database)
                .Apply(failure)
                .Hints.FirstOrDefault(static hint => hint.Contains(" --resolve ", StringComparison.Ordinal)),
        };
    }

    /// <summary>Describes a run that didn't succeed everywhere.</summary>
    /// <param name="script">The script.</param>
    /// <param name="results">The results.</param>
    /// <param name="cause">The code of the first failure, which applies if no database has changed.</param>
    internal static Failure Describe(DatabaseScript script, ScriptResult[] results, FailureCode? cause)
    {
        ScriptResult[] unknown = Array.FindAll(results, static each => each.Outcome == ScriptOutcome.Unknown);
        string[] remaining = [.. results.Where(static each => each.IsRemaining).Select(static each => each.Database)];
        bool isUnchanged = script.HadNoEffect(results);
        FailureCode code =
            cause == FailureCode.Interrupted ? FailureCode.Interrupted
            : unknown.Length > 0 ? FailureCode.UnknownOutcome
            : !isUnchanged ? FailureCode.Incomplete
            : cause == FailureCode.UnknownOutcome ? FailureCode.Error
            : cause ?? FailureCode.Refused;
        return new Failure(code, "the script didn't succeed in all databases")
        {
            Facts =
            [
                script.Summarize(results),
                .. unknown.Select(each =>
                    $"the script may have run in {each.Database}"
                    + (script.IsRepeatable ? "" : "; check that before you run it there again")
                ),
            ],
            Outcome = isUnchanged ? Outcome.NotApplied : Outcome.None,
            Hints =
                isUnchanged ? []
                : script.IsRepeatable ? ["repeat the command; it leaves the migrated databases unchanged"]
                :
                [
                    .. unknown.Select(static each => each.Lookup).OfType<string>(),
                    .. remaining.Length > 0
                        ? [$"repeat the command with --only {string.Join(',', remaining)}"]
                        : Array.Empty<string>(),
                ],
        };
    }
}
