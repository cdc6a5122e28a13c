using System.Text.Json.Nodes;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Runs one script on many databases, for the CLI and the HTTP API.</summary>
internal static class ScriptRun
{
    /// <summary>The most databases at a time. They share the nodes' CPUs and log with their clients.</summary>
    internal const int Concurrency = 4;

    /// <summary>Selects the databases. Omits those that are being dropped, or have no name.</summary>
    /// <param name="all">The cluster's databases.</param>
    /// <param name="only">The names to include; null for all.</param>
    /// <param name="except">The names to exclude.</param>
    /// <exception cref="DatabaseException">A name is unknown. A misspelled exclusion must not be ignored.</exception>
    internal static DatabaseInfo[] Select(
        IEnumerable<DatabaseInfo> all,
        IEnumerable<string>? only,
        IEnumerable<string> except
    )
    {
        DatabaseInfo[] named =
        [
            .. all.Where(static each => each.Phase is not (DatabasePhase.Dropping or DatabasePhase.Unregistered)),
        ];
        HashSet<string> known = new(named.Select(static each => each.Name), GroupNames.Comparer);
        (HashSet<string> included, HashSet<string> excluded) = (only is null ? known : Resolve(only), Resolve(except));
        return Array.FindAll(named, each => included.Contains(each.Name) && !excluded.Contains(each.Name));

        HashSet<string> Resolve(IEnumerable<string> names) =>
            new(
                names.Select(name =>
                    name.Length > 0 && GroupNames.IsDefault(name) ? DatabaseNames.Default
                    : known.Contains(name) ? name
                    : throw DatabaseException.NotFound(name)
                ),
                GroupNames.Comparer
            );
    }

    /// <summary>Runs the script, and returns one result for each database, in the databases' order.</summary>
    /// <param name="databases">The selected databases.</param>
    /// <param name="stopsOnError">Whether to run one database at a time, and skip the rest after an error.</param>
    /// <param name="run">Runs the script in one database, and returns an expected failure as a result.</param>
    /// <param name="report">Receives each result as soon as it and all earlier results are known.</param>
    /// <param name="stop">Skips the databases that haven't been started.</param>
    internal static async Task<ScriptResult[]> RunAsync(
        IReadOnlyList<DatabaseInfo> databases,
        bool stopsOnError,
        Func<DatabaseInfo, Task<ScriptResult>> run,
        Action<ScriptResult>? report,
        CancellationToken stop
    )
    {
        var results = new ScriptResult[databases.Count];
        var gate = new Lock();
        (int started, int reported, string? stopReason) = (0, 0, null);
        await Task.WhenAll(Enumerable.Range(0, stopsOnError ? 1 : Concurrency).Select(_ => WorkAsync()));
        return results;

        async Task WorkAsync()
        {
            while (Interlocked.Increment(ref started) - 1 is var at && at < databases.Count)
            {
                DatabaseInfo database = databases[at];
                string? skip = stop.IsCancellationRequested ? "the run was interrupted" : Volatile.Read(ref stopReason);
                ScriptResult result =
                    skip is not null ? new(database.Name, ScriptOutcome.Skipped, skip)
                    : database.Phase != DatabasePhase.Open
                        ? new(database.Name, ScriptOutcome.Failed, "the database is still being created or restored")
                    : await run(database);
                lock (gate)
                {
                    bool stops = result.StopsRun || (stopsOnError && !result.IsDone);
                    stopReason ??= stops ? $"the run stopped after the error in {database.Name}" : null;
                    results[at] = result;
                    while (reported < results.Length && results[reported] is { } next)
                    {
                        reported++;
                        report?.Invoke(next);
                    }
                }
            }
        }
    }

    /// <summary>Counts the outcomes, as in "2 succeeded, 1 failed".</summary>
    internal static string Summarize(IReadOnlyList<ScriptResult> results) =>
        results.Count == 0
            ? "no database was selected"
            : string.Join(
                ", ",
                from each in results
                orderby each.Outcome
                group each by each.Outcome into same
                select FormattableString.Invariant($"{same.Count()} {same.First().OutcomeName}")
            );

    /// <summary>Returns the report. <c>remaining</c> omits unknown outcomes, which a rerun could repeat.</summary>
    internal static JsonObject ToJson(IReadOnlyList<ScriptResult> results) =>
        new()
        {
            ["databases"] = new JsonArray([.. results.Select(static each => each.ToJson())]),
            ["remaining"] = new JsonArray([
                .. results.Where(static each => each.IsRemaining).Select(static each => (JsonNode)each.Database),
            ]),
        };
}
