using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Tells the user which databases a command without <c>--database</c> has left out.</summary>
internal static class OtherDatabases
{
    /// <summary>Lists the cluster's named databases, unless the user has selected a database.</summary>
    internal static async Task ReportAsync(Invocation run, CancellationToken cancellation, bool isStale = false)
    {
        try
        {
            IReadOnlyList<DatabaseInfo> all = run.IsDatabaseSelected
                ? []
                : await DatabaseCalls.ListAsync(run, cancellation, isStale);
            Report(run, [.. all.Skip(1).Where(static each => each.Phase != DatabasePhase.Dropping).Select(LabelOf)]);
        }
        catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
        {
            // The cluster is older or has no SQL, or the user isn't an administrator and so may not see the names.
        }
    }

    internal static void Report(Invocation run, IReadOnlyList<string> names)
    {
        if (names.Count > 0)
        {
            bool hasAll = run.Typed.CommandResult.Command.Options.Any(static option => option.Name == "--all");
            run.Warn($"this command covers only the default database, and omits: {string.Join(", ", names)}");
            run.Warn($"use --database NAME to select one{(hasAll ? ", or --all" : "")}");
        }
    }

    /// <summary>Returns a database's name, or its ID if a recovery has lost the name.</summary>
    internal static string LabelOf(DatabaseInfo database) =>
        database.Name.Length > 0 ? database.Name : $"ID {database.Id.Value}";
}
