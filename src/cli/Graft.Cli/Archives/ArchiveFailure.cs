using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Maps archive read and restore errors to CLI failures.</summary>
internal static class ArchiveFailure
{
    /// <summary>Runs an archive operation and converts known exceptions to failures.</summary>
    /// <exception cref="FailureException">The operation failed.</exception>
    internal static async Task<T> CatchAsync<T>(OpenArchive archive, Func<Task<T>> operation)
    {
        try
        {
            return await operation();
        }
        catch (Exception failed) when (Of(failed, archive) is { } failure)
        {
            throw new FailureException(failure);
        }
    }

    internal static Failure Of(ArchiveException failed) =>
        new(
            failed.Error switch
            {
                ArchiveError.Away or ArchiveError.Slow => FailureCode.Unreachable,
                ArchiveError.Refused => FailureCode.Auth,
                ArchiveError.WrongKey => FailureCode.Refused,
                ArchiveError.Newer => FailureCode.Incompatible,
                _ => FailureCode.Error,
            },
            "the archive can't be read"
        )
        {
            Facts = [failed.Message.TrimEnd('.')],
            IsRetryable = failed.Error is ArchiveError.Away or ArchiveError.Slow,
            Hints = [.. HintsFor(failed)],
        };

    /// <summary>Returns the remedies for an object that the available keys can't read.</summary>
    internal static string[] HintsFor(Exception? failed) =>
        (failed as ArchiveException)?.Mismatch switch
        {
            KeyMismatch.NoKeys => ["add --archive-key FILE, using the same key file as the nodes"],
            KeyMismatch.UnknownKey => ["add that key to the key file, which can have one key on each line"],
            KeyMismatch.Unencrypted =>
            [
                "add --allow-unencrypted, if the object predates the key and you trust everyone who can write to "
                    + "the archive",
            ],
            _ => [],
        };

    /// <summary>Creates the failure for an archive that contains the newest writes but cannot restore them.</summary>
    internal static Failure OfLostEnd(OpenArchive archive, LogIndex restored, LogIndex end) =>
        new(FailureCode.Findings, "the newest writes can't be restored")
        {
            Facts =
            [
                $"the archive contains entries up to {Words.Number(end.Value)}, but the latest restore point is entry "
                    + Words.Number(restored.Value),
                "the nodes normally upload a new base snapshot within minutes",
            ],
            Hints = [$"graft archive {ShellWord.Of(archive.Url)}", "graft doctor"],
        };

    private static Failure OfLibrary(LibraryMismatchException other, OpenArchive archive) =>
        new(FailureCode.Incompatible, "the log can't be replayed because the nodes used a different SQLite library")
        {
            Facts =
            [
                other.Message,
                ReleasedSqlite.FindRelease(other.RequiredEngine) is { } release
                    ? $"graft {release} includes this SQLite version"
                    : "use the same graft release as the nodes",
                "each node also keeps a copy of the library in sqlite/engines under its data directory",
            ],
            Hints =
            [
                $"{SettingCatalog.Sqlite.Variable}=FILE graft ..., where FILE is that library",
                .. other.Snapshot is { } snapshot
                    ? [$"graft restore {archive.Arguments} --before {snapshot.Next.Value} --to FILE"]
                    : Array.Empty<string>(),
            ],
        };

    private static Failure? Of(Exception failed, OpenArchive archive) =>
        failed switch
        {
            ArchiveException archiveError => Of(archiveError),
            LibraryMismatchException other => OfLibrary(other, archive),
            StateMismatchException => new Failure(
                FailureCode.Findings,
                "the restored database differs from the nodes' database"
            )
            {
                Facts = [failed.Message.TrimEnd('.')],
                Hints = ["graft backup FILE, to create a backup that doesn't depend on the archive", "graft doctor"],
            },
            RestorePointUnavailableException missing => RestorePointText.Describe(missing, archive),
            AmbiguousTimeException ambiguous => RestorePointText.Describe(ambiguous, archive),
            _ when ScratchSpaceFailure.IsFull(failed) => ScratchSpaceFailure.Full,
            OperationCanceledException => new Failure(FailureCode.Interrupted, "interrupted; nothing was changed"),

            // Replay halted on an entry that the nodes applied successfully.
            ApplyHaltedException halted => new Failure(FailureCode.Incompatible, "the log can't be replayed to the end")
            {
                Facts =
                [
                    $"replay stopped at entry {Words.Number(halted.Index.Value)}",
                    (halted.InnerException ?? halted).Message.TrimEnd('.'),
                    "the graft version must match the version that the nodes ran",
                ],
            },
            QueryFailedException
            or SqliteLibraryException
            or InvalidDataException
            or IOException
            or UnauthorizedAccessException => new Failure(FailureCode.Error, "the database can't be restored")
            {
                Facts = [failed.Message.TrimEnd('.')],
            },
            _ => null,
        };
}
