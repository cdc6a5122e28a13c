using Graft.Simulation.Disks;

namespace Graft.Simulation.Nodes;

/// <summary>Disks and on-disk states that fail, fill up, stall, get corrupted or lose data.</summary>
internal sealed class DiskFaults(
    WorldLoop loop,
    NodeWorldOptions options,
    NodeRunSettings settings,
    RandomStreams streams,
    RunLog log,
    SimulatedCluster cluster
)
{
    internal bool HasReplacedDisk { get; private set; }

    internal void FailDisk(SimulatedNode node)
    {
        log.Trace(node.Name, "a future disk call will fail");
        node.Disk.FailCall(streams.Faults.Next(1, 200));
    }

    internal void FillDisk(SimulatedNode node)
    {
        SimulatedDisk disk = node.Disk;
        TimeSpan length = streams.Faults.Around(TimeSpan.FromSeconds(4));
        disk.QuotaBytes =
            disk.UsedBytes + (streams.Faults.Chance(500) ? 0 : streams.Faults.Next(0, (int)options.SegmentBytes));
        node.HasFilled = true;
        log.Trace(node.Name, $"disk is full for {length.TotalMilliseconds} ms");
        loop.Root.Start(async () =>
        {
            await loop.DelayAsync(length);
            disk.QuotaBytes = null;
        });
    }

    // Fills a node's disk. The node can't store any more commands, but still votes.
    internal void FillUp(SimulatedNode node)
    {
        log.Trace(node.Name, "disk is full");
        log.Mark(NodeMark.VoterFull);
        node.HasFilled = true;
        node.Disk.QuotaBytes = node.Disk.UsedBytes;
    }

    internal void StallDisk(SimulatedNode node, TimeSpan length)
    {
        log.Trace(node.Name, $"disk stalls for {length.TotalMilliseconds} ms");
        node.StalledUntil = loop.Now + length.Ticks;
    }

    /// <summary>
    /// Corrupts the one disk designated for corruption in this run, whether its node is running or down.
    /// </summary>
    internal void Rot()
    {
        SimulatedNode node = cluster.Nodes[1];
        SimulatedDisk disk = node.Disk;
        if (settings.Subject is { } subject)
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

        string file = files[streams.Faults.Next(0, files.Length - 1)];
        byte[] bytes = disk.ReadVisible(file);
        if (bytes.Length == 0)
        {
            return;
        }

        int end = Array.FindLastIndex(bytes, static each => each != 0) + 1;
        long at = streams.Faults.Next(0, Math.Max(1, end) - 1);
        log.Trace(node.Name, $"disk is corrupted in {file} at offset {at}");
        switch (streams.Faults.Next(0, 2))
        {
            case 0:
                disk.FlipBit(file, at, streams.Faults.Next(0, 7));
                break;
            case 1:
                disk.MakeUnreadable(file, at / 512 * 512, 512);
                break;
            default:
                disk.LoseSector(file, at, streams.Faults.Chance(500) ? LostSectorContent.Zeros : LostSectorContent.Old);
                break;
        }

        node.IsCorrupted = true;
    }

    private void Rot(SimulatedNode node, Subject subject)
    {
        // A page store has several files, and each of them must get its turn.
        string[] files = [.. node.Disk.VisibleFiles];
        int first = subject.Pages is null ? 0 : streams.Faults.Next(0, Math.Max(0, files.Length - 1));
        foreach (string file in files[first..].Concat(files[..first]))
        {
            if (subject.DrawRot!(file, node.Disk.ReadVisible(file), streams.Faults) is { } at)
            {
                log.Trace(node.Name, $"disk is corrupted in {file} at offset {at}");
                node.Disk.LoseSector(file, at, LostSectorContent.Zeros);
                node.IsCorrupted = true;
                subject.CorruptNodes.Add(node.Name);
                log.Mark(NodeMark.StateRotted);
                return;
            }
        }
    }

    internal void FailState(SimulatedNode node, StoredState state)
    {
        log.Trace(node.Name, "a future commit or checkpoint of the on-disk state will fail");
        state.CallsUntilError = streams.Faults.Next(1, 20);
    }

    internal void RotState(SimulatedNode node, StoredState state)
    {
        log.Trace(node.Name, "on-disk state is corrupted");
        state.IsCorrupted = true;
        log.Mark(NodeMark.StateRotted);
    }

    internal void Damage(SimulatedNode node, NodeLoss loss)
    {
        SimulatedDisk disk = node.Disk;
        node.IsCorrupted = true;
        string[] logFiles =
        [
            .. disk.VisibleFiles.Where(static file => file.StartsWith("log/", StringComparison.Ordinal)),
        ];
        switch (loss)
        {
            case NodeLoss.Log:
                log.Trace(node.Name, "loses its log");
                foreach (string file in logFiles)
                {
                    disk.Delete(file);
                }

                disk.FlushDirectory("log");
                break;
            case NodeLoss.Scratch:
                if (
                    logFiles
                        .Where(static file => file.EndsWith(".log", StringComparison.Ordinal))
                        .Max(StringComparer.Ordinal) is
                    { } newest
                )
                {
                    int end = Array.FindLastIndex(disk.ReadVisible(newest), static each => each != 0);
                    long at = streams.Losses.Next(0, Math.Max(0, end));
                    log.Trace(node.Name, $"disk is corrupted in {newest} at offset {at}");
                    disk.LoseSector(newest, at, LostSectorContent.Zeros);
                }

                break;
            case NodeLoss.Present:
                log.Trace(node.Name, "disk is replaced by an older copy");
                (node.Disk, node.Stored, _) = node.Copy!.Value;
                node.Copy = null;
                break;
            default:
                ReplaceDisk(node, "all data on the old disk is lost");
                break;
        }
    }

    /// <summary>Replaces a disk whose node identity is lost. The machine joins as a new node.</summary>
    internal void ReplaceDisk(SimulatedNode node, string reason)
    {
        log.Trace(node.Name, $"gets a new disk: {reason}");
        node.Disk = new SimulatedDisk(streams.Seeds.Fork());
        node.Stored = node.Stored is null ? null : new StoredState(streams.Seeds.Fork());
        (node.Id, node.IsCorrupted, node.FailuresSeen, node.Copy) = (null, false, 0, null);
        HasReplacedDisk = true;
        log.Mark(NodeMark.DiskReplaced);
    }
}
