using System.Runtime.InteropServices;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// The in-memory tail of a group's log: entries still needed for the disk, for followers or for the state machine.
/// </summary>
/// <remarks>
/// <para>
/// The tail is a contiguous range of indexes. An entry is added once the core has appended it. Entries that are durable
/// and applied are removed from the front once no follower needs them or the memory budget is exceeded, and are then
/// read from the log instead. Entries are removed from the back when a suffix of the log is truncated.
/// </para>
/// <para>
/// Entries are removed in order, so a buffer's owner is released with the buffer's last entry, and no per-entry
/// reference count is needed. A truncated entry may still be part of a disk write in progress or of a batch being
/// applied. The owner is kept until both have completed; otherwise the buffer could be reused for another entry before
/// the write finishes.
/// </para>
/// </remarks>
internal sealed class EntryTail
{
    // Enough for followers that lag by a round trip. The log's own cache covers the rest.
    private const long BytesKept = 256 << 10;

    // Beyond this limit, the unapplied entries of a slow or halted state machine must be read from the log.
    private const long BytesUnapplied = 8 << 20;

    private readonly List<(LogIndex First, LogIndex Last, IEntryOwner Owner)> _owners = [];
    private readonly Queue<(ulong Write, ulong Batch, IEntryOwner Owner)> _pendingRelease = new();

    // The sizes of the removed entries that are in batches of the state machine.
    private readonly Queue<(ulong Batch, long Bytes)> _pinned = new();

    // Scratch list for AppendCopy.
    private readonly List<StoredEntry> _copied = [];
    private StoredEntry[] _ring = new StoredEntry[16];
    private int _head;

    // The number of released owners at the front of the list. Removing them one by one would shift all the others.
    private int _ownersReleased;
    private int _count;
    private readonly EntryMemory? _memory;
    private long _bytes;

    // The byte count last reported to the node's EntryMemory.
    private long _bytesReported;

    /// <param name="start">The index after which the tail begins.</param>
    /// <param name="memory">The node-wide memory counter, or null if usage is not tracked.</param>
    internal EntryTail(LogIndex start, EntryMemory? memory = null) => (Start, _memory) = (start, memory);

    /// <summary>The tail holds the entries after this index.</summary>
    internal LogIndex Start { get; private set; }

    internal LogIndex End => Start + (ulong)_count;

    /// <summary>
    /// Whether a buffer's entries are removed together. Otherwise a small entry can keep a large buffer alive, which is
    /// too costly if there are many groups.
    /// </summary>
    internal bool TrimsWholeBuffers { private get; init; }

    /// <summary>The total payload size of the entries in the tail.</summary>
    internal long Bytes => _bytes;

    /// <summary>Gets the entry at an index. Returns false if the tail doesn't contain the index.</summary>
    internal bool TryGet(LogIndex index, out StoredEntry entry)
    {
        if (index <= Start || index > End)
        {
            entry = default;
            return false;
        }

        entry = this[index];
        return true;
    }

    /// <summary>Appends entries that follow the last one.</summary>
    /// <param name="entries">The entries, in index order.</param>
    /// <param name="owner">The owner of their buffer, or null if the buffer needs no release.</param>
    internal void Append(ReadOnlySpan<StoredEntry> entries, IEntryOwner? owner)
    {
        if (entries.IsEmpty)
        {
            owner?.Release();
            return;
        }

        LogIndex first = End.Next;
        foreach (ref readonly StoredEntry entry in entries)
        {
            Invariant.Check(entry.Id.Index == End.Next, entry.Id, End);
            if (_count == _ring.Length)
            {
                Grow();
            }

            _ring[(_head + _count) & (_ring.Length - 1)] = entry;
            _count++;
            _bytes += entry.Payload.Length;
        }

        if (owner is not null)
        {
            _owners.Add((first, End, owner));
        }
    }

    /// <summary>Appends copies of entries whose buffer cannot be retained.</summary>
    /// <param name="entries">The entries, in index order.</param>
    /// <param name="block">
    /// A block large enough for the payloads (<see cref="BytesOf"/>). The tail takes ownership of the block.
    /// </param>
    internal void AppendCopy(ReadOnlySpan<StoredEntry> entries, PayloadBlock block)
    {
        _copied.Clear();
        foreach (ref readonly StoredEntry entry in entries)
        {
            Memory<byte> payload = block.Take(entry.Payload.Length);
            entry.Payload.CopyTo(payload);
            _copied.Add(entry with { Payload = payload });
        }

        Append(CollectionsMarshal.AsSpan(_copied), block);
        _copied.Clear();
    }

    internal static int BytesOf(ReadOnlySpan<StoredEntry> entries)
    {
        int bytes = 0;
        foreach (ref readonly StoredEntry entry in entries)
        {
            bytes += entry.Payload.Length;
        }

        return bytes;
    }

    /// <summary>Removes the entries after an index, because the core has truncated them.</summary>
    /// <param name="last">The last entry to keep.</param>
    /// <param name="write">
    /// The last write submitted to the log. This write or an earlier one may still reference the bytes.
    /// </param>
    /// <param name="batch">The last batch submitted to the state machine.</param>
    internal void Truncate(LogIndex last, ulong write, ulong batch)
    {
        while (End > last && _count > 0)
        {
            _count--;
            ref StoredEntry removed = ref _ring[(_head + _count) & (_ring.Length - 1)];
            _bytes -= removed.Payload.Length;
            removed = default;
        }

        if (Start > last)
        {
            // The truncation reaches below the tail, so the next entries replace entries that are only on disk.
            Start = last;
        }

        // An owner whose range is split by the truncation is kept for the remaining entries.
        while (_owners.Count > _ownersReleased && _owners[^1].First > last)
        {
            _pendingRelease.Enqueue(
                Planted.BytesUsedAgainEarly ? (0, 0, _owners[^1].Owner) : (write, batch, _owners[^1].Owner)
            );
            _owners.RemoveAt(_owners.Count - 1);
        }
    }

