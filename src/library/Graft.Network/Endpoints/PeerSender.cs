using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// Schedules the messages of one peer connection, so that heartbeats, votes and replies don't wait behind log entries
/// (docs/internals/wire-format.md, "Flow control"). Guarded by the link's lock.
/// </summary>
/// <remarks>
/// Appends wait here until the <see cref="SendWindow"/> admits them, and large ones are sent in fragments. Each group's
/// appends stay in order, and the groups take turns.
/// </remarks>
/// <param name="options">The endpoint's options.</param>
/// <param name="ends">The two nodes.</param>
/// <param name="time">The clock.</param>
/// <param name="peers">Returns the number of peers that share the memory for send queues.</param>
internal sealed class PeerSender(EndpointOptions options, MessageEnds ends, TimeProvider time, Func<int>? peers = null)
{
    // Heartbeats, the first entry of a term and small writes are queued regardless of other groups.
    private const int SmallBytesMax = 16 << 10;

    // This many groups may always queue one message, so that the backlog of another group can't exclude them.
    private const int FewGroups = 4;

    private static readonly TimeSpan DefaultQueueDelay = TimeSpan.FromMilliseconds(50);

    private readonly SendWindow _window = new(
        options.ElectionTimeout > TimeSpan.Zero ? options.ElectionTimeout / 10 : DefaultQueueDelay,
        time
    );

    // The groups that have waiting messages, and the order in which they send next.
    private readonly Dictionary<GroupId, Queue<ArraySegment<byte>>> _waiting = [];
    private readonly Queue<GroupId> _turns = new();

    // The window position after each unacknowledged message that had to wait.
    private readonly Queue<(GroupId Group, long End)> _inFlight = new();

    // The group whose first message is partly sent. The peer reassembles only one message at a time.
    private (GroupId Group, int Offset) _partial;
    private int _waitingBytes;
    private bool _isConnected;

    internal Outbox Outbox { get; } = new(options.QueuedBytesMax, time);

    internal MessageEnds Ends => ends;

    internal int QueuedBytes => _waitingBytes + Outbox.QueuedBytes;

    private long ShareBytes => options.SendQueuesBytesMax / Math.Max(2, peers?.Invoke() ?? 0);

    /// <summary>Starts sending the waiting messages.</summary>
    internal void OnConnected()
    {
        _isConnected = true;
        SendWaiting();
    }

    /// <inheritdoc cref="PeerLink.IsSending"/>
    internal bool IsSending(GroupId group)
    {
        foreach ((GroupId sender, _) in _inFlight)
        {
            if (sender == group)
            {
                return true;
            }
        }

        // A message that was refused would be refused again.
        return _waiting.ContainsKey(group) || (_waiting.Count >= FewGroups && _waitingBytes > ShareBytes / 2);
    }

    /// <returns>False if the message is too large or the queue is full.</returns>
    internal bool TrySend(GroupId group, in Message message, ReadOnlySpan<WireEntry> entries)
    {
        // A follower would reject an empty append or a TimeoutNow that overtook the entries before it.
        bool isOrdered = message.Kind is MessageKind.AppendEntries or MessageKind.TimeoutNow;
        if (entries.IsEmpty && !(isOrdered && _waiting.ContainsKey(group)))
        {
            return Outbox.TryAddMessage(group, message, entries, ends);
        }

        long size = MessageCodec.GetSizeMax(message, entries);
        if (_turns.Count == 0 && size <= _window.Step && _window.Admits(size))
        {
            if (!Outbox.TryAddMessage(group, message, entries, ends))
            {
                return false;
            }

            if (RecordSent(size))
            {
                Outbox.Flush();
            }

            return true;
        }

        return TryEnqueue(group, message, entries);
    }

    /// <summary>Sends a periodic ping, unless the outbox is full. An earlier ping is then still outstanding.</summary>
    internal void Ping(ulong number)
    {
        AddPing(number, isUnloaded: _turns.Count == 0 && _inFlight.Count == 0);
        Outbox.Flush();
    }

    internal void OnPong()
    {
        // The window may have to fit into the outbox, which has two buffers and doubles them as it grows.
        _window.BytesMax = ShareBytes / 8 * 3;
        _window.OnPong();
        while (_inFlight.Count > 0 && _inFlight.Peek().End <= _window.Acknowledged)
        {
            _inFlight.Dequeue();
        }

        SendWaiting();
    }

