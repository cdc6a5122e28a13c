using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Simulation.Nodes;

/// <summary>Checks the logs and snapshots that nodes leave on their disks.</summary>
internal sealed class StorageChecks(WorldLoop loop, NodeRunSettings settings, RunLog log, SimulatedCluster cluster)
{
    // Keyed by group and the index at which the configuration was appended.
    private readonly SortedDictionary<string, string> _memberships = new(StringComparer.Ordinal);

    // Checks the node's startup notes. With a healthy disk, no crash may cause lost log entries.
    internal void CheckStartupNotes(SimulatedNode node, GraftNode started)
    {
        foreach (string note in started.Notes)
        {
            log.Trace(node.Name, $"startup note: {note}");
        }

        bool isDiskHealthy = !node.IsCorrupted && node.Disk.Count(DiskFault.Fail) == 0;
        bool hasLostEntries = started.Runtime.IsSnapshotLost;
        loop.Require(
            !isDiskHealthy || !hasLostEntries,
            $"a node with a healthy disk must not lose entries: {node.Name} reports: {string.Join(" ", started.Notes)}"
        );
        if (hasLostEntries)
        {
            log.Mark(NodeMark.EntriesLost);
        }
    }

    // All snapshots must record the same configuration for a given index. A different configuration can only have come
    // from the uncommitted part of a log (known bug E13, see docs/internals/museum.md).
    internal void CheckMembers(SimulatedNode node)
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
                loop.Require(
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

    /// <summary>
    /// Checks the disks after a graceful shutdown, except those that were corrupted or had a failed call. Logs must be
    /// intact, and snapshots of the same entry must be byte-identical on all nodes.
    /// </summary>
    internal void CompareDisks()
    {
        var seen = new SortedDictionary<string, (string Node, byte[] Content)>(StringComparer.Ordinal);
        foreach (
            SimulatedNode node in cluster.Members.Where(static node =>
                !node.IsCorrupted && node.Disk.Count(DiskFault.Fail) == 0
            )
        )
        {
            LogVerdict verdict = LogTools.Verify(node.Disk);
            CheckMembers(node);

            // Damaged files always produce notes. A loss that the node itself recorded produces none.
            loop.Require(
                verdict is { State: LogState.Sound } or { State: LogState.Damaged, Notes.IsEmpty: true },
                $"a graceful shutdown must leave an intact log: the log of {node.Name} is {verdict.State}. "
                    + $"{verdict.Explanation}"
            );
            SnapshotStore store = SnapshotStore.Open(node.Disk, LogTools.Describe(node.Disk).Cluster!.Value, []);

            // A witness has no state, and a state machine under test need not write byte-identical snapshots.
            foreach (
                GroupId group in node.Kind == MemberKind.Witness || settings.Subject is not null
                    ? []
                    : store.ListGroups()
            )
            {
                foreach (SnapshotListing listing in store.List(group))
                {
                    using SnapshotReader reader = store.Open(group, listing.Last);
                    byte[] content = new byte[reader.ContentBytes];
                    reader.Read(content, 0);
                    string name = $"{group} at {listing.Last}";
                    if (!seen.TryAdd(name, (node.Name, content)))
                    {
                        loop.Require(
                            seen[name].Content.AsSpan().SequenceEqual(content),
                            "snapshots of the same entry must be identical on all nodes, including sessions, "
                                + $"addresses and groups: {node.Name} and {seen[name].Node} differ for {name}"
                        );
                    }
                }
            }
        }
    }
}
