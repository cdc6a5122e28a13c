using System.Globalization;
using System.Text;
using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Records creations and drops in the archive, and deletes the history of expired databases.</summary>
/// <remarks>
/// Used while this node leads the default group. A dropped database has no later writes by which
/// <see cref="Retention"/> could measure its age, so daily timestamps take their place. Not thread-safe.
/// </remarks>
internal sealed class DatabaseMarkers(
    ArchiveLocation archive,
    DatabaseSource source,
    TimeSpan retention,
    TimeProvider time
)
{
    // Limits the time for which an expiry delays new markers, because drops wait for those.
    private const int DeletionsPerPoll = 32;

    // The hexadecimal digits with which the IDs of all named groups start.
    private const string NamedGroupPrefix = "00100";

    private static readonly TimeSpan ListingInterval = TimeSpan.FromHours(1);

    private readonly HashSet<GroupId> _readable = [];

    // The groups whose objects must be deleted, with the markers to delete afterwards.
    private readonly Queue<(GroupId Group, IReadOnlyList<DatabaseMarkerName> Markers)> _expired = new();
    private HashSet<GroupId> _erased = [];

    // The databases that lack a drop marker or a tombstone. Expiry needs both, because a recovery can undo a drop.
    private Dictionary<GroupId, ArchivedDatabase> _existing = [];

    // The progress of the search for objects whose group has no marker. Null once it is complete.
    private (string After, HashSet<GroupId> Marked)? _search;
    private long? _listedAt;
    private long _losses;

    /// <summary>Makes the next poll list the markers, because another leader may have added some.</summary>
    internal void Reset() => _listedAt = null;

    /// <summary>Writes the missing markers, and continues an expiry. Call about once a second.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task PollAsync(IEnumerable<GroupId> groups, Epoch epoch, CancellationToken cancellation)
    {
        long losses = archive.Losses;
        if (_listedAt is not { } at || losses != _losses || time.GetElapsedTime(at) >= ListingInterval)
        {
            ArchivedDatabase[] all = await ArchivedDatabase.ListAsync(
                archive.Store,
                archive.Cluster,
                null,
                cancellation
            );
            _existing = all.Where(each => each.Drop is null || !source.IsDeleted(each.Group))
                .ToDictionary(static each => each.Group);
            _erased = [.. all.Where(static each => each.IsErased).Select(static each => each.Group)];
            _readable.Clear();
            _search = ("", [.. all.Select(static each => each.Group)]);
            await FindExpiredAsync([.. all.Where(each => !_existing.ContainsKey(each.Group))], cancellation);
            (_listedAt, _losses) = (time.GetTimestamp(), losses);
        }

        foreach (GroupId group in groups.Where(each => !_readable.Contains(each)))
        {
            if (source.Find(group) is var (name, createdAt))
            {
                await RecordCreationAsync(group, name, createdAt, epoch, cancellation);
            }
        }

        foreach (ArchivedDatabase dropped in _existing.Values.Where(each => source.IsDeleted(each.Group)).ToArray())
        {
            await RecordDropAsync(dropped.Group, dropped.Markers[^1].NameHash, epoch, cancellation);
            _existing.Remove(dropped.Group);
            _readable.Remove(dropped.Group);
        }

        await MarkOrphansAsync(epoch, cancellation);
        await DeleteExpiredAsync(cancellation);
    }

    private static ulong NextOf(DayName[] days) => days is [.., var last] ? last.Number + 1 : 1;

    // A marker in each epoch shows that the database survived the recovery, even if it had been dropped before.
    private async Task RecordCreationAsync(
        GroupId group,
        string name,
        DateTimeOffset? createdAt,
        Epoch epoch,
        CancellationToken cancellation
    )
    {
        ArchivedDatabase? known = _existing.GetValueOrDefault(group);
        if (
            known?.In(epoch) is not { } current
            || await current.ReadNameAsync(archive.Store, archive.CurrentKeys, cancellation) is null
        )
        {
            var marker = new DatabaseMarkerName(
                archive.Cluster,
                DatabaseMarkerName.HashOf(name),
                group,
                epoch,
                IsDrop: false,
                known?.CreatedAt ?? createdAt ?? time.GetUtcNow(),
                known?.Markers.Max(static each => each.Number + 1) ?? 0
            );
            await PutAsync(marker, name, cancellation);
            _existing[group] = new ArchivedDatabase([.. known?.Markers ?? [], marker]);
            _search?.Marked.Add(group);
        }

        _readable.Add(group);
    }

    private async Task RecordDropAsync(GroupId group, ulong nameHash, Epoch epoch, CancellationToken cancellation)
    {
        ulong day = NextOf(await ListDaysAsync(cancellation));
        var marker = new DatabaseMarkerName(
            archive.Cluster,
            nameHash,
            group,
            epoch,
            IsDrop: true,
            time.GetUtcNow(),
            day
        );
        await PutAsync(marker, "", cancellation);
    }

    // A forced drop can precede the creation's marker, and markers can be lost. Such a history must expire too.
    private async Task MarkOrphansAsync(Epoch epoch, CancellationToken cancellation)
    {
        if (_search is not var (after, marked))
        {
            return;
        }

        string cluster = ObjectName.OfCluster(archive.Cluster);
        ObjectPage page = await archive.Store.ListPageAsync(cluster + NamedGroupPrefix, after, cancellation);
        foreach (
            string folder in page
                .Objects.Select(static each => each.Name.Split('/')[1])
                .Distinct(StringComparer.Ordinal)
        )
        {
            if (
                ulong.TryParse(folder, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id)
                && source.IsDeleted(new(id))
            )
            {
                if (_erased.Contains(new(id)))
                {
                    // The erasure was interrupted, or a node that hadn't learned of the drop has uploaded an object.
                    _expired.Enqueue((new(id), []));
                }
                else if (!marked.Contains(new(id)))
                {
                    await RecordDropAsync(new(id), nameHash: 0, epoch, cancellation);
                }
            }

            // This sorts after the group's remaining objects.
            _search = ($"{cluster}{folder}/z", marked);
        }

        _search = page.IsLast ? null : _search;
    }

    private async Task FindExpiredAsync(ArchivedDatabase[] dropped, CancellationToken cancellation)
    {
        _expired.Clear();
        if (dropped.Length == 0)
        {
            return;
        }

        DayName[] days = await ListDaysAsync(cancellation);
        DateTimeOffset now = time.GetUtcNow();
        if (days is not [.., var last] || (now - last.Time).Duration() >= TimeSpan.FromDays(1) - ListingInterval)
        {
            await PutAsync(new DayName(archive.Cluster, NextOf(days), now), "", cancellation);
        }

        ulong through = Retention
            .FindCutoff(days.Select(static day => (new LogIndex(day.Number), day.Time)), now, retention)
            .Through.Value;

        // An erasure's marker must remain for as long as any node's DroppedAudit expects the database.
        foreach (
            ArchivedDatabase each in dropped.Where(each =>
                each.IsErased ? now - each.Drop!.Time - TimeSpan.FromDays(1) > retention : each.Drop!.Number <= through
            )
        )
        {
            _expired.Enqueue((each.Group, each.Markers));
        }

        foreach (DayName day in days.Where(day => day.Number < through))
        {
            await archive.DeleteAsync($"{day}", cancellation);
        }
    }

    // The drop's marker goes last, so that the next leader finishes an interrupted expiry.
    private async Task DeleteExpiredAsync(CancellationToken cancellation)
    {
        if (!_expired.TryPeek(out (GroupId Group, IReadOnlyList<DatabaseMarkerName> Markers) database))
        {
            return;
        }

        ObjectPage page = await archive.Store.ListPageAsync(
            ObjectName.OfGroup(archive.Cluster, database.Group),
            "",
            cancellation
        );
        string[] names =
        [
            .. page
                .Objects.Select(static each => each.Name)
                .Where(static name => ObjectName.Parse(name) is not null)
                .Take(DeletionsPerPoll),
        ];
        try
        {
            foreach (string name in names.Length > 0 ? names : database.Markers.Select(static each => $"{each}"))
            {
                await archive.Store.DeleteAsync(name, cancellation);
            }

            if (names.Length == 0)
            {
                _expired.Dequeue();
            }
        }
        catch (ArchiveException forbidden) when (forbidden.Error == ArchiveError.Refused)
        {
            // The storage's own lifecycle rules are expected to remove old objects.
            _expired.Clear();
        }
    }

    private async Task<DayName[]> ListDaysAsync(CancellationToken cancellation) =>
        [
            .. (await archive.Store.ListAllAsync(DayName.PrefixOf(archive.Cluster), cancellation))
                .Select(static each => ObjectName.Parse(each.Name))
                .OfType<DayName>(),
        ];

    private async Task PutAsync(ObjectName name, string content, CancellationToken cancellation)
    {
        using var writer = new ObjectWriter(name, archive.Keys);
        writer.Write(Encoding.UTF8.GetBytes(content));
        await archive.Store.PutAsync($"{name}", writer.Complete(), cancellation);
    }
}
