using System.Globalization;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Cli;

/// <summary><c>graft restore</c> for a backup of an application's own state machines.</summary>
internal static class StateRestore
{
    /// <summary>Whether a path is a file that starts like such a backup.</summary>
    /// <exception cref="FailureException">The file exists, but can't be opened.</exception>
    internal static bool IsBackup(string path)
    {
        try
        {
            // A pipe has no length, and reading from one would consume its first bytes.
            Span<byte> magic = stackalloc byte[BackupFormat.Magic.Length];
            if (
                !File.Exists(path)
                || new FileInfo(File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path).Length
                    < magic.Length
            )
            {
                return false;
            }

            using FileStream file = Open(path);
            file.ReadExactly(magic);
            return magic.SequenceEqual(BackupFormat.Magic);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            // The database restore reports the error.
            return false;
        }
    }

    /// <summary>Restores the backup into the data directory of <c>--to</c>, which only a dry run may omit.</summary>
    internal static async Task RunAsync(Invocation run, RestoreRequest request, CancellationToken cancellation)
    {
        (string path, string? directory, bool isDryRun) = (request.Source, request.Destination, request.IsDryRun);
        if (directory is "" || (directory is null && !isDryRun))
        {
            throw Failure.Usage(
                $"'{path}' is a backup of a state machine, which can only be restored into the empty data directory "
                    + "of a new cluster",
                $"graft restore {ShellWord.Of(path)} --to DIRECTORY"
            );
        }

        try
        {
            if (directory is not null && (File.Exists(directory) || !BackupRestorer.IsEmpty(new FileDisk(directory))))
            {
                throw Refused($"'{directory}' is not an empty directory", "specify an empty or new data directory");
            }

            await using FileStream file = File.OpenRead(request.Path);
            BackupInfo backup = Verify(file, path);
            if (backup.MissingGroups.Count > 0)
            {
                await ConfirmMissingAsync(run, backup, onlyWarns: isDryRun || request.IsConfirmed, cancellation);
            }

            ClusterId? cluster = isDryRun ? null : GraftBackup.RestoreVerified(file, backup, directory!);
            await run.Terminal.PrintAsync(Render(run, path, backup, directory, cluster));
        }
        catch (Exception failed)
            when (failed
                    is IOException
                        or UnauthorizedAccessException
                        or InvalidDataException
                        or DiskException
                        or SnapshotException
                        or StorageFailedException
                        or StorageRefusedException
            )
        {
            // Without the marker, the directory may contain a node's data that this user can't list.
            string[] advice =
                directory is not null && File.Exists(Path.Join(directory, BackupRestorer.Marker))
                    ? ["delete the contents of the data directory before you retry"]
                    : [];
            throw new FailureException(
                new Failure(FailureCode.Error, $"can't restore '{path}'")
                {
                    Facts = [failed.Message.TrimEnd('.'), .. advice],
                }
            );
        }
    }

    private static async Task ConfirmMissingAsync(
        Invocation run,
        BackupInfo backup,
        bool onlyWarns,
        CancellationToken cancellation
    )
    {
        string loss = $"{StateBackup.DescribeMissing(backup)}, which will be empty in the restored cluster";
        if (onlyWarns)
        {
            run.Warn(loss);
            return;
        }

        await ConfirmationPrompt.ConfirmAsync(
            run,
            $"{loss}\nRestore the other groups?",
            new Failure(FailureCode.Refused, "restoring a partial backup requires confirmation")
            {
                Facts = [loss],
                Outcome = Outcome.NotApplied,
                Hints = ["add --yes to restore the other groups"],
            },
            cancellation
        );
    }

    private static FileStream Open(string path)
    {
        try
        {
            // The file may be a database that an application has open for writing.
            return new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw Refused($"can't read '{path}'", failed.Message.TrimEnd('.'));
        }
    }

    private static BackupInfo Verify(FileStream file, string path)
    {
        try
        {
            return GraftBackup.Verify(file);
        }
        catch (InvalidDataException invalid)
        {
            throw Refused($"can't restore '{path}'", invalid.Message.TrimEnd('.'));
        }
    }

    private static FailureException Refused(string message, string fact) =>
        new(new Failure(FailureCode.Refused, message) { Facts = [fact], Outcome = Outcome.NotApplied });

    private static string Render(Invocation run, string path, BackupInfo backup, string? directory, ClusterId? cluster)
    {
        if (run.IsJson)
        {
            return JsonText.OfKind(cluster is null ? "StateRestorePlan" : "StateRestored", json =>
            {
                StateBackup.Write(json, path, backup);
                json.WriteString("directory", directory);
                json.WriteString("newCluster", cluster?.ToString());
            });
        }

        string created = backup.CreatedAt.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
        string source = $"{path}  {StateBackup.Summarize(backup)}, from {created} UTC\n";
        return cluster is null ? $"{source}verified, no errors found; nothing was changed\n"
            : run.IsQuiet ? ""
            : $"{source}restored into {directory} as the only member of the new cluster {cluster}\n"
                + "start one node with this directory, and the others with empty directories\n";
    }
}
