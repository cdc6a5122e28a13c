using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>Maps errors from reading an archive or restoring from it to CLI failures.</summary>
internal static class ArchiveFailure
{
    /// <summary>Runs an archive operation and converts its exceptions to failures.</summary>
    /// <exception cref="FailureException">The operation failed.</exception>
    internal static async Task<T> CatchAsync<T>(OpenArchive archive, Func<Task<T>> act)
    {
        try
        {
            return await act();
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
            Hints =
                failed.Error == ArchiveError.WrongKey
                    ? ["add --archive-key FILE, with the file that the nodes have"]
                    : [],
        };

    /// <summary>Creates the failure for an archive that contains the newest writes but cannot restore them.</summary>
    internal static Failure OfLostEnd(OpenArchive archive, LogIndex restored, LogIndex end) =>
        new(FailureCode.Findings, "the newest writes can't be restored")
        {
            Facts =
            [
                $"the archive has entries up to {Words.Number(end.Value)}, and a restore ends at "
                    + Words.Number(restored.Value),
                "the nodes send a new snapshot within minutes if they can",
            ],
            Hints = [$"graft archive {ShellWord.Of(archive.Url)}", "graft doctor"],
        };

    // SQLite has no exception type for a full disk, so match on the message.
    private static bool IsFull(Exception failed)
    {
        for (Exception? cause = failed; cause is not null; cause = cause.InnerException)
        {
            if (
                cause is DiskException { Error: DiskError.NoSpace }
                || cause.Message.Contains("disk is full", StringComparison.OrdinalIgnoreCase)
                || cause.Message.Contains("No space left", StringComparison.OrdinalIgnoreCase)
            )
            {
                return true;
            }
        }

        return false;
    }

    private static Failure OfLibrary(OtherLibraryException other, OpenArchive archive) =>
        new(FailureCode.Incompatible, "the nodes had another SQLite, so their writes can't be replayed here")
        {
            Facts =
            [
                other.Message,
                ReleasedSqlite.FindRelease(other.Message) is { } release
                    ? $"graft {release} has this SQLite"
                    : "use the release of graft that the nodes ran",
                "each node also keeps its SQLite below its data directory, in sqlite/engines",
            ],
            Hints =
            [
                $"{SettingCatalog.Sqlite.Variable}=FILE graft ..., where FILE is that library",
                .. other.Snapshot is { } snapshot
                    ? [$"graft restore {ShellWord.Of(archive.Url)} --before {snapshot.Next.Value} --to FILE"]
                    : Array.Empty<string>(),
            ],
        };

    private static Failure? Of(Exception failed, OpenArchive archive) =>
        failed switch
        {
            ArchiveException unread => Of(unread),
            OtherLibraryException other => OfLibrary(other, archive),
            OtherStateException => new Failure(FailureCode.Findings, "the restored database isn't what the nodes had")
            {
                Facts = [failed.Message.TrimEnd('.')],
                Hints = ["graft backup FILE, for a copy that doesn't depend on the archive", "graft doctor"],
            },
            MissingMomentException missing => MomentText.Describe(missing, archive),
            _ when IsFull(failed) => new Failure(FailureCode.Error, "the disk is full, so nothing was restored")
            {
                Facts =
                [
                    "a restore needs room for about four databases, beside the file of --to. Without --to it's in the "
                        + "directory for temporary files",
                ],
                Hints = ["TMPDIR=DIRECTORY graft ..., for another directory for temporary files"],
            },
            OperationCanceledException => new Failure(FailureCode.Interrupted, "interrupted; nothing was changed"),

            // Replay halted on an entry that the nodes applied successfully.
            ApplyHaltedException halted => new Failure(FailureCode.Incompatible, "the log can't be replayed to the end")
            {
                Facts =
                [
                    $"it stops at entry {Words.Number(halted.Index.Value)}",
                    (halted.InnerException ?? halted).Message.TrimEnd('.'),
                    "graft has to be the version that the nodes had",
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
