using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>Responds when another process deletes or replaces the node's files. Thread-safe.</summary>
/// <remarks>
/// Without its log, the node can't recover what it acknowledges, so it fails. It replaces a lost snapshot from the
/// running state. Lost state files are only reported, because a restart rebuilds them from the snapshot and the log.
/// So is corruption inside the log, because the running state may then be the only intact copy of the data.
/// </remarks>
internal sealed class FileWatch(NodeRuntime runtime, WriteAheadLog log, TrackedFiles files)
{
    /// <summary>Checks the files now, and adds the findings to a health report.</summary>
    internal NodeVitals Check(NodeVitals vitals)
    {
        try
        {
            if (log.FindLoss() is { } loss)
            {
                runtime.ReportStorage(loss);
            }
            else
            {
                vitals = FileRules.LostLock.Set(vitals, files.FindChange(FileUse.Lock));
                vitals = FileRules.LostState.Set(vitals, FindLostState());
                vitals = FileRules.LostSnapshot.Set(vitals, ReplaceLostSnapshots());
                vitals = FileRules.DamagedLog.Set(vitals, log.FindDamage());
            }
        }
        catch (DiskException failure)
        {
            vitals = FileRules.LostLog.SetUnknown(vitals, failure.Message);
        }

        return runtime.Failed is { IsCompletedSuccessfully: true, Result: StorageFailedException failed }
            ? FileRules.LostLog.Set(vitals, failed.Message)
            : vitals;
    }

    /// <summary>Returns why the node couldn't open or create the files that it will need, or null.</summary>
    internal string? FindObstacle()
    {
        GroupActor[] groups = runtime.AllGroups();
        bool isFull = Array.Exists(groups, static group => group.IsDiskFull);
        string[] snapshots = [SnapshotPaths.Root, .. groups.Select(static group => SnapshotPaths.Directory(group.Id))];
        return files.FindObstacle(snapshots, isFull)
            ?? groups
                .Select(group => (group.OnDisk as IRepairableStateMachine)?.Files?.FindObstacle([""], isFull))
                .FirstOrDefault(static obstacle => obstacle is not null);
    }

    private string? FindLostState() =>
        runtime
            .AllGroups()
            .Select(static group => (group.OnDisk as IRepairableStateMachine)?.Files?.FindChange(FileUse.State))
            .FirstOrDefault(static change => change is not null);

    private string? ReplaceLostSnapshots()
    {
        string? first = null;
        foreach ((GroupId id, string change) in runtime.Snapshots.FindLost())
        {
            if (runtime.Find(id) is { } group)
            {
                first ??= change;
                group.SnapshotLost(change);
            }
        }

        return first;
    }
}
