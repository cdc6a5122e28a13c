using Graft.Archive;
using Graft.Consensus;

namespace Graft.Cli;

/// <summary>A database restored from an archive to an ordinary SQLite file.</summary>
/// <param name="Database">The restored file.</param>
/// <param name="Source">The cluster and group that the database was archived from.</param>
/// <param name="Last">The last log entry included.</param>
/// <param name="Time">The timestamp of the last write included.</param>
/// <param name="IsEnd">Whether the archive ended before the requested restore point.</param>
internal sealed record RestoredDatabase(
    LocalDatabase Database,
    GroupSource Source,
    LogIndex Last,
    DateTimeOffset Time,
    bool IsEnd
)
{
    /// <summary>The reason why an older point than the requested one was restored, if so.</summary>
    internal Exception? Fallback { get; init; }

    /// <summary>Describes the last write included, for display.</summary>
    internal string Place => $"all writes up to entry {Words.Number(Last.Value)}, {RestorePointText.Of(Time)}";

    /// <summary>Restores the database. The file appears at the path only when complete, durable and verified.</summary>
    /// <exception cref="FailureException">The restore failed.</exception>
    internal static async Task<RestoredDatabase> WriteAsync(
        Invocation run,
        OpenArchive archive,
        ArchiveInput input,
        RestorePoint restorePoint,
        bool allowsOlder,
        string path,
        CancellationToken cancellation
    )
    {
        // Work next to the target file, because the temp directory may be small.
        using var scratch = new ScratchDirectory(path);
        return await ArchiveFailure.CatchAsync(archive, async () =>
        {
            GroupSource source = await input.FindAsync(run, archive, cancellation);
            source = source with { UploadClock = restorePoint.Last is null ? run.Terminal.Time : null };
            using var progress = new ReplayProgress(run);
            await using GroupReplay replay = progress.Follow(source, scratch.PathOf("replay"));
            Exception? fallback = null;
            if (allowsOlder)
            {
                fallback = await replay.GoToOrBeforeAsync(restorePoint, cancellation);
            }
            else
            {
                await replay.GoToAsync(restorePoint, cancellation);
            }

            string partial = scratch.PathOf("restored.db");
            await CopyAsync(replay, partial, cancellation);
            LocalDatabase database = LocalDatabase.Check(partial, run.SqliteLibrary);
            File.Move(partial, path);
            return new RestoredDatabase(
                database with
                {
                    Path = path,
                },
                source,
                replay.Applied.Index,
                replay.Time,
                replay.IsEnd
            )
            {
                Fallback = fallback,
            };
        });
    }

    /// <summary>Writes the replay's current state to a file that only the owner can read.</summary>
    internal static async Task CopyAsync(GroupReplay replay, string path, CancellationToken cancellation)
    {
        await using FileStream file = NewFile.CreatePrivate(path);
        await replay.CopyAsync(file, cancellation);
        RandomAccess.FlushToDisk(file.SafeFileHandle);
    }
}
