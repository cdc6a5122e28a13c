using Graft.Consensus;

namespace Graft.Storage;

/// <summary>The groups found so far during recovery.</summary>
/// <param name="logOf">Gets or creates the log state of a group.</param>
/// <param name="forget">Called when a group is removed.</param>
internal sealed class RecoveredGroups(Func<GroupId, GroupLog> logOf, Action<GroupId> forget)
{
    private readonly SortedDictionary<GroupId, GroupRecovery> _groups = [];

    // The last batch with missing records.
    private ulong _damagedThrough;

    internal IReadOnlyCollection<GroupRecovery> All => _groups.Values;

    /// <summary>Returns a group, or null if no record has mentioned it.</summary>
    internal GroupRecovery? Find(ulong id) => _groups.GetValueOrDefault(new GroupId(id));

    /// <summary>Returns a group, creating it on its first mention.</summary>
    internal GroupRecovery Of(ulong id, ulong born)
    {
        var group = new GroupId(id);
        if (!_groups.TryGetValue(group, out GroupRecovery? found))
        {
            found = new GroupRecovery(logOf(group));
            found.Log.Born = born;
            _groups.Add(group, found);
            if (_damagedThrough > 0)
            {
                // The group may have been created in the missing records.
                found.OnDamage();
            }
        }

        return found;
    }

    /// <summary>Marks all groups as suspect, because records are missing from batches up to the given one.</summary>
    internal void OnDamage(ulong lastBatch)
    {
        _damagedThrough = Math.Max(_damagedThrough, lastBatch);
        foreach (GroupRecovery group in _groups.Values)
        {
            group.OnDamage();
        }
    }

    /// <summary>
    /// Applies the rows of an end record, which give each listed group's state at the end of the batch.
    /// </summary>
    internal void ApplyRows(ReadOnlySpan<byte> rows)
    {
        for (int i = 0; i + GroupRow.Size <= rows.Length; i += GroupRow.Size)
        {
            GroupRow row = GroupRow.Read(rows[i..]);
            Of(row.Group.Value, row.Born).ApplyRow(row, _damagedThrough);
        }
    }

    internal void Remove(ulong id)
    {
        _groups.Remove(new GroupId(id));
        forget(new GroupId(id));
    }

    /// <summary>Finishes the recovery of all groups.</summary>
    /// <param name="notes">Receives a message for each group that has lost entries.</param>
    /// <returns>The groups that have lost entries.</returns>
    internal List<GroupLog> Finish(List<string> notes)
    {
        var lost = new List<GroupLog>();
        foreach (GroupRecovery group in _groups.Values)
        {
            if (group.Finish(notes))
            {
                lost.Add(group.Log);
            }
        }

        return lost;
    }
}