    private bool TryEnqueue(GroupId group, in Message message, ReadOnlySpan<WireEntry> entries)
    {
        long size = MessageCodec.GetSizeMax(message, entries);
        if (
            size > WireLimits.BatchBytesMax
            || entries.Length > WireLimits.EntriesMax
            || QueuedBytes + FrameHeader.Size + size > options.QueuedBytesMax
            || ExceedsShare(group, size)
        )
        {
            return false;
        }

        Enqueue(group, message, entries);
        SendWaiting();
        return true;
    }

    // Raft's flow control limits one group, but not their sum. The leader repeats a refused message, as after any loss.
    private bool ExceedsShare(GroupId group, long size) =>
        size > SmallBytesMax
        && (
            _waiting.ContainsKey(group)
                ? _waiting.Count > 1 && _waitingBytes + size > ShareBytes / 4 * 3
                : _waiting.Count >= FewGroups && _waitingBytes + size > ShareBytes
        );

    private void Enqueue(GroupId group, in Message message, ReadOnlySpan<WireEntry> entries)
    {
        if (!_waiting.TryGetValue(group, out Queue<ArraySegment<byte>>? queue))
        {
            _waiting.Add(group, queue = new Queue<ArraySegment<byte>>());
            _turns.Enqueue(group);
        }

        // If the connection ends first, the garbage collector frees the buffer.
        byte[] buffer = NetworkBuffers.Pool.Rent((int)MessageCodec.GetSizeMax(message, entries));
        int length = MessageCodec.Write(buffer, group, message, entries, ends);
        _waitingBytes += length;
        queue.Enqueue(new ArraySegment<byte>(buffer, 0, length));
    }

    private void SendWaiting()
    {
        if (!_isConnected || _turns.Count == 0)
        {
            return;
        }

        while (_turns.TryPeek(out GroupId group) && TryTakeTurn(group))
        {
            _turns.Dequeue();
            if (_waiting[group].Count > 0)
            {
                _turns.Enqueue(group);
            }
            else
            {
                _waiting.Remove(group);
            }
        }

        // Only a pong resumes sending or ends IsSending.
        if (_window.SincePing > 0)
        {
            AddPing(0, isUnloaded: false);
        }

        Outbox.Flush();
    }

    // Sends at most one frame of a group. Returns false if the window or the outbox is full.
    private bool TryTakeTurn(GroupId group)
    {
        ArraySegment<byte> message = _waiting[group].Peek();
        int offset = _partial.Group == group ? _partial.Offset : 0;
        int limit = (int)Math.Min(_window.Step, WireLimits.FragmentBytesMax);
        int length = Math.Min(message.Count - offset, limit);
        bool isFragment = length < message.Count;
        if (isFragment && offset != _partial.Offset)
        {
            // Another group's message must be completed first.
            return true;
        }

        (FrameType type, ulong id) = isFragment ? (FrameType.Fragment, (ulong)message.Count) : (FrameType.Batch, 0);
        if (
            !_window.Admits(length)
            || !Outbox.TryAdd(type, id, default, message.AsSpan(offset, length), out _, isDeferred: true)
        )
        {
            return false;
        }

        _waitingBytes -= length;
        RecordSent(length);
        bool isComplete = offset + length == message.Count;
        if (isFragment)
        {
            _partial = isComplete ? default : (group, offset + length);
        }

        if (isComplete)
        {
            NetworkBuffers.Pool.Return(_waiting[group].Dequeue().Array!);
            _inFlight.Enqueue((group, _window.Sent));
        }

        return true;
    }

    // Returns whether a ping was due, which the caller must flush.
    private bool RecordSent(long bytes)
    {
        _window.OnSent(bytes);
        bool isPingDue = _window.SincePing >= _window.Step;
        if (isPingDue)
        {
            AddPing(0, isUnloaded: false);
        }

        return isPingDue;
    }

    // PingTimes ignores the number 0, so such a ping serves only the window.
    private void AddPing(ulong number, bool isUnloaded)
    {
        if (Outbox.TryAdd(FrameType.Ping, number, default, default, out _, isDeferred: true))
        {
            _window.OnPing(isUnloaded);
        }
    }
}
