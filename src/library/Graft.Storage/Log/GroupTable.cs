using System.Diagnostics.CodeAnalysis;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// The groups of a log. Lookups, which happen for each entry, use a hash table. Enumeration, which determines the order
/// on disk, is sorted by ID.
/// </summary>
internal sealed class GroupTable
{
    private readonly Dictionary<GroupId, GroupLog> _found = [];
    private readonly SortedDictionary<GroupId, GroupLog> _listed = [];

    internal int Count => _listed.Count;

    /// <summary>The groups, sorted by ID.</summary>
    internal SortedDictionary<GroupId, GroupLog>.ValueCollection Values => _listed.Values;

    internal SortedDictionary<GroupId, GroupLog>.KeyCollection Keys => _listed.Keys;

    internal bool TryGetValue(GroupId id, [NotNullWhen(true)] out GroupLog? group) => _found.TryGetValue(id, out group);

    internal void Add(GroupId id, GroupLog group)
    {
        _found.Add(id, group);
        _listed.Add(id, group);
    }

    internal void Remove(GroupId id)
    {
        _found.Remove(id);
        _listed.Remove(id);
    }
}
