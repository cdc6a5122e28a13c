using Graft.Network;

namespace Graft.Cli;

/// <summary>Distinguishes a named database from a database of a <c>graft run</c> application.</summary>
internal static class ApplicationDatabase
{
    /// <summary>Returns the invocation to connect with, and the application's database if one is selected.</summary>
    internal static async Task<(Invocation Run, string? File)> SplitAsync(
        Invocation run,
        CancellationToken cancellation
    )
    {
        Invocation root = run.ForDatabase(null);
        if (run.Selection.Text is not { } name)
        {
            return (run, null);
        }

        // Try the name first, because a named database's accounts can't log in to the default database.
        bool isNamed = run.Database is not null && GroupNames.IsValid(name);
        try
        {
            await using var connection = new Connection(isNamed ? run : root);
            await connection.CallAsync(
                CallKind.Read,
                static async (client, cancel) => await client.DescribeAsync(default, cancel),
                cancellation
            );
            return !isNamed && await HasApplicationAsync() ? (root, name) : (run, null);
        }
        catch (FailureException failed) when (isNamed && failed.Failure.Code is FailureCode.Refused or FailureCode.Auth)
        {
            if (await HasApplicationAsync())
            {
                return (root, name);
            }

            throw;
        }

        async Task<bool> HasApplicationAsync()
        {
            try
            {
                await using var connection = new Connection(root);
                return await ProgramTarget.ExistsAsync(root, connection, cancellation);
            }
            catch (FailureException) when (isNamed)
            {
                // An embedded node serves no HTTP. The first error names the database.
                return false;
            }
        }
    }

    /// <summary>Returns the application's name, or null if the first node that responds runs none.</summary>
    internal static async Task<string?> FindApplicationAsync(
        Invocation run,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        foreach (NodeAddress seed in run.Seeds.Addresses)
        {
            try
            {
                NodeReport report = await NodeReport.QueryAsync(run, seed, timeout, isMeasured: false, cancellation);
                return report.Vitals.Program is { Length: > 0 } program ? program : null;
            }
            catch (FailureException)
            {
                // Try the next node. The caller reports its own error if none responds.
            }
        }

        return null;
    }
}
