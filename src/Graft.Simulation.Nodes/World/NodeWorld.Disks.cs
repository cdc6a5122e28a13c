using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Simulation.Nodes;

/// <summary>
/// <content>Disks that fail, fill up, stall and get corrupted, and the errors that a node may then exit with.</content>
/// </summary>
public sealed partial class NodeWorld
{
    // Keyed by group and the index at which the configuration was appended.
    private readonly SortedDictionary<string, string> _memberships = new(StringComparer.Ordinal);
    private bool _hasReplacedDisk;

    private void FailDisk(SimulatedNode node)
    {
        Trace(node.Name, "a future disk call will fail");
        node.Disk.FailCall(_faults.Next(1, 200));
    }

    private void FillDisk(SimulatedNode node)
    {
        SimulatedDisk disk = node.Disk;
        TimeSpan length = Around(_faults, TimeSpan.FromSeconds(4));
        disk.QuotaBytes = disk.UsedBytes + (_faults.Chance(500) ? 0 : _faults.Next(0, (int)_options.SegmentBytes));
        node.HasFilled = true;
        Trace(node.Name, $"disk is full for {length.TotalMilliseconds} ms");
        _loop.Root.Start(async () =>
        {
            await DelayAsync(length);
            disk.QuotaBytes = null;
        });
    }

    private void StallDisk(SimulatedNode node, TimeSpan length)
    {
        Trace(node.Name, $"disk stalls for {length.TotalMilliseconds} ms");
        node.StalledUntil = _loop.Now + length.Ticks;
    }

    /// <summary>
    /// Corrupts the one disk designated for corruption in this run, whether its node is running or down.
    /// </summary>
    private void Rot()
    {
        SimulatedNode node = _nodes[1];
        SimulatedDisk disk = node.Disk;
        if (_settings.Subject is { } subject)
        {
            Rot(node, subject);
            return;
        }

        // Target data that matters: spare files are written before they are read, and the unused end of a segment is
        // empty.
        string[] files =
        [
            .. disk.VisibleFiles.Where(static file =>
                !file.Contains("spare", StringComparison.Ordinal) && file != "lock"
            ),
        ];
        if (files.Length == 0)
        {
            return;
        }

        string file = files[_faults.Next(0, files.Length - 1)];
        byte[] bytes = disk.ReadVisible(file);
        if (bytes.Length == 0)
        {
            return;
        }

        int end = Array.FindLastIndex(bytes, static each => each != 0) + 1;
        long at = _faults.Next(0, Math.Max(1, end) - 1);
        Trace(node.Name, $"disk is corrupted in {file} at offset {at}");
        switch (_faults.Next(0, 2))
        {
            case 0:
                disk.FlipBit(file, at, _faults.Next(0, 7));
                break;
            case 1:
                disk.MakeUnreadable(file, at / 512 * 512, 512);
                break;
            default:
                disk.LoseSector(file, at, _faults.Chance(500) ? LostSectorContent.Zeros : LostSectorContent.Old);
                break;
        }

        node.IsCorrupted = true;
    }

    private void Rot(SimulatedNode node, Subject subject)
    {
        // A page store has several files, and each of them must get its turn.
        string[] files = [.. node.Disk.VisibleFiles];
        int first = subject.Pages is null ? 0 : _faults.Next(0, Math.Max(0, files.Length - 1));
        foreach (string file in files[first..].Concat(files[..first]))
        {
            if (subject.DrawRot!(file, node.Disk.ReadVisible(file), _faults) is { } at)
            {
                Trace(node.Name, $"disk is corrupted in {file} at offset {at}");
                node.Disk.LoseSector(file, at, LostSectorContent.Zeros);
                node.IsCorrupted = true;
                subject.CorruptNodes.Add(node.Name);
                Mark(NodeMark.StateRotted);
                return;
            }
        }
    }

    /// <summary>
    /// Runs an integrity check on each corrupted node, as an operator would. A corrupt state is discarded on the next
    /// write and restored from other nodes.
    /// </summary>
    private async Task RepairStatesAsync(Subject subject)
    {
        foreach (SimulatedNode node in Members.Where(node => subject.CorruptNodes.Contains(node.Name)).ToArray())
        {
            await InvokeOnAsync(node, async _ => await node.Tested!.ExamineAsync());
            GraftNode running = node.Running!;
            node.Process!.Start(() => TakeSnapshotAsync(node, running));
            await DelayAsync(TimeSpan.FromSeconds(5));
            await UntilAsync(() => node.Running is not null, $"{node.Name} must be running again");
        }

        subject.CorruptNodes.Clear();
    }

