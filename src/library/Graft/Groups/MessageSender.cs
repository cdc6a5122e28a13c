using System.Runtime.InteropServices;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Sends the core's outgoing messages and attaches the entries that they refer to, from memory or, for old entries,
/// from the log.
/// </summary>
internal sealed class MessageSender(
    GroupServices services,
    GroupId group,
    RaftCore core,
    EntryTail tail,
    LogReader reader
)
{
    // The entries of the message that is being sent. Empty otherwise, so that it keeps no buffer alive.
    private readonly List<StoredEntry> _entries = [];

    // Followers whose entries are being read from the log, and the messages waiting for those reads.
    private readonly HashSet<NodeId> _loading = [];
    private readonly List<Message> _waiting = [];

    internal void Send(in Message message, Instant now)
    {
        if (message.Kind != MessageKind.AppendEntries)
        {
            services.Peers.Send(group, message, default);
        }
        else if (_loading.Contains(message.To))
        {
            // Queue the message after the pending read for that follower. Otherwise the follower would receive entries
            // out of order and reject them.
            _waiting.Add(message);
        }
        else
        {
            SendAppend(message, now);
        }
    }

    /// <summary>
    /// Sends entries that were read from the log, followed by the messages that were waiting for them.
    /// </summary>
    internal void SendLoaded(EntryLoad load, in Message order, Instant now)
    {
        _loading.Remove(order.To);
        SendWith(order, EntriesOf(load), now);
        _entries.Clear();
        SendWaiting(order.To, now);
    }

    private void SendAppend(in Message order, Instant now)
    {
        if (order.EntryCount == 0)
        {
            services.Peers.Send(group, order, default);
        }
        else if (order.Previous.Index >= tail.Start)
        {
            _entries.Clear();
            long bytes = 0;
            LogIndex next = order.Previous.Index.Next;
            while (next <= order.Last && tail.TryGet(next, out StoredEntry entry))
            {
                if (order.HostClips && _entries.Count > 0 && bytes + entry.Payload.Length > order.Bytes)
                {
                    break;
                }

                bytes += entry.Payload.Length;
                _entries.Add(entry);
                next = next.Next;
            }

            SendWith(order, CollectionsMarshal.AsSpan(_entries), now);
            _entries.Clear();
        }
        else
        {
            _loading.Add(order.To);
            reader.Load(order, order.Previous.Index.Next, order.Last);
        }
    }

    // The log's suffix may have been replaced during the read, so send only the entries that match the message (see
    // section D of the bug catalog that docs/internals/museum.md describes).
    private void SendWith(in Message order, ReadOnlySpan<StoredEntry> entries, Instant now)
    {
        int count = 0;
        long bytes = 0;
        LogIndex expected = order.Previous.Index.Next;
        while (count < entries.Length && expected <= order.Last)
        {
            if (entries[count].Id != new EntryId(order.EntriesTerm, expected))
            {
                break;
            }

            bytes += entries[count].Payload.Length;
            expected = expected.Next;
            count++;
        }

        bool isComplete = count > 0 && entries[count - 1].Id.Index == order.Last;
        bool isSendable =
            count > 0 && core.Role == Role.Leader && order.Term == core.Term && (isComplete || order.HostClips);
        if (isSendable)
        {
            LogIndex last = entries[count - 1].Id.Index;
            Message message = order.HostClips ? order.ClippedTo(last, bytes) : order;
            ReadOnlySpan<StoredEntry> sent = entries[..count];
            services.Peers.Send(group, message, order.HeadersOnly ? WithoutPayloads(sent) : sent);
        }

        if (order.HostClips)
        {
            LogIndex through = isSendable ? entries[count - 1].Id.Index : order.Previous.Index;
            core.ReportSent(order.To, order.Sequence, through, isSendable ? bytes : 0, now);
        }
    }

    // The entries are copies in this message's scratch list, so their payloads can be stripped in place.
    private ReadOnlySpan<StoredEntry> WithoutPayloads(ReadOnlySpan<StoredEntry> entries)
    {
        Span<StoredEntry> stripped = CollectionsMarshal.AsSpan(_entries)[..entries.Length];
        foreach (ref StoredEntry entry in stripped)
        {
            if (entry.Kind == EntryKind.Command)
            {
                entry = entry with { Payload = default, IsHeaderOnly = true };
            }
        }

        return stripped;
    }

    private ReadOnlySpan<StoredEntry> EntriesOf(EntryLoad load)
    {
        if (load.Outcome == LogReadOutcome.Damaged)
        {
            // The log was corrupted while the node was running, and the corruption may extend beyond this read.
            services.Failure.ReportDamage(group, load.First, load.Last);
            return default;
        }

        _entries.Clear();
        _entries.AddRange(load.Buffer.Entries);

        // Add from memory the entries that the log had not staged at the time of the read. Otherwise a range that must
        // be sent whole would never be sent.
        LogIndex next = load.First + (ulong)_entries.Count;
        while (next <= load.Last && tail.TryGet(next, out StoredEntry entry))
        {
            _entries.Add(entry);
            next = next.Next;
        }

        return CollectionsMarshal.AsSpan(_entries);
    }

    private void SendWaiting(NodeId to, Instant now)
    {
        for (int i = 0; i < _waiting.Count && !_loading.Contains(to); )
        {
            if (_waiting[i].To == to)
            {
                Message next = _waiting[i];
                _waiting.RemoveAt(i);
                SendAppend(next, now);
            }
            else
            {
                i++;
            }
        }
    }
}
