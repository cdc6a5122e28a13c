using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// The part of the <see cref="GroupRegistry"/> that has the named groups. Immutable, so any thread can resolve names.
/// </summary>
/// <remarks>
/// IDs are consecutive, so only a live group, a recovery or the upgrade from 0.5.0 separates two ranges of tombstones.
/// <code>
/// revision u64 · count u32 · the groups (NamedGroup) · to the end, ranges of deleted IDs: first u64 · last u64
/// </code>
/// </remarks>
internal sealed class GroupNameTable
{
    internal static readonly GroupNameTable Empty = new(0, [], []);

    private readonly Dictionary<string, NamedGroup> _byName = new(GroupNames.Comparer);
    private readonly Dictionary<GroupId, NamedGroup> _byId = [];
    private readonly ImmutableArray<(ulong First, ulong Last)> _deleted;

    private GroupNameTable(ulong revision, IEnumerable<NamedGroup> groups, ImmutableArray<(ulong, ulong)> deleted)
    {
        (Revision, _deleted) = (revision, deleted);
        All = [.. groups.OrderBy(static group => group.Id)];
        foreach (NamedGroup group in All)
        {
            _byId[group.Id] = _byName[group.Name] = group;
        }
    }

    /// <summary>Increases with each change. Zero in a cluster that has never had a named group.</summary>
    internal ulong Revision { get; }

    /// <summary>The live groups and the held names, by ID.</summary>
    internal IReadOnlyList<NamedGroup> All { get; }

    internal IEnumerable<NamedGroup> Live => All.Where(static group => !group.IsHeld);

    internal int Size => Revision == 0 ? 0 : 12 + All.Sum(static group => group.Size) + (16 * _deleted.Length);

    private ulong LastDeleted => _deleted.IsEmpty ? 0 : _deleted[^1].Last;

    /// <summary>Returns the live group that has a name, or null.</summary>
    internal NamedGroup? Find(string name) => _byName.GetValueOrDefault(name) is { IsHeld: false } live ? live : null;

    /// <summary>Returns the live group that has an ID, or null.</summary>
    internal NamedGroup? Find(GroupId id) => _byId.GetValueOrDefault(id) is { IsHeld: false } live ? live : null;

    internal bool IsDeleted(GroupId id) => SkipDeleted(id) != id;

    internal bool IsUsed(GroupId id) => _byId.ContainsKey(id) || IsDeleted(id);

    /// <summary>Returns the end of the used IDs that a creation follows, so later creations get higher IDs.</summary>
    /// <remarks>A cluster that was restored from a backup starts elsewhere, possibly below its older IDs.</remarks>
    internal GroupId FindLastId(Epoch epoch, NameAllocation allocation) =>
        allocation == NameAllocation.Legacy
            ? new(Math.Max(LastDeleted, All is [.., var last] ? last.Id.Value : 0))
            : new(FindUnused(epoch, allocation, static _ => false).Value - 1);

    /// <summary>Assigns an ID to a group, if its name and a place are free.</summary>
    /// <param name="group">The requested group.</param>
    /// <param name="lastKnown">The sender's result of <see cref="FindLastId"/>.</param>
    /// <param name="allocation">The first ID and the limit.</param>
    /// <param name="isTaken">Whether an application has chosen an ID for a group without a name.</param>
    /// <returns>The new table, and the result, which is null if the sender must catch up and repeat.</returns>
    internal (GroupNameTable, GroupCreation?) Create(
        NamedGroup group,
        GroupId lastKnown,
        NameAllocation allocation,
        Func<GroupId, bool> isTaken
    )
    {
        if (_byName.TryGetValue(group.Name, out NamedGroup? owner))
        {
            GroupCreationOutcome outcome =
                owner.IsHeld ? GroupCreationOutcome.NameHeld
                : owner.Request == group.Request ? GroupCreationOutcome.Created
                : GroupCreationOutcome.NameTaken;
            return (this, new GroupCreation(outcome, owner.Id));
        }

        // This may be a delayed attempt of a request whose retry has created a group that is already deleted.
        ulong last = FindLastId(group.Members.Epoch, allocation).Value;
        if (_deleted.Any(range => range.Last > lastKnown.Value && range.First <= last))
        {
            return (this, null);
        }

        GroupId id = FindUnused(group.Members.Epoch, allocation, isTaken);
        return All.Count >= allocation.CountMax || !GroupNames.IsAssigned(id)
            ? (this, new GroupCreation(GroupCreationOutcome.LimitReached, default))
            : (With(All.Append(group with { Id = id })), new GroupCreation(GroupCreationOutcome.Created, id));
    }

