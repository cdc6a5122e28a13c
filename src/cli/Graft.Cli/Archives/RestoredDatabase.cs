using System.Text.Json;
using Graft.Archive;
using Graft.Consensus;
using Graft.Pages;
using Graft.Sqlite;
using Graft.Storage;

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

    /// <summary>What was restored from the archive of a <c>graft run</c> application; otherwise null.</summary>
    internal TreeExport? Export { get; init; }

    /// <summary>The metadata in the restored SQL database; null if there is none, or if it is unreadable.</summary>
    internal ClusterMetadata? Metadata { get; init; }

    /// <summary>The name and size limit of a named database; null for others, and before it was opened.</summary>
    internal DatabaseState? State { get; init; }

    /// <summary>The archive's named databases, if the user selected no database.</summary>
    internal IReadOnlyList<string> Omitted { get; init; } = [];

    /// <summary>The epoch of <see cref="Last"/>.</summary>
    internal Epoch Epoch { get; init; }

    /// <summary>The cluster's groups at the restore point, if this is the default database.</summary>
    internal GroupRegistry? Groups { get; init; }

    /// <summary>Describes the last write included, for display.</summary>
    internal string Place => $"all writes up to entry {Words.Number(Last.Value)}, {RestorePointText.Of(Time)}";

    /// <summary>Restores the database. The file appears at the path only when complete, durable and verified.</summary>
    /// <exception cref="FailureException">The restore failed.</exception>
    internal static async Task<RestoredDatabase> WriteAsync(
        Invocation run,
        OpenArchive archive,
        GroupSource source,
        RestorePoint restorePoint,
        bool allowsOlder,
        TreeSelection? selection,
        string path,
        CancellationToken cancellation
    )
    {
        // Work next to the target file, because the temp directory may be small.
        using var scratch = new ScratchDirectory(path);
        return await ArchiveFailure.CatchAsync(archive, async () =>
        {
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

            progress.Clear();
            await using WaitNotice notice = WaitNotice.Begin(run, "checking the restored data");
            TreeExport? export = replay.CreateMachine is null
                ? null
                : await TreeExport.WriteAsync(
                    run,
                    replay.Machine,
                    selection ?? new(null, null) { IsBundle = true },
                    scratch,
                    path,
                    cancellation
                );
            LocalDatabase database = export?.File ?? await CheckAsync(run, replay, scratch, cancellation);
            database.WarnIfUnverified(run, "the restored database");
            if (export is null)
            {
                SqliteFiles.Place(database.Path, path, replaces: false);
            }

            return new RestoredDatabase(
                database with
                {
                    Path = path,
                },
                source,
                replay.Applied.Index,
                replay.Time,
                replay.IsEnd && replay.Machine is not SqliteStateMachine { State.IsRetired: true }
            )
            {
                Fallback = fallback,
                Export = export,
                State = (replay.Machine as SqliteStateMachine)?.State,
                Groups = replay.Groups,
                Epoch = replay.Epoch,
                Metadata = replay.Machine is SqliteStateMachine machine ? ClusterMetadata.Of(machine) : null,
            };
        });
    }

    /// <summary>Writes the replay's SQL database to a scratch directory, and verifies the copy.</summary>
    internal static async Task<LocalDatabase> CheckAsync(
        Invocation run,
        GroupReplay replay,
        ScratchDirectory scratch,
        CancellationToken cancellation
    )
    {
        string path = scratch.PathOf("restored.db");
        await CopyAsync(replay, path, cancellation);
        ExtensionSet extensions = ((SqliteStateMachine)replay.Machine).Extensions;
        return LocalDatabase.Check(path, run.SqliteLibrary, false, extensions, extensions.LacksCollation);
    }

    /// <summary>Adds the numbers of an application's databases and files to a JSON object.</summary>
    internal void WriteTotals(Utf8JsonWriter json)
    {
        if (Export is { } export)
        {
            json.WriteNumber("databases", export.Totals?.Databases ?? 1);
            json.WriteNumber("files", export.Totals?.Files ?? 0);
        }
    }

    /// <summary>Writes the replay's current state to a file that only the owner can read.</summary>
    internal static async Task CopyAsync(GroupReplay replay, string path, CancellationToken cancellation)
    {
        await using FileStream file = NewFile.CreatePrivate(path);
        try
        {
            await replay.CopyAsync(file, cancellation);
        }
        catch (ReadFailedException refused)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "can't copy the archived database") { Facts = [refused.Message] }
            );
        }

        FileSync.Flush(file);
    }
}
