namespace Graft.Cli;

/// <summary>Checks for a destination whose name promises something that a backup doesn't do.</summary>
internal static class BackupName
{
    /// <exception cref="FailureException">The destination is a URL.</exception>
    internal static void Check(Invocation run, string destination)
    {
        if (destination.Contains("://", StringComparison.Ordinal))
        {
            throw new FailureException(
                new Failure(FailureCode.Usage, "a backup is written to a local path, not to a URL")
                {
                    Facts = ["upload the backup afterwards, or let the nodes archive to object storage with --archive"],
                    Hints = ["graft help continuous-backup"],
                }
            );
        }

        if (Path.GetExtension(destination).ToUpperInvariant() is ".GZ" or ".TGZ" or ".ZST" or ".XZ" or ".BZ2" or ".ZIP")
        {
            run.Warn($"warning: {destination} won't be compressed, despite its name; compress the backup afterwards");
        }
    }
}
