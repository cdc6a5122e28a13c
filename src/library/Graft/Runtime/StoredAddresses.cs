using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>Reads the members' addresses from a data directory, without applying the log.</summary>
internal static class StoredAddresses
{
    /// <summary>Returns the addresses in the default group's newest snapshot and log, committed or not.</summary>
    internal static AddressBook ReadAll(WriteAheadLog log, IDisk disk)
    {
        var system = new SystemState();
        foreach (RecoveredGroup group in log.Recovery.Groups.Where(static each => each.Id == GroupRegistry.First))
        {
            LogIndex covered = group.Start.At.Index;
            EntryId newest = disk.ListFiles(SnapshotPaths.Directory(group.Id))
                .Select(static name => SnapshotPaths.TryParseSnapshot(name, out EntryId last) ? last : EntryId.Zero)
                .DefaultIfEmpty()
                .MaxBy(static last => last.Index.Value);
            if (newest != EntryId.Zero && group.HardState.Log != LogKind.HeadersOnly)
            {
                string file = SnapshotPaths.Snapshot(group.Id, newest);
                using var content = new SnapshotContentReader(SnapshotTools.Open(disk, file));
                system.Restore(content);
                covered = LogIndex.Max(covered, newest.Index);
            }

            ReadLog(log, group.Id, covered.Next, system.Addresses);
        }

        return system.Addresses;
    }

    /// <summary>Adds the addresses that a group's log announces from an index on.</summary>
    internal static void ReadLog(WriteAheadLog log, GroupId group, LogIndex next, AddressBook book)
    {
        var buffer = new EntryBuffer();
        LogIndex last = log.LastOf(group).Index;
        while (next <= last && log.Read(group, next, last, buffer) == LogReadOutcome.Read && buffer.Entries.Count > 0)
        {
            foreach (StoredEntry entry in buffer.Entries)
            {
                next = entry.Id.Index.Next;
                if (
                    entry is { Kind: EntryKind.Command, IsHeaderOnly: false }
                    && EntryEnvelope.TryRead(
                        entry.Payload,
                        out EntryEnvelope envelope,
                        out ReadOnlyMemory<byte> command
                    )
                    && envelope.Form == WriteForm.Announce
                )
                {
                    book.TryRecord(command.Span, out _, out _);
                }
            }
        }
    }
}
