using Graft.Archive;
using Graft.Consensus;

namespace Graft.Cli;

/// <summary>Finds the named databases of one cluster in an archive.</summary>
internal sealed class ArchivedDatabases(OpenArchive archive, ClusterId cluster)
{
    private readonly InventoryReader _reader = new(archive.Store, cluster, archive.Keys.AcceptingPlain());

    internal Task<ArchivedDatabase[]> ListAsync(string? name, CancellationToken cancellation) =>
        ArchivedDatabase.ListAsync(archive.Store, cluster, name, cancellation);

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

    /// <summary>Selects the creation with an ID, or else the last one that had a name by a given time.</summary>
    /// <exception cref="FailureException">There is no such creation.</exception>
    internal async Task<GroupSource> SelectAsync(
        Invocation run,
        string? name,
        GroupId? id,
        DateTimeOffset? time,
        CancellationToken cancellation
    )
    {
        ArchivedDatabase[] creations = await ListAsync(name, cancellation);
        ArchivedDatabase? chosen = id is null
            ? Array.FindLast(creations, each => !(each.CreatedAt > time)) ?? creations.FirstOrDefault()
            : Array.Find(creations, each => each.Group == id);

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

        bool isAmbiguous = name is null || creations.Length > 1;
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
