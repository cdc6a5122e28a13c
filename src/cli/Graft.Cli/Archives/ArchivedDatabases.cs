using Graft.Archive;
using Graft.Consensus;

namespace Graft.Cli;

/// <summary>Finds the named databases of one cluster in an archive.</summary>
internal sealed class ArchivedDatabases(OpenArchive archive, ClusterId cluster)
{
    private readonly InventoryReader _reader = new(archive.Store, cluster, archive.Keys.AcceptingPlain());

    internal Task<ArchivedDatabase[]> ListAsync(string? name, CancellationToken cancellation) =>
        ArchivedDatabase.ListAsync(archive.Store, cluster, name, cancellation);

    /// <summary>Lists the creations that a name can select, which excludes the restore's own target.</summary>
    internal async Task<ArchivedDatabase[]> ListSourcesAsync(string? name, CancellationToken cancellation) =>
        Array.FindAll(await ListAsync(name, cancellation), each => (cluster, each.Group) != archive.UnfinishedTarget);

    /// <summary>Lists all objects. Later reads of the databases reuse the tables of the tails.</summary>
    internal Task<Inventory> ReadInventoryAsync(CancellationToken cancellation) => _reader.ReadAsync(cancellation);

    internal GroupSource SourceOf(GroupId group, ArchivedDatabase? markers) =>
        new(archive.Store, archive.Keys, cluster, group) { Reader = _reader, DroppedAt = markers?.Drop?.Time };

    /// <summary>Returns a database's name, or its ID if the name is unreadable.</summary>
    internal async Task<string> LabelAsync(ArchivedDatabase database, CancellationToken cancellation) =>
        await database.ReadNameAsync(archive.Store, archive.Keys.AcceptingPlain(), cancellation)
        ?? $"ID {database.Group.Value}";

    /// <summary>Lists the databases that weren't dropped.</summary>
    internal async Task<List<(string Label, GroupSource Source)>> ListExistingAsync(CancellationToken cancellation)
    {
        List<(string, GroupSource)> found = [];
        foreach (ArchivedDatabase each in (await ListAsync(null, cancellation)).Where(static each => each.Drop is null))
        {
            found.Add((await LabelAsync(each, cancellation), SourceOf(each.Group, each)));
        }

        return found;
    }

    /// <summary>Lists the databases that exist according to their markers or to the restored default one.</summary>
    internal async Task<List<(string Label, GroupSource Source)>> ListExistingAsync(
        Invocation run,
        RestoredDatabase main,
        CancellationToken cancellation
    )
    {
        GroupRegistry registry = main.Groups!;
        return
        [
            .. registry
                .Named.Select(each => (Label: each.Name, Source: SourceOf(each.Id, null)))
                .UnionBy(await ListExistingAsync(cancellation), static each => each.Source.Group)
                .Where(each =>
                    !registry.IsDeleted(each.Source.Group)
                    && !(GroupNames.EpochOf(each.Source.Group) > main.Source.Epoch?.Number)
                    && !WarnIfLost(run, main, each.Source.Group)
                ),
        ];
    }

    /// <summary>Returns whether a recovery of the default database has lost a creation.</summary>
    internal static bool WarnIfLost(Invocation run, RestoredDatabase main, GroupId id)
    {
        bool isLost = !main.Groups!.Names.IsUsed(id) && GroupNames.EpochOf(id) < main.Epoch.Number;
        if (isLost)
        {
            run.Warn($"omitting a database that was lost in a recovery; select it with --database-id {id.Value}");
        }

        return isLost;
    }