    /// <summary>Adds a tombstone, even for a group whose creation was lost in a recovery. Idempotent.</summary>
    internal GroupNameTable Delete(GroupId id, bool holdsName)
    {
        if (IsDeleted(id))
        {
            return this;
        }

        List<(ulong First, ulong Last)> merged = [];
        foreach ((ulong first, ulong last) in _deleted.Add((id.Value, id.Value)).Sort())
        {
            if (merged.Count > 0 && merged[^1].Last + 1 == first)
            {
                merged[^1] = (merged[^1].First, last);
            }
            else
            {
                merged.Add((first, last));
            }
        }

        IEnumerable<NamedGroup> groups = holdsName
            ? All.Select(group => group.Id == id ? group with { IsHeld = true } : group)
            : All.Where(group => group.Id != id);
        return new GroupNameTable(Revision + 1, groups, [.. merged]);
    }

    internal GroupNameTable Release(GroupId id) => With(All.Where(group => group.Id != id || !group.IsHeld));

    /// <summary>Returns the table for a new cluster, in which no member has a deleted group.</summary>
    internal GroupNameTable WithMembers(Membership members) =>
        All.Count == 0 ? this : With(Live.Select(group => group with { Members = members }));

    internal byte[] Encode()
    {
        if (Revision == 0)
        {
            return [];
        }

        byte[] bytes = new byte[Size];
        var writer = new WireWriter(bytes);
        writer.Write(Revision);
        writer.Write((uint)All.Count);
        foreach (NamedGroup group in All)
        {
            group.Write(ref writer);
        }

        foreach ((ulong first, ulong last) in _deleted)
        {
            writer.Write(first);
            writer.Write(last);
        }

        return bytes;
    }

    /// <returns>Null if the input is malformed.</returns>
    internal static GroupNameTable? TryRead(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty)
        {
            return Empty;
        }

        var reader = new WireReader(bytes);
        (ulong revision, uint count) = (reader.ReadUInt64(), reader.ReadUInt32());
        List<NamedGroup> groups = [];
        while (groups.Count < count && NamedGroup.TryRead(ref reader) is { } group)
        {
            groups.Add(group);
        }

        List<(ulong First, ulong Last)> deleted = [];
        while (reader is { HasFailed: false, Remaining: > 0 })
        {
            deleted.Add((reader.ReadUInt64(), reader.ReadUInt64()));
        }

        return reader.HasFailed || revision == 0 || groups.Count < count
            ? null
            : new GroupNameTable(revision, groups, [.. deleted]);
    }

    private GroupNameTable With(IEnumerable<NamedGroup> groups) => new(Revision + 1, groups, _deleted);

    private GroupId FindUnused(Epoch epoch, NameAllocation allocation, Func<GroupId, bool> isTaken)
    {
        GroupId id = SkipDeleted(GroupNames.FirstIdOf(epoch, allocation.Start));
        while (_byId.ContainsKey(id) || isTaken(id))
        {
            id = SkipDeleted(new GroupId(id.Value + 1));
        }

        return id;
    }

    // Returns the first ID, from the given one on, that has no tombstone.
    private GroupId SkipDeleted(GroupId id)
    {
        int before = ~_deleted.BinarySearch((id.Value, ulong.MaxValue)) - 1;
        return before >= 0 && id.Value <= _deleted[before].Last ? new GroupId(_deleted[before].Last + 1) : id;
    }
}
