using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>Writes every database that an archived cluster had at a restore point to a file.</summary>
/// <param name="run">The current invocation.</param>
/// <param name="archive">The archive.</param>
/// <param name="point">A time, or the latest state.</param>
/// <param name="allowsOlder">Whether to accept an earlier state of a database, or none.</param>
/// <param name="pathOf">Returns the file for a database's name.</param>
internal sealed class ClusterReplay(
    Invocation run,
    OpenArchive archive,
    RestorePoint point,
    bool allowsOlder,
    Func<string, string> pathOf
)
{
    // A database that is older than this, but not open in the archive, has probably lost writes.
    private static readonly TimeSpan CreationMax = TimeSpan.FromMinutes(1);

    /// <returns>The databases, with the default one last.</returns>
    /// <exception cref="FailureException">A database can't be restored.</exception>
    internal async Task<List<RestoredDatabase>> WriteAsync(GroupSource main, CancellationToken cancellation)
    {
        var catalog = new ArchivedDatabases(archive, main.Cluster);
        Inventory found = await catalog.ReadInventoryAsync(cancellation);
        var markers = (await catalog.ListAsync(null, cancellation)).ToDictionary(static each => each.Group);
        RestoredDatabase first = await ReplayAsync(main.Group, DatabaseNames.Default);
        GroupRegistry registry = first.Groups!;

        // The groups have different leaders, so a new database may be archived before its registration is.
        IEnumerable<GroupId> unregistered = markers
            .Keys.Union(found.Histories.Select(static each => each.Group))
            .Where(id =>
                GroupNames.IsAssigned(id)
                && !(CreatedAt(id) > point.Time)
                && !(GroupNames.EpochOf(id) > main.Epoch?.Number)
            );
        DateTimeOffset? end = point.Time ?? found.Histories.Max(static each => each.Time);
        List<RestoredDatabase> all = [];
        foreach (
            GroupId id in registry
                .Named.Select(static each => each.Id)
                .Union(unregistered)
                .Where(id => !registry.IsDeleted(id))
                .OrderDescending()
        )
        {
            NamedGroup? named = registry.Named.FirstOrDefault(each => each.Id == id);
            string label = named?.Name ?? $"ID {id.Value}";
            if (ArchivedDatabases.WarnIfLost(run, first, id))
            {
                continue;
            }

            if (markers.GetValueOrDefault(id) is { IsErased: true })
            {
                run.Warn($"omitting the database {label}, which was erased from the archive");
            }
            else if (!allowsOlder || found.Histories.Any(each => each.Group == id && each.Restorable.Count > 0))
            {
                bool isYoung = end - (named?.CreatedAt ?? CreatedAt(id)) <= CreationMax;
                Keep(await ReplayAsync(id, label), label, isYoung, all);
            }
            else
            {
                run.Warn($"omitting the database {label}, which has no restore point");
            }
        }

        foreach (RestoredDatabase each in all)
        {
            await catalog.CheckFinishedAsync(run, each, allowsOlder, cancellation);
        }

        all = [.. all.OrderBy(static each => each.State!.Name, StringComparer.Ordinal), first];
        if (all.FindAll(static each => each.IsEnd) is [_, ..] ended)
        {
            string names = string.Join(", ", ended.Select(static each => each.State?.Name ?? DatabaseNames.Default));
            run.Warn($"the archive ends before the requested time for {names}; any later writes are not included");
        }

        return all;

        DateTimeOffset? CreatedAt(GroupId id) =>
            markers.GetValueOrDefault(id)?.CreatedAt
            ?? found.Histories.Where(each => each.Group == id).Min(static each => each.Time);

        Task<RestoredDatabase> ReplayAsync(GroupId id, string label) =>
            WriteOneAsync(
                catalog.SourceOf(id, markers.GetValueOrDefault(id)) with
                {
                    Epoch = main.Epoch,
                },
                label,
                cancellation
            );
    }

    private async Task<RestoredDatabase> WriteOneAsync(GroupSource source, string label, CancellationToken cancellation)
    {
        bool isNamed = GroupNames.IsAssigned(source.Group);
        archive.Selector = isNamed ? $" --database-id {source.Group.Value}" : " --database default";
        try
        {
            // No database's name starts with an underscore.
            string path = pathOf(isNamed ? "_next" : DatabaseNames.Default);
            RestoredDatabase restored = await RestoredDatabase.WriteAsync(
                run,
                archive,
                source,
                point,
                allowsOlder,
                selection: null,
                path,
                cancellation
            );
            run.Inform($"read {label}: {restored.Place}");
            if (restored.Fallback is { } reason)
            {
                run.Warn($"{label} is older than requested, with {restored.Place}. {reason.Message}");
            }

            return restored;
        }
        catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
        {
            throw new FailureException(
                failed.Failure with
                {
                    Message = $"database {label}: {failed.Failure.Message}",
                    Hints = allowsOlder
                        ? failed.Failure.Hints
                        :
                        [
                            .. failed.Failure.Hints,
                            "add --allow-older to accept an earlier state of this database, or none",
                        ],
                }
            );
        }
    }

    // The databases arrive newest first, so a name that was reused belongs to its last creation.
    private void Keep(RestoredDatabase restored, string label, bool isYoung, List<RestoredDatabase> kept)
    {
        if (
            restored.State is { IsRetired: false, IsCopying: false, Name: var name }
            && GroupNames.IsValid(name)
            && !File.Exists(pathOf(name))
        )
        {
            File.Move(restored.Database.Path, pathOf(name));
            FileSync.FlushName(pathOf(name));
            kept.Add(restored with { Database = restored.Database with { Path = pathOf(name) } });
            return;
        }

        File.Delete(restored.Database.Path);
        if (restored.State is null && !isYoung && !allowsOlder)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"database {label}: the archive has its creation, but no data")
                {
                    Outcome = Outcome.NotApplied,
                    Hints = ["add --allow-older to restore only the other databases"],
                }
            );
        }

        string change = restored.State is { IsRetired: true } ? "dropped" : "created";
        run.Warn($"omitting the database {label}, which was being {change}");
    }
}
