using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>Writes a backup into an empty data directory, as the only member of a new cluster.</summary>
/// <remarks>
/// Each group starts with a snapshot and an empty log. The cluster ID is new, so nodes of the old cluster, whose logs
/// contradict the restored state, can never connect.
/// </remarks>
internal static class BackupRestorer
{
    /// <summary>
    /// The file that exists while the directory is incomplete. A node would otherwise find no groups, and bootstrap an
    /// empty cluster.
    /// </summary>
    internal const string Marker = "restore-incomplete";

    /// <exception cref="IOException">A restore into the directory did not complete.</exception>
    internal static void ThrowIfInterrupted(IDisk disk)
    {
        if (disk.FileExists(Marker))
        {
            throw new IOException(
                "The data directory is incomplete, because the restore of a backup is in progress or was interrupted. "
                    + "Delete the directory's contents, and restore the backup again."
            );
        }
    }

    /// <summary>Whether a directory has no files. The root of an ext4 volume has an unreadable lost+found.</summary>
    internal static bool IsEmpty(IDisk disk, string directory = "") =>
        disk.ListFiles(directory).Count == 0
        && disk.ListDirectories(directory)
            .All(name => name == "lost+found" || IsEmpty(disk, directory.Length == 0 ? name : $"{directory}/{name}"));

    /// <param name="backup">The backup, positioned at the start.</param>
    /// <param name="verified">The result of verifying the same backup.</param>
    /// <param name="disk">The data directory.</param>
    /// <param name="seed">The seed for the IDs of the cluster and the node.</param>
    /// <param name="segmentBytes">The size of the log's first segments.</param>
    /// <returns>The ID of the new cluster.</returns>
    internal static ClusterId Restore(
        Stream backup,
        BackupInfo verified,
        IDisk disk,
        ulong seed,
        long segmentBytes = 16 << 20
    )
    {
        if (!IsEmpty(disk))
        {
            throw new IOException(
                "The data directory is not empty. A backup can only be restored into an empty or new directory."
            );
        }

        disk.CreateDirectory("");
        disk.WriteNewFile(Marker, []);
        disk.FlushDirectory("");
        var random = new SeededRandom(seed);
        var options = new LogOptions
        {
            Cluster = new ClusterId(random.NextUInt64()),
            Node = new NodeId(random.NextUInt64()),
            Holder = "a restore",
            SegmentBytes = segmentBytes,
            Salt = new SeededRandom(~seed).NextUInt64(),
        };
        using (WriteAheadLog log = WriteAheadLog.Open(disk, options))
        {
            SnapshotStore snapshots = SnapshotStore.Open(disk, options.Cluster, []);
            Membership members = Membership.Of([new Member(options.Node, MemberRole.Voter)]);
            List<LogWrite> writes = [];
            BackupReader.Read(backup, (group, last, content) =>
            {
                // Clients may still hold indexes from after the backup, for example as fencing tokens.
                var end = new EntryId(last.Term, IndexGap.EndAfter(last.Index));
                var state = new SystemState();
                state.Restore(content);
                state.Skips.Add(last.Index.Next);
                state.Skips.Add(end.Index);
                state.Addresses.Clear();
                state.Sessions.Clear();
                state.Contracts = ContractTable.Empty;
                if (state.History.LeaderContract is not null)
                {
                    // The history stays with the state, but the new cluster may serialize commands differently.
                    state.History.Follow([]);
                }

                if (group == GroupRegistry.First)
                {
                    // A missing group starts empty. If it counted as deleted, its ID could never be used again.
                    IEnumerable<GroupId> live = verified.Groups.Keys.Concat(verified.MissingGroups);
                    state.Groups.Replace(live.Where(static id => id != GroupRegistry.First), members);
                }

                WriteSnapshot(snapshots, group, new Snapshot(end, members, end.Index), state, content);
                writes.Add(StartLog(group, end, members));
            });
            log.MakeDurable(writes);
            log.Close();
        }

        new RestoredDirectory(disk).Record(options.Node, verified);
        disk.Delete(Marker);
        disk.FlushDirectory("");
        return options.Cluster;
    }

    private static void WriteSnapshot(
        SnapshotStore snapshots,
        GroupId group,
        Snapshot snapshot,
        SystemState state,
        Stream image
    )
    {
        using SnapshotWriter writer = snapshots.Create(group, snapshot);
        writer.Write(state.Encode());
        using (var content = new SnapshotContentWriter(writer))
        {
            image.CopyTo(content);
        }

        writer.Complete();
    }

    private static LogWrite StartLog(GroupId group, EntryId last, Membership members)
    {
        var write = new LogWrite();
        write.Begin(group);
        write.HardState = new HardState(last.Term, null, last.Index, LogKind.Full);
        write.Start = LogStart.Of(last, last.Index, members);
        write.IsReset = true;
        return write;
    }
}
