using System.CommandLine;
using System.Text.Json.Nodes;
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

    private readonly Option<bool> _all = new("--all")
    {
        Description = "Run the SQL on all databases, including default, each in its own transaction",
    };

    private readonly Option<string[]> _only = new("--only")
    {
        Description = "With --all: run the SQL only on these databases",
        HelpName = "name,...",
    };

    private readonly Option<string[]> _except = new("--except")
    {
        Description = "With --all: omit these databases",
        HelpName = "name,...",
    };

    /// <summary>Runs the script atomically in the database that an invocation selects.</summary>
    internal delegate Task<(SqlAnswer Answer, ulong Index)> Sender(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    );

    internal void AddTo(Command command)
    {
        command.Options.Add(_all);
        command.Options.Add(_only);
        command.Options.Add(_except);
    }

    /// <summary>Returns whether <c>--all</c> is given.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="hasConflict">Whether the command line has a flag that concerns a single write.</param>
    internal bool IsGiven(Invocation run, bool hasConflict)
    {
        if (!run.Typed.GetValue(_all))
        {
            return (NamesOf(run, _only) ?? NamesOf(run, _except)) is null
                ? false
                : throw Failure.Usage("--only and --except require --all");
        }

        // Appending the hint for a rerun must not select the databases of the earlier list again.
        if (run.Typed.GetValue(_only) is { Length: > 1 })
        {
            throw Failure.Usage("--only can be given once; replace the earlier list, and separate names by commas");
        }

        return hasConflict || run.DatabaseFlag is not null
            ? throw Failure.Usage("--all can't be used with --database, --continue-on-error or --resolve")
            : true;
    }

    internal async Task<int> RunAsync(Invocation run, Sender send, CancellationToken cancellation)
    {
        DatabaseInfo[] databases = await SelectAsync(run, cancellation);
        int width = databases.Max(static each => (int?)each.Name.Length) ?? 0;
        FailureCode? firstCode = null;

        // Canceling a write wouldn't stop it, but only make its outcome unknown.
        using var giveUp = new CancellationTokenSource(Timeout.InfiniteTimeSpan, run.Terminal.Time);
        await using CancellationTokenRegistration interrupt = cancellation.Register(() =>
        {
            run.Inform("interrupted; waiting for the databases in progress");
            giveUp.CancelAfter(GracePeriod);
        });
        ScriptResult[] results = await ScriptRun.RunAsync(databases, RunOneAsync, Print, cancellation);

        string summary = ScriptRun.Summarize(results);
        if (run.IsJson)
        {
            await run.Terminal.PrintDataAsync(JsonText.OfKind("ScriptReport", json =>
                {
                    foreach ((string name, JsonNode? value) in ScriptRun.ToJson(results))
                    {
                        json.WritePropertyName(name);
                        value!.WriteTo(json);
                    }
                }));
        }

        if (Array.TrueForAll(results, static each => each.Outcome == ScriptOutcome.Succeeded))
        {
            run.Inform(summary);
            return 0;
        }

        throw new FailureException(
            Describe(results, cancellation.IsCancellationRequested ? FailureCode.Interrupted : firstCode)
        );

        async Task<ScriptResult> RunOneAsync(DatabaseInfo database)
        {
            // The ID keeps the write from reaching a later database of the same name.
            Invocation selected = run.ForGroup(database.Id);
            try
            {
                await using var connection = new Connection(selected);
                (SqlAnswer answer, ulong index) = await send(selected, connection, giveUp.Token);
                firstCode ??= answer.FirstFailure is { } sql ? FailureMap.OfSql(sql, "", Outcome.None).Code : null;
                return ScriptResult.Of(database.Name, answer, new LogIndex(index));
            }
            catch (FailureException failed)
            {
                firstCode ??= failed.Failure.Code;
                return ResultOf(database.Name, failed.Failure) with
                {
                    StopsRun = !await CanListAsync(run, cancellation),
                };
            }
        }

        void Print(ScriptResult result)
        {
            if (!run.IsJson && !(run.IsQuiet && result.Outcome == ScriptOutcome.Succeeded))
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
    /// <param name="results">The results.</param>
    /// <param name="cause">The code of the first failure, which applies if no database has changed.</param>
    internal static Failure Describe(ScriptResult[] results, FailureCode? cause)
    {
        ScriptResult[] unknown = Array.FindAll(results, static each => each.Outcome == ScriptOutcome.Unknown);
        string[] remaining = [.. results.Where(static each => each.IsRemaining).Select(static each => each.Database)];
        bool isUnchanged = remaining.Length == results.Length;
        FailureCode code =
            cause == FailureCode.Interrupted ? FailureCode.Interrupted
            : unknown.Length > 0 ? FailureCode.UnknownOutcome
            : isUnchanged ? cause ?? FailureCode.Refused
            : FailureCode.Incomplete;
        return new Failure(code, "the script didn't succeed in all databases")
        {
            Facts =
            [
                ScriptRun.Summarize(results),
                .. unknown.Select(static each =>
                    $"the script may have run in {each.Database}; check that before you run it there again"
                ),
            ],
            Outcome = isUnchanged ? Outcome.NotApplied : Outcome.None,
            Hints =
            [
                .. unknown.Select(static each => each.Lookup).OfType<string>(),
                .. remaining.Length > 0 && !isUnchanged
                    ? [$"repeat the command with --only {string.Join(',', remaining)}"]
                    : Array.Empty<string>(),
            ],
        };
    }

    // An empty value is usually an unset shell variable, which must not select all databases.
    private static string[]? NamesOf(Invocation run, Option<string[]> option)
    {
        string[] names =
        [
            .. (run.Typed.GetValue(option) ?? []).SelectMany(static each =>
                each.Split(',', StringSplitOptions.TrimEntries)
            ),
        ];
        return run.Typed.GetResult(option) is null or { Implicit: true } ? null
            : names.Length == 0 || Array.Exists(names, static name => name.Length == 0)
                ? throw Failure.Usage($"{option.Name}: expected names separated by commas, found an empty name")
            : names;
    }

    // One halted database must not stop the run, but during an outage each database would use up the timeout.
    private static async Task<bool> CanListAsync(Invocation run, CancellationToken cancellation)
    {
        try
        {
            await DatabaseCalls.ListAsync(run, cancellation);
            return true;
        }
        catch (FailureException)
        {
            return false;
        }
    }

    private async Task<DatabaseInfo[]> SelectAsync(Invocation run, CancellationToken cancellation)
    {
        (string[]? only, string[] except) = (NamesOf(run, _only), NamesOf(run, _except) ?? []);
        Invocation root = run.ForDatabase(null);
        IReadOnlyList<DatabaseInfo> all = await DatabaseCalls.ListAsync(root, cancellation);
        await using var connection = new Connection(root);
        if (all.Count == 1 && await ProgramTarget.ExistsAsync(root, connection, cancellation))
        {
            throw Refuse(ScriptApi.NotUnderRun);
        }

        try
        {
            return ScriptRun.Select(all, only, except);
        }
        catch (DatabaseException unknown)
        {
            throw Refuse(unknown.Message);
        }

        static FailureException Refuse(string message) =>
            new(new Failure(FailureCode.Refused, message) { Outcome = Outcome.NotApplied });
    }
}