    /// <summary>Refuses a database that was archived during its own restore, or warns if that is allowed.</summary>
    /// <exception cref="FailureException">The database is refused. Its file is deleted.</exception>
    internal async Task CheckFinishedAsync(
        Invocation run,
        RestoredDatabase restored,
        bool allowsUnfinished,
        CancellationToken cancellation
    )
    {
        if (restored.State is not { IsRestoring: true, Name: var name })
        {
            return;
        }

        if (!allowsUnfinished)
        {
            File.Delete(restored.Database.Path);
        }

        string operation = restored.State.IsCopying ? "copy" : "restore";
        string problem = $"{name} was archived during an unfinished {operation}, and may lack data";
        string[] earlier =
        [
            .. (await ListAsync(name, cancellation))
                .Where(each => each.Group.Value < restored.Source.Group.Value)
                .Select(each => $"an earlier {name} has --database-id {each.Group.Value} ({Describe(each)})"),
        ];
        if (!allowsUnfinished)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, problem)
                {
                    Facts = [.. earlier],
                    Outcome = Outcome.NotApplied,
                    Hints =
                    [
                        $"use the source of that {operation}, or add --allow-older to accept this database as it is",
                    ],
                }
            );
        }

        Array.ForEach([$"warning: {problem}", .. earlier], run.Warn);
    }

    /// <summary>Selects the creation with an ID, or else the last one that had a name by a given time.</summary>
    /// <exception cref="FailureException">No creation matches, or a recovery makes the name ambiguous.</exception>
    internal async Task<GroupSource> SelectAsync(
        Invocation run,
        string? name,
        GroupId? id,
        DateTimeOffset? time,
        bool hasEpoch,
        CancellationToken cancellation
    )
    {
        ArchivedDatabase[] creations = await (
            id is null ? ListSourcesAsync(name, cancellation) : ListAsync(name, cancellation)
        );
        ArchivedDatabase[] candidates = Array.FindAll(creations, each => !(each.CreatedAt > time));

        // A recovery can revive a dropped database, and lose its successor.
        ArchivedDatabase? chosen = id is null
            ? candidates.MaxBy(static each => (each.Markers[^1].Epoch.Number, each.Group.Value))
                ?? creations.FirstOrDefault()
            : Array.Find(creations, each => each.Group == id);

        // The markers don't record the time of that recovery, so an earlier point may refer to either database.
        if (id is null && (time is not null || hasEpoch) && candidates is [.., var last] && last != chosen)
        {
            throw new FailureException(
                new Failure(FailureCode.Usage, $"a recovery has changed which database is named {name}")
                {
                    Facts =
                    [
                        .. candidates.Select(static each => $"--database-id {each.Group.Value}  {Describe(each)}"),
                    ],
                    Hints = ["select one with --database-id"],
                }
            );
        }

        if (chosen is { IsErased: true })
        {
            throw new FailureException(
                new Failure(
                    FailureCode.Refused,
                    $"the database with ID {chosen.Group.Value} was erased from the archive"
                )
            );
        }

        // An ID alone needs no marker, so that a lost marker doesn't hide the data.
        if ((name is null ? id : chosen?.Group) is not { } group)
        {
            throw new FailureException(
                new Failure(
                    FailureCode.Refused,
                    $"the archive contains no database '{name}'{(id is null ? "" : $" with ID {id.Value.Value}")}"
                )
                {
                    Facts = ["the history of a dropped database expires after the retention period"],
                    Hints = [$"to list the databases: graft archive {ShellWord.Of(archive.Url)}"],
                }
            );
        }

        bool isAmbiguous = name is null || creations.Length > 1 || archive.UnfinishedTarget is not null;
        archive.Selector = $"{run.Selection.Suffix}{(isAmbiguous ? $" --database-id {group.Value}" : "")}";
        if (id is null && creations.Length > 1)
        {
            run.Warn($"the archive contains {creations.Length} databases named {name}:");
            foreach (ArchivedDatabase each in creations)
            {
                run.Warn(
                    $"  --database-id {each.Group.Value}  {Describe(each)}{(each == chosen ? " (selected)" : "")}"
                );
            }
        }

        return SourceOf(group, chosen);
    }

    internal static string Describe(ArchivedDatabase database) =>
        $"created {RestorePointText.Of(database.CreatedAt)}"
        + (database.Drop is { } drop ? $", dropped {RestorePointText.Of(drop.Time)}" : "");
}
