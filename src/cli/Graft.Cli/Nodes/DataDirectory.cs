using Graft.Storage;

namespace Graft.Cli;

/// <summary>Inspects a node's data directory without involving the node.</summary>
internal static class DataDirectory
{
    /// <summary>
    /// Whether no node has written to the directory yet. Ignores lost+found, which a dedicated file system may have.
    /// </summary>
    /// <exception cref="FailureException">The path can't be read, or is not a directory.</exception>
    internal static bool IsNew(string path)
    {
        try
        {
            return File.Exists(path)
                ? throw new FailureException(
                    new Failure(FailureCode.Usage, $"--data: {path} must be a directory, but is a file")
                )
                : !Directory.Exists(path)
                    || !Directory
                        .EnumerateFileSystemEntries(path)
                        .Any(static entry => Path.GetFileName(entry) != "lost+found");
        }
        catch (UnauthorizedAccessException denied)
        {
            throw Denied(path, denied);
        }
        catch (IOException failed)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, $"can't read {path}") { Facts = [failed.Message.TrimEnd('.')] }
            );
        }
    }

    /// <summary>
    /// Creates the failure for a directory owned by another user, often because the node previously ran as that user.
    /// </summary>
    internal static FailureException Denied(string path, Exception cause) =>
        new(
            new Failure(
                FailureCode.Refused,
                $"permission denied: the user {Environment.UserName} can't access the data directory {path}"
            )
            {
                Facts =
                [
                    cause.Message.TrimEnd('.'),
                    "a node must run as the user that owns its data directory; nothing was changed",
                ],
                Outcome = Outcome.NotApplied,
                Hints = [$"ls -ld {ShellWord.Of(path)}", $"chown -R {Environment.UserName} {ShellWord.Of(path)}"],
            }
        );

    /// <summary>Reads from a data directory, and reports errors with the storage layer's message.</summary>
    internal static T Read<T>(string directory, Func<FileDisk, T> read)
    {
        if (!Directory.Exists(Path.Join(directory, "log")))
        {
            throw new FailureException(
                new Failure(FailureCode.Usage, $"'{directory}' is not a node's data directory: no log was found")
                {
                    Facts = ["graft start prints the node's data directory; the default is graft-data/HOST-PORT"],
                }
            );
        }

        try
        {
            return read(new FileDisk(directory));
        }
        catch (Exception unreadable)
            when (unreadable
                    is LogDamagedException
                        or StorageRefusedException
                        or DiskException
                        or IOException
                        or UnauthorizedAccessException
            )
        {
            throw new FailureException(
                new Failure(FailureCode.Findings, "failed to read the log")
                {
                    Facts = [unreadable.Message.TrimEnd('.')],
                    Hints = [$"graft log verify {directory}"],
                }
            );
        }
    }
}
