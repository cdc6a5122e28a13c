using System.Buffers;
using System.Collections.Concurrent;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>A message received from the network, whose entries are validated on arrival.</summary>
internal sealed class WireMessage : ReceivedMessage
{
    private const int Kept = 1024;

    // A pooled message keeps an entry array of up to this size. Larger arrays go back to the shared pool; otherwise a
    // thousand maximum-size appends would retain hundreds of megabytes.
    private const int EntriesKept = 32;

    private readonly ConcurrentQueue<WireMessage> _pool;
    private PeerMessage? _source;
    private StoredEntry[] _own = [];
    private StoredEntry[] _entries = [];
    private int _count;

    private WireMessage(ConcurrentQueue<WireMessage> pool) => _pool = pool;

    internal override ReadOnlySpan<StoredEntry> Entries => _entries.AsSpan(0, _count);

    /// <summary>Takes ownership of a message from the network.</summary>
    /// <param name="source">The decoded message.</param>
    /// <param name="pool">The pool that the result is rented from and returned to.</param>
    /// <param name="entryBytesMax">
    /// The maximum entry size of this node's log. A larger entry, from a leader with different settings, is refused.
    /// </param>
    /// <returns>
    /// Null if any entry is corrupt or too large. The whole message is then dropped, as if lost by the network.
    /// </returns>
    internal static WireMessage? Take(PeerMessage source, ConcurrentQueue<WireMessage> pool, int entryBytesMax)
    {
        if (!pool.TryDequeue(out WireMessage? message))
        {
            message = new WireMessage(pool);
        }

        message._source = source;
        message.Message = source.Message;
        ReadOnlySpan<WireEntry> entries = source.Entries;
        message.Reserve(entries.Length);
        LogIndex index = source.Message.Previous.Index;
        for (int i = 0; i < entries.Length; i++)
        {
            index = index.Next;
            ref readonly WireEntry entry = ref entries[i];
            var stored = new StoredEntry(
                new EntryId(source.Message.EntriesTerm, index),
                (EntryKind)entry.Kind,
                entry.Payload,
                entry.Checksum,
                entry.IsHeaderOnly
            );
            if (!stored.IsIntact || stored.Payload.Length > entryBytesMax)
            {
                message.Release();
                return null;
            }

            message._entries[i] = stored;
        }

        return message;
    }

    internal override void ReleaseFrame()
    {
        _source?.Release();
        _source = null;
    }

    public override void Release()
    {
        ReleaseFrame();
        _entries.AsSpan(0, _count).Clear();
        if (_count > EntriesKept)
        {
            ArrayPool<StoredEntry>.Shared.Return(_entries);
        }

        (_entries, _count) = ([], 0);
        if (_pool.Count < Kept)
        {
            _pool.Enqueue(this);
        }
    }

    private void Reserve(int count)
    {
        _count = count;
        if (count > EntriesKept)
        {
            _entries = ArrayPool<StoredEntry>.Shared.Rent(count);
            return;
        }

        if (count > _own.Length)
        {
            _own = new StoredEntry[EntriesKept];
        }

        _entries = _own;
    }
}
