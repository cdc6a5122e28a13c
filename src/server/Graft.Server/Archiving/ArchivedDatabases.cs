using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Exposes this node's named databases to the archiver. Thread-safe.</summary>
internal sealed class ArchivedDatabases
{
    // A new database takes a few seconds to be verified, which must not make the whole archive unverified.
    private static readonly TimeSpan NewAge = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LagMin = TimeSpan.FromMilliseconds(1);

    // The verifier looks for new writes once a second, and a lag counts from then.
    private static readonly TimeSpan NoticeTime = TimeSpan.FromSeconds(2);

    private readonly GraftNode _node;
    private readonly DatabaseHost _host;
    private readonly ArchivedData _data;
    private readonly TimeProvider _time;

    internal ArchivedDatabases(
        GraftNode node,
        DatabaseHost host,
        ArchivedData data,
        string? directory,
        TimeProvider time
    )
    {
        (_node, _host, _data, _time) = (node, host, data, time);
        Source = new DatabaseSource(FindName, node.NamedGroups.IsDeleted)
        {
            OnReleased = DeleteNotes,
            WasUsed = () => node.Runtime.Registry.Revision > 0 || host.All.Any(static each => !each.IsDefault),
        };
        DeleteNotes();

        void DeleteNotes() => ArchiveNotesFile.DeleteObsolete(directory, node.NamedGroups.IsDeleted);
    }

    internal DatabaseSource Source { get; }

    internal IEnumerable<ArchivedGroup> List() => _host.All.Where(static each => !each.IsDefault).Select(GroupOf);

    internal ArchivedGroup? Find(GroupId id) => _host.Find(id) is { } database ? GroupOf(database) : null;

    /// <summary>Adds the worst results of the named databases to those of the default database.</summary>
    /// <returns>Null if a database has no verified restore point.</returns>
    internal RestorableState? Combine(RestorableState all, ClusterArchiver archiver)
    {
        foreach (HostedDatabase database in _host.All.Where(static each => each is { IsDefault: false, IsOpen: true }))
        {
            RestorableState? point = archiver.FindRestorable(GroupOf(database));
            TimeSpan lag = point?.Lag ?? _time.GetUtcNow() - FindName(database.Id)?.CreatedAt ?? NewAge;
            if (point is null && lag >= NewAge)
            {
                return null;
            }

            // The verifier notices a write up to a second late. Zero must mean that there is none.
            lag = lag < LagMin && !(database.Group.Applied <= point?.Covered) ? LagMin : lag;
            all = all with
            {
                Lag = lag > all.Lag ? lag : all.Lag,
                HasOwn = all.HasOwn || point is { HasOwn: true },
                HasOthers = all.HasOthers || point is { HasOthers: true },
            };
        }

        return all;
    }

    /// <summary>Returns the period in which every database that existed at the time can be restored.</summary>
    /// <param name="first">The result of <see cref="Combine"/>.</param>
    /// <param name="archiver">The archiver.</param>
    /// <returns>Null if there is no named database, or the times of a database are unknown.</returns>
    internal (DateTimeOffset Since, DateTimeOffset Until)? FindRange(RestorableState first, ClusterArchiver archiver) =>
        FindRange(
            first,
            [
                .. from registered in _node.NamedGroups.List()
                let database = _host.Find(registered.Id)
                where database is not ({ IsCopying: true } or { IsRetired: true })
                select (
                    database is { IsOpen: true } ? archiver.FindRestorable(GroupOf(database)) : null,
                    registered.CreatedAt
                ),
            ],
            _time.GetUtcNow()
        );

    internal static (DateTimeOffset Since, DateTimeOffset Until)? FindRange(
        RestorableState first,
        (RestorableState? Point, DateTimeOffset? CreatedAt)[] named,
        DateTimeOffset now
    )
    {
        if (named.Length == 0 || first is not { Since: { } since, Until: { } until })
        {
            return null;
        }

        DateTimeOffset oldestUntil = until;
        foreach ((RestorableState? point, DateTimeOffset? createdAt) in named)
        {
            if (point is null && now - createdAt >= NewAge)
            {
                // For example, the database's state hasn't reached a replaced disk yet.
                return null;
            }

            // A history that starts with the database's creation lacks nothing, however young it is.
            since = point?.Since > since && !(point.Since - createdAt < NewAge) ? point.Since.Value : since;
            until = point?.Until > until ? point.Until.Value : until;
            DateTimeOffset? own = point?.Until ?? createdAt;
            oldestUntil = own < oldestUntil ? own.Value : oldestUntil;
        }

        // An idle database is restorable beyond its last write, so only the oldest unverified write ends the period.
        DateTimeOffset verified = first.Lag > TimeSpan.Zero ? now - first.Lag - NoticeTime : until;
        until =
            verified >= until ? until
            : verified > oldestUntil ? verified
            : oldestUntil;
        return (since, until);
    }

    /// <summary>Names the database that has lost restore points. Each database's loss is accepted separately.</summary>
    internal string DescribeLoss(GroupId id, string why) =>
        Source.Describe(id, FindName(id) is var (name, _) ? $"{why} Add --database {name} to the command." : why);

    // A group whose creation a recovery has lost still knows its own name.
    private (string Name, DateTimeOffset? CreatedAt)? FindName(GroupId id) =>
        _node.NamedGroups.Find(id) is { } registered ? (registered.Name, registered.CreatedAt)
        : _host.FindMachine(id)?.State is { } state ? (state.Name, null)
        : null;

    private ArchivedGroup GroupOf(HostedDatabase database) =>
        new(_node, database.Group, _data.ChangesLibrary, () => database.Machine.StructuralDamage, check: null, _time);
}
