namespace Graft.Run;

/// <summary>Detects that none of the application's databases is replicated, as after a mistyped path.</summary>
internal static class MissedDatabase
{
    /// <summary>Returns the problem for the health report, or "" if there is none.</summary>
    /// <param name="findings">The unreplicated files that the application uses.</param>
    /// <param name="hasReplicated">Reads the replica, and returns whether it contains a database.</param>
    internal static string Describe(FileWarnings findings, Func<bool> hasReplicated)
    {
        try
        {
            return findings.DescribeMissedDatabase(hasReplicated);
        }
        catch (Exception failure) when (ProgramHost.IsLocalFailure(failure))
        {
            // An unreadable replica must neither pass the check nor prevent the rest of the health report.
            return "Can't determine whether any database is replicated, because reading the replica failed: "
                + $"{failure.Message.ReplaceLineEndings(" ").TrimEnd('.')}. Check this machine's data directory.";
        }
    }
}
