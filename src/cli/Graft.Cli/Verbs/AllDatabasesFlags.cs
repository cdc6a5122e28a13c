using System.CommandLine;
using Graft.Server;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The flags <c>--all</c>, <c>--only</c> and <c>--except</c>, which select the databases for SQL.</summary>
/// <param name="description">The description of <c>--all</c>.</param>
internal sealed class AllDatabasesFlags(string description)
{
    private readonly Option<bool> _all = new("--all") { Description = description };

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

    internal void AddTo(Command command)
    {
        command.Options.Add(_all);
        command.Options.Add(_only);
        command.Options.Add(_except);
    }

    /// <summary>Returns whether <c>--all</c> is given.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="ofOneDatabase">The command's flags that concern a single database.</param>
    internal bool IsGiven(Invocation run, params Option[] ofOneDatabase)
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

        string? conflict = run.DatabaseFlag is null ? FindGiven(run, ofOneDatabase)?.Name : "--database";
        return conflict is null ? true : throw Failure.Usage($"--all can't be used with {conflict}");
    }

    /// <summary>Returns the first of the options that the command line contains, or null.</summary>
    internal static Option? FindGiven(Invocation run, params Option[] options) =>
        Array.Find(options, each => run.Typed.GetResult(each) is { Implicit: false });

    /// <summary>Returns whether the cluster responds, after a call to one of its databases has failed.</summary>
    /// <remarks>One halted database must not stop a run, but in an outage each would use up the timeout.</remarks>
    internal static async Task<bool> CanListAsync(Invocation run, CancellationToken cancellation)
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

    /// <summary>Lists the selected databases.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="notUnderRun">The error for a cluster of <c>graft run</c>.</param>
    /// <param name="cancellation">Cancels the request.</param>
    internal async Task<DatabaseInfo[]> SelectAsync(Invocation run, string notUnderRun, CancellationToken cancellation)
    {
        (string[]? only, string[] except) = (NamesOf(run, _only), NamesOf(run, _except) ?? []);
        Invocation root = run.ForDatabase(null);
        IReadOnlyList<DatabaseInfo> all = await DatabaseCalls.ListAsync(root, cancellation);
        await using var connection = new Connection(root);
        if (all.Count == 1 && await ProgramTarget.ExistsAsync(root, connection, cancellation))
        {
            throw Refuse(notUnderRun);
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
}
