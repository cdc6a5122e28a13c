using System.Text;
using Graft.Consensus;

namespace Graft.Archive;

/// <summary>One creation of a named database, according to its markers in an archive.</summary>
/// <param name="Markers">The markers of one group, ordered by epoch, with creations before drops. Never empty.</param>
internal sealed record ArchivedDatabase(IReadOnlyList<DatabaseMarkerName> Markers)
{
    internal GroupId Group => Markers[0].Group;

    internal DateTimeOffset CreatedAt => Markers[0].Time;

    /// <summary>The drop's marker. Null if the database exists, or if a recovery has undone its drop.</summary>
    internal DatabaseMarkerName? Drop => Markers[^1].IsDrop ? Markers[^1] : null;

    /// <summary>Whether the database's erasure has begun. A listing by name doesn't reveal that.</summary>
    internal bool IsErased => Drop is { } drop && Markers.Contains(drop.AsErasure());

    /// <summary>Lists the creations of one name, or of all names, oldest first.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal static async Task<ArchivedDatabase[]> ListAsync(
        IArchiveStore store,
        ClusterId cluster,
        string? name,
        CancellationToken cancellation
    )
    {
        string prefix = DatabaseMarkerName.PrefixOf(cluster, name is null ? null : DatabaseMarkerName.HashOf(name));
        return
        [
            .. (await store.ListAllAsync(prefix, cancellation))
                .Select(static each => ObjectName.Parse(each.Name))
                .OfType<DatabaseMarkerName>()
                .GroupBy(static marker => marker.Group)
                .OrderBy(static markers => markers.Key)
                .Select(static markers => new ArchivedDatabase([.. markers])),
        ];
    }

    /// <summary>Omits the markers of other epochs. Returns null if none remains.</summary>
    internal ArchivedDatabase? In(Epoch epoch) =>
        Markers.Where(each => each.Epoch == epoch).ToArray() is [_, ..] own ? new ArchivedDatabase(own) : null;

    /// <summary>Reads the database's name. Returns null if no marker can be read with these keys.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task<string?> ReadNameAsync(IArchiveStore store, ArchiveKeys keys, CancellationToken cancellation)
    {
        byte[] content = new byte[GroupNames.LengthMax];
        foreach (DatabaseMarkerName marker in Markers.Reverse().Where(static each => !each.IsDrop))
        {
            try
            {
                using ObjectReader reader = await ObjectReader.OpenAsync(store, $"{marker}", keys, 4096, cancellation);
                string name = Encoding.UTF8.GetString(content, 0, await reader.ReadAsync(content, cancellation));
                if (GroupNames.IsValid(name) && DatabaseMarkerName.HashOf(name) == marker.NameHash)
                {
                    return name;
                }
            }
            catch (ArchiveException unreadable) when (unreadable.IsOfObject)
            {
                // Another copy may be readable.
            }
        }

        return null;
    }
}
