namespace Graft.Cli;

/// <summary>Keeps a backup or dump of one database from passing for a copy of all data.</summary>
internal static class BackupCoverage
{
    /// <summary>Fails if the user selected no database, and the cluster has more data. The copy is kept.</summary>
    /// <param name="typed">The invocation, with the user's selection.</param>
    /// <param name="backup">The downloaded database.</param>
    /// <param name="copy">Names the copy in the error.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <exception cref="FailureException">Data is missing, or the node can't be asked.</exception>
    internal static async Task CheckAsync(Invocation typed, Backup backup, string copy, CancellationToken cancellation)
    {
        if (typed.IsDatabaseSelected)
        {
            return;
        }

        string? omitted = backup.IsPartial
            ? "the application's other databases and files"
            : await FindNamedAsync(typed, backup, cancellation);
        if (omitted is not null)
        {
            throw new FailureException(
                new Failure(FailureCode.Incomplete, $"{copy} contains only the default database")
                {
                    Facts = [$"it omits: {omitted}"],
                    Hints =
                    [
                        $"graft backup --all PATH{typed.Seeds.CommandSuffix}",
                        $"to copy only one database, add --database {(backup.IsPartial ? "NAME" : "default")}",
                    ],
                }
            );
        }
    }

    private static async Task<string?> FindNamedAsync(Invocation run, Backup backup, CancellationToken cancellation)
    {
        if (await GroupLabels.FindOmittedAsync(run, backup.Node, cancellation) is [_, ..] names)
        {
            return string.Join(", ", names);
        }

        // The list is also empty without a quorum, which the node's report doesn't need.
        NodeReport report = await NodeReport.QueryAsync(run, backup.Node, run.Timeout, false, cancellation);
        return BackupRules.OldestDatabase.Text(report.Vitals) is { } name
            ? $"{name} and any other named databases"
            : null;
    }
}
