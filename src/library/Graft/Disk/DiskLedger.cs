using Graft.Consensus;

namespace Graft;

/// <summary>Records the disk space that a node's groups, temporary files and backups hold. Thread-safe.</summary>
internal sealed class DiskLedger
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<GroupId, GroupUsage> _groups = [];
    private readonly SortedDictionary<GroupId, long> _longLogs = [];
    private readonly List<BackupLease> _backups = [];
    private (GroupId Group, long Cost) _largest;
    private long _temporaryBytes;
    private long _backupBytes;
    private long _admittedBytes;
    private long _expectedBytes;
    private long _unsavedBytes;
    private volatile bool _hasNamedGroups;
    private volatile int _groupCount;

    internal int GroupCount => _groupCount;

    /// <summary>Whether the node has hosted a named group since it started.</summary>
    internal bool HasNamedGroups => _hasNamedGroups;

    /// <summary>The space of the writes that the groups have admitted as leaders, but not applied yet.</summary>
    internal long AdmittedBytes => Volatile.Read(ref _admittedBytes);

    /// <summary>The sum of the groups' <see cref="DiskBudget.ExpectedBytes"/>.</summary>
    internal long ExpectedBytes => Volatile.Read(ref _expectedBytes);

    /// <summary>The size of the files of sorts, transactions, results, executions and uploads.</summary>
    internal long TemporaryBytes => Volatile.Read(ref _temporaryBytes);

    /// <summary>The space that is leased to backups.</summary>
    internal long BackupBytes => Volatile.Read(ref _backupBytes);

    /// <summary>Records that temporary files have grown, or have shrunk if the amount is negative.</summary>
    internal void AddTemporary(long bytes) => Interlocked.Add(ref _temporaryBytes, bytes);

    /// <summary>Records a change of the space that a group is about to take.</summary>
    internal void AddPromised(long admittedBytes, long expectedBytes)
    {
        Interlocked.Add(ref _admittedBytes, admittedBytes);
        Interlocked.Add(ref _expectedBytes, expectedBytes);
    }

    /// <summary>Records how much log a group offers to free, and returns whether no group offers more.</summary>
    internal bool OfferLog(GroupId group, long bytes)
    {
        lock (_gate)
        {
            if (bytes == 0)
            {
                _longLogs.Remove(group);
                return false;
            }

            _longLogs[group] = bytes;
            return bytes == _longLogs.Values.Max();
        }
    }

    /// <summary>Records a group's usage, or forgets the group if the usage is null.</summary>
    internal void Record(GroupId group, GroupUsage? usage)
    {
        lock (_gate)
        {
            _unsavedBytes += (usage?.UnsavedBytes ?? 0) - _groups.GetValueOrDefault(group).UnsavedBytes;
            _hasNamedGroups |= GroupNames.IsAssigned(group);
            if (usage is { } known)
            {
                _groups[group] = known;
            }
            else
            {
                _groups.Remove(group);
                _longLogs.Remove(group);
            }

            _groupCount = _groups.Count;
            long cost = usage?.SnapshotCost ?? 0;
            if (cost >= _largest.Cost)
            {
                _largest = (group, cost);
            }
            else if (group == _largest.Group)
            {
                _largest = _groups
                    .Select(static each => (each.Key, each.Value.SnapshotCost))
                    .DefaultIfEmpty()
                    .MaxBy(static each => each.SnapshotCost);
            }
        }
    }

    /// <summary>Returns the cost of the most expensive snapshot, or zero if it is the given group's.</summary>
    internal long LargestSnapshotCost(GroupId? except)
    {
        lock (_gate)
        {
            return _largest.Group == except ? 0 : _largest.Cost;
        }
    }

    /// <summary>Returns how much the other groups' files must grow before the shared log can be freed.</summary>
    /// <remarks>Zero without named groups, where <see cref="LargestSnapshotCost"/> alone is kept free.</remarks>
    internal long SumUnsavedBytes(GroupId except)
    {
        lock (_gate)
        {
            return _hasNamedGroups ? _unsavedBytes - _groups.GetValueOrDefault(except).UnsavedBytes : 0;
        }
    }

    internal GroupUsage[] ListGroups()
    {
        lock (_gate)
        {
            return [.. _groups.Values];
        }
    }

    /// <summary>Records a backup until the lease is disposed.</summary>
    internal BackupLease Lease(long bytes, CancellationToken cancellation)
    {
        var lease = new BackupLease(this, bytes, cancellation);
        lock (_gate)
        {
            _backups.Add(lease);
            _backupBytes += bytes;
        }

        return lease;
    }

    internal void Release(BackupLease lease)
    {
        lock (_gate)
        {
            _backupBytes -= _backups.Remove(lease) ? lease.Bytes : 0;
        }
    }

    /// <summary>Cancels the oldest backup that is still running. Runs that backup's cancellation callbacks.</summary>
    internal void RevokeOldestBackup()
    {
        BackupLease? oldest;
        lock (_gate)
        {
            oldest = _backups.Find(static lease => !lease.IsRevoked);
        }

        oldest?.Revoke();
    }
}
