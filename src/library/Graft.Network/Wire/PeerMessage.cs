using System.Buffers;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// A Raft message received from a peer, with any log entries. Instances are pooled, and the owner must release each
/// instance exactly once.
/// </summary>
/// <remarks>
/// A message has one owner at a time, on any thread. Neither the message nor the payloads may be used after
/// <see cref="Release"/>.
/// </remarks>
internal sealed class PeerMessage
{
    // A message keeps an array of this size for reuse and rents larger ones. The shared pool alone retains fewer arrays
    // per size than a batch has messages.
    private const int EntriesKept = 32;

    private readonly BlockPool _pool;
    private WireEntry[] _own = [];
    private WireEntry[] _entries = [];
    private int _count;
    private Block? _block;
    private Message _message;
    private bool _isRented;

    internal PeerMessage(BlockPool pool) => _pool = pool;

    /// <summary>Gets the group that the message belongs to.</summary>
    public GroupId Group { get; internal set; }

    /// <summary>
    /// Gets the message, with sender, receiver and cluster filled in from the connection's handshake.
    /// </summary>
    public ref readonly Message Message => ref _message;

    /// <summary>Gets the <see cref="Message.EntryCount"/> entries of an append. Empty for other messages.</summary>
    public ReadOnlySpan<WireEntry> Entries => _entries.AsSpan(0, _count);

    /// <summary>Returns the message and the payload memory to the pool.</summary>
    /// <exception cref="InvariantViolationException">The message was already released.</exception>
    public void Release()
    {
        Invariant.Check(_isRented);
        _isRented = false;
        Block? block = _block;
        _block = null;
        _message = default;
        _entries.AsSpan(0, _count).Clear();
        if (_entries.Length > EntriesKept)
        {
            ArrayPool<WireEntry>.Shared.Return(_entries);
        }

        (_entries, _count) = ([], 0);
        block?.Release();
        _pool.Return(this);
    }

    internal void Begin(Block block)
    {
        Invariant.Check(!_isRented);
        (_isRented, _block) = (true, block);
        block.Hold();
    }

    internal void Reserve(int count)
    {
        if (count > EntriesKept)
        {
            _entries = ArrayPool<WireEntry>.Shared.Rent(count);
        }
        else if (count > 0)
        {
            _own = _own.Length == 0 ? new WireEntry[EntriesKept] : _own;
            _entries = _own;
        }
    }

    internal void Add(in WireEntry entry) => _entries[_count++] = entry;

    /// <summary>Completes decoding. If the message has no entries, the block is released immediately.</summary>
    internal void Take(in Message message)
    {
        _message = message;
        if (_count == 0)
        {
            _block?.Release();
            _block = null;
        }
    }
}