    private TimeSpan DrawFlushTime(SimulatedNode node)
    {
        TimeSpan own =
            _isCalm || _options.FlushTimeMax == TimeSpan.Zero
                ? TimeSpan.Zero
                : _acts.Next(TimeSpan.Zero, _options.FlushTimeMax);
        var stalled = new TimeSpan(node.StalledUntil - _loop.Now);
        return stalled > own ? stalled : own;
    }

    /// <summary>
    /// Whether an exception is a legitimate reason for a node to exit: the disk failed, was full at startup or is
    /// corrupt. The simulated operator then restarts the node.
    /// </summary>
    private static bool IsExpectedDiskError(SimulatedNode node, Exception failure)
    {
        if (
            failure
            is not (
                StorageFailedException
                or StorageRefusedException
                or DiskException
                or SnapshotException
                or LogDamagedException
                or InvalidDataException
                or IOException
            )
        )
        {
            return false;
        }

        return HasDiskFailed(node) || node.IsCorrupted || node.Disk.QuotaBytes is not null;
    }

    /// <summary>Whether a disk call has failed since the last check.</summary>
    private static bool HasDiskFailed(SimulatedNode node)
    {
        long failures = node.Disk.Count(DiskFault.Fail);
        bool hasFailed = failures > node.FailuresSeen;
        node.FailuresSeen = failures;
        return hasFailed;
    }

    /// <summary>Replaces a disk whose node identity is lost. The machine joins as a new node.</summary>
    private void ReplaceDisk(SimulatedNode node, string reason)
    {
        Trace(node.Name, $"gets a new disk: {reason}");
        node.Disk = new SimulatedDisk(_seeds.Fork());
        node.Stored = node.Stored is null ? null : new StoredState(_seeds.Fork());
        (node.Id, node.IsCorrupted, node.FailuresSeen, node.Copy) = (null, false, 0, null);
        _hasReplacedDisk = true;
        Mark(NodeMark.DiskReplaced);
    }

    // Checks the node's startup notes. With a healthy disk, no crash may cause lost log entries.
    private void CheckStartupNotes(SimulatedNode node, GraftNode started)
    {
        foreach (string note in started.Notes)
        {
            Trace(node.Name, $"startup note: {note}");
        }

        bool isDiskHealthy = !node.IsCorrupted && node.Disk.Count(DiskFault.Fail) == 0;
        bool hasLostEntries = started.Runtime.IsSnapshotLost;
        _history.Require(
            !isDiskHealthy || !hasLostEntries,
            $"a node with a healthy disk must not lose entries: {node.Name} reports: {string.Join(" ", started.Notes)}"
        );
        if (hasLostEntries)
        {
            Mark(NodeMark.EntriesLost);
        }
    }

    // All snapshots must record the same configuration for a given index. A different configuration can only have come
    // from the uncommitted part of a log (known bug E13, see docs/internals/museum.md).
    private void CheckMembers(SimulatedNode node)
    {
        SimulatedDisk disk = node.Disk.Fork();
        disk.StopFaults();
        foreach (
            string file in disk.VisibleFiles.Where(static file => file.EndsWith(".snap", StringComparison.Ordinal))
        )
        {
            try
            {
                SnapshotDescription found = SnapshotTools.Describe(disk, file);
                string key = $"{found.Group} at {found.Snapshot.MembershipIndex}";
                string members = $"{found.Snapshot.Membership}";
                _history.Require(
                    _memberships.TryAdd(key, members) || _memberships[key] == members,
                    $"snapshots must agree on a group's membership: for {key}, {file} on {node.Name} has {members}, "
                        + $"but another snapshot has {_memberships[key]}"
                );
            }
            catch (Exception unreadable) when (unreadable is SnapshotException or DiskException)
            {
                // The snapshot is corrupt. The node's handling of that case is checked at startup.
            }
        }
    }
}