    /// <summary>
    /// Clears the tail and sets a new start index, because an installed snapshot has replaced the log.
    /// </summary>
    internal void Reset(LogIndex start, ulong write, ulong batch)
    {
        Truncate(Start, write, batch);
        DropReleasedOwners();
        foreach ((LogIndex _, LogIndex _, IEntryOwner owner) in _owners)
        {
            _pendingRelease.Enqueue((write, batch, owner));
        }

        _owners.Clear();
        Start = start;
    }

    /// <summary>Releases the buffers of removed entries that are no longer in use.</summary>
    /// <param name="write">The last completed write.</param>
    /// <param name="batch">The last applied batch.</param>
    internal void Settle(ulong write, ulong batch)
    {
        Unpin(batch);
        while (
            _pendingRelease.TryPeek(out (ulong Write, ulong Batch, IEntryOwner Owner) oldest)
            && oldest.Write <= write
            && oldest.Batch <= batch
        )
        {
            _pendingRelease.Dequeue();
            oldest.Owner.Release();
        }
    }

    /// <summary>Removes entries that are no longer needed and exceed the budget.</summary>
    /// <param name="durable">The last entry that can also be read from disk.</param>
    /// <param name="applied">The last entry that the state machine has finished.</param>
    /// <param name="submitted">
    /// The last entry submitted to the state machine. Submitted but unapplied entries are in use until
    /// <paramref name="batch"/> completes.
    /// </param>
    /// <param name="batch">The last batch submitted to the state machine.</param>
    /// <param name="sent">The last entry that no other member is expected to need soon.</param>
    internal void Trim(LogIndex durable, LogIndex applied, LogIndex submitted, ulong batch, LogIndex sent = default)
    {
        ReportBytes();
        bool isOverLimit = _memory?.IsOverLimit == true;
        LogIndex through = isOverLimit ? durable : LogIndex.Min(durable, applied);
        long pinned = 0;
        int firstOwner = _ownersReleased;
        while (
            _count > 0
            && (
                (Start < through && (Start < sent || isOverLimit || _bytes > BytesKept || _count > 4096))
                || (Start < durable && _bytes > BytesUnapplied)
                || (Start < through && TrimsWholeBuffers && StartsInsideBuffer(ref firstOwner))
            )
        )
        {
            ref StoredEntry removed = ref _ring[_head];
            pinned += Start >= applied && Start < submitted ? removed.Payload.Length : 0;
            _bytes -= removed.Payload.Length;
            removed = default;
            _head = (_head + 1) & (_ring.Length - 1);
            _count--;
            Start = Start.Next;
        }

        if (pinned > 0)
        {
            _pinned.Enqueue((batch, pinned));
            _memory?.AddPinned(pinned);
        }

        ReportBytes();
        while (_ownersReleased < _owners.Count && _owners[_ownersReleased].Last <= Start)
        {
            (LogIndex first, LogIndex last, IEntryOwner owner) = _owners[_ownersReleased];
            _owners[_ownersReleased++] = default;
            if (last <= applied || first > submitted)
            {
                owner.Release();
            }
            else
            {
                _pendingRelease.Enqueue((0, batch, owner));
            }
        }

        if (_ownersReleased > _owners.Count / 2)
        {
            DropReleasedOwners();
        }
    }

    // Advances the position past the owners whose entries have all been removed.
    private bool StartsInsideBuffer(ref int position)
    {
        while (position < _owners.Count && _owners[position].Last <= Start)
        {
            position++;
        }

        return position < _owners.Count && _owners[position].First <= Start;
    }

    private void DropReleasedOwners()
    {
        _owners.RemoveRange(0, _ownersReleased);
        _ownersReleased = 0;
    }

    /// <summary>Removes this tail from the node's memory count when the group stops.</summary>
    internal void Close()
    {
        _memory?.Add(-_bytesReported);
        _bytesReported = 0;
        Unpin(ulong.MaxValue);
    }

    /// <summary>Stops counting the removed entries of the batches up to this one.</summary>
    internal void Unpin(ulong batch)
    {
        while (_pinned.TryPeek(out (ulong Batch, long Bytes) oldest) && oldest.Batch <= batch)
        {
            _pinned.Dequeue();
            _memory?.AddPinned(-oldest.Bytes);
        }
    }

    // Called only once or twice per turn, because the counter is shared by the threads of all groups.
    private void ReportBytes()
    {
        if (_bytes != _bytesReported && _memory is { } memory)
        {
            memory.Add(_bytes - _bytesReported);
            _bytesReported = _bytes;
        }
    }

    private ref StoredEntry this[LogIndex index] => ref _ring[(_head + (int)(index - Start) - 1) & (_ring.Length - 1)];

    private void Grow()
    {
        var larger = new StoredEntry[_ring.Length * 2];
        for (int i = 0; i < _count; i++)
        {
            larger[i] = _ring[(_head + i) & (_ring.Length - 1)];
        }

        (_ring, _head) = (larger, 0);
    }
}
