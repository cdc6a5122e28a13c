using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>Reads a cluster's groups and addresses from a stopped node, without running a state machine.</summary>
internal static class StoredGroups
{
    /// <summary>Replays the default group's whole log, all of which a recovery from this node commits.</summary>
    internal static SystemState Read(WriteAheadLog log, SnapshotStore snapshots, RestoredState stored)
    {
        var state = new SystemState();
        if (stored.Snapshot is { } snapshot)
        {
            using var content = new SnapshotContentReader(snapshots.Open(GroupRegistry.First, snapshot.Last));
            state.Restore(content);
        }

        var buffer = new EntryBuffer();
        LogIndex next = LogIndex.Max(stored.LogStart.Index, stored.Snapshot?.Last.Index ?? default).Next;
        LogIndex last = stored.Log is [.., var run] ? run.Last : default;
        while (
            next <= last
            && log.Read(GroupRegistry.First, next, last, buffer) == LogReadOutcome.Read
            && buffer.Entries.Count > 0
        )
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
                )
                {
                    state.Groups.Replay(envelope, command.Span);
                    if (envelope.Form == WriteForm.Announce)
                    {
                        state.Addresses.TryRecord(command.Span, out _, out _);
                    }
                }
            }
        }

        return state;
    }
}
