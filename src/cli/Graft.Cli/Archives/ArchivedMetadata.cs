using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Finds the cluster that a new one replaces in an archive, and reads its metadata.</summary>
internal static class ArchivedMetadata
{
    private static readonly TimeSpan NewClusterAge = TimeSpan.FromDays(1);

    /// <summary>Returns the archived cluster that the target replaces; null if the operator must choose.</summary>
    /// <remarks>A new cluster with the old configuration adds its own history to the same archive.</remarks>
    internal static async Task<ClusterId?> FindPredecessorAsync(
        OpenArchive archive,
        RestoreTarget target,
        RestorePoint point,
        DateTimeOffset now,
        CancellationToken cancellation
    )
    {
        IReadOnlyList<ClusterId> clusters = await archive.ListAsync(cancellation);
        if (target.Cluster is not { } own || clusters.Where(id => id != own).ToArray() is not [var other])
        {
            return null;
        }

        if (target.IsRestoring(other))
        {
            return other;
        }

        // An application's data may be in use, and then an earlier point probably refers to its own history.
        if (target.Accounts is not { Accounts.IsEmpty: true } || (target.HasTables ?? point != RestorePoint.Newest))
        {
            return null;
        }

        // An old cluster may only look new, for example after its tables were dropped by mistake. The oldest objects
        // come first. Those from before the first write have no real time.
        ObjectPage page = await archive.Store.ListPageAsync(ObjectName.OfCluster(own), "", cancellation);
        bool isOld = page
            .Objects.Select(static each => ObjectName.Parse(each.Name))
            .Select(static name => (name as LogName)?.Time ?? (name as BasePartName)?.Base.Time)
            .Any(time => time > DateTimeOffset.UnixEpoch && now - time > NewClusterAge);
        return isOld ? null : other;
    }

    /// <summary>Keeps the restore point's extensions, which its data may need, if one was removed later.</summary>
    internal static ClusterMetadata WithExtensionsOf(ClusterMetadata? restored, ClusterMetadata newest)
    {
        return NamesOf(restored).Except(NamesOf(newest), StringComparer.Ordinal).Any()
            ? newest.With(restored!.Find(ReplicatedSettings.Extensions)!)
            : newest;

        static IEnumerable<string> NamesOf(ClusterMetadata? metadata) =>
            metadata?.Extensions?.Labels.Select(static label => label.Split('@')[0]) ?? [];
    }

    /// <summary>Replays a SQL database to its newest state, and returns the metadata.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="source">The archived group.</param>
    /// <param name="allowsOlder">Whether the newest restorable state will do, if later writes are lost.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <returns>The metadata, and its time if later writes are lost.</returns>
    internal static async Task<(ClusterMetadata Metadata, DateTimeOffset? LostAfter)> ReadNewestAsync(
        Invocation run,
        GroupSource source,
        bool allowsOlder,
        CancellationToken cancellation
    )
    {
        using var scratch = new ScratchDirectory();
        using var progress = new ReplayProgress(run);
        source = source with { Epoch = null, UploadClock = run.Terminal.Time };
        await using GroupReplay replay = progress.Follow(source, scratch.PathOf("replay"));
        DateTimeOffset? lostAfter = null;
        if (!allowsOlder)
        {
            await replay.GoToAsync(RestorePoint.Newest, cancellation);
        }
        else if (await replay.GoToOrBeforeAsync(RestorePoint.Newest, cancellation) is not null)
        {
            lostAfter = replay.Time;
        }

        ClusterMetadata metadata = ClusterMetadata.Of((SqliteStateMachine)replay.Machine)
            ?? throw new InvalidDataException("The accounts in the newest archived state are corrupt.");
        return (metadata, lostAfter);
    }
}
