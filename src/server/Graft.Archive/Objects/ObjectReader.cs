using System.IO.Compression;

namespace Graft.Archive;

/// <summary>Reads one object's content sequentially. Returns only verified data.</summary>
/// <remarks>Not thread-safe. Holds one block and one request's bytes in memory.</remarks>
internal sealed class ObjectReader : IDisposable
{
    /// <summary>The request size for reading an entire object.</summary>
    internal const int Whole = 4 * 1024 * 1024;

    private readonly IArchiveStore _store;
    private readonly int _request;
    private readonly BlockSeal _seal;
    private byte[] _fetched;
    private int _at;
    private int _end;
    private long _offset;
    private bool _isAllFetched;

    private byte[] _content = [];
    private ReadOnlyMemory<byte> _rest;
    private int _blocks;
    private bool _isLast;

    private ObjectReader(IArchiveStore store, string name, int request, ReadOnlyMemory<byte> begin, ArchiveKeys keys)
    {
        (_store, Name, _request) = (store, name, request);
        ObjectHeader head = ObjectHeader.Read(name, begin.Span);
        _seal = new(name, begin.Span, keys.Find(name, head.KeyId));
        _fetched = begin.ToArray();
        (_at, _end, _offset) = (ObjectHeader.Size, begin.Length, begin.Length);
        _isAllFetched = begin.Length < request;
    }

    /// <summary>The name of the object.</summary>
    internal string Name { get; }

    /// <summary>Opens an object and verifies the header.</summary>
    /// <param name="store">The store that holds the object.</param>
    /// <param name="name">The object's name.</param>
    /// <param name="keys">The archive's encryption keys.</param>
    /// <param name="request">The number of bytes to fetch per request.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <exception cref="ArchiveException">
    /// The object is missing or corrupt, or the required key isn't available.
    /// </exception>
    internal static async Task<ObjectReader> OpenAsync(
        IArchiveStore store,
        string name,
        ArchiveKeys keys,
        int request,
        CancellationToken cancellation
    ) => new(store, name, request, await store.ReadAsync(name, 0, request, cancellation), keys);

    /// <summary>Reads the next bytes.</summary>
    /// <returns>The number of bytes read, which is zero only at the end.</returns>
    /// <exception cref="ArchiveException">The object is corrupt or truncated.</exception>
    internal async ValueTask<int> ReadAsync(Memory<byte> into, CancellationToken cancellation)
    {
        while (_rest.IsEmpty && !_isLast)
        {
            await ReadBlockAsync(cancellation);
        }

        int count = Math.Min(into.Length, _rest.Length);
        _rest[..count].CopyTo(into);
        _rest = _rest[count..];
        return count;
    }

    /// <summary>Fills the buffer completely.</summary>
    /// <exception cref="ArchiveException">
    /// The content ends too early, or the object is corrupt or truncated.
    /// </exception>
    internal async ValueTask ReadExactlyAsync(Memory<byte> into, CancellationToken cancellation)
    {
        while (into.Length > 0)
        {
            int read = await ReadAsync(into, cancellation);
            if (read == 0)
            {
                throw Damaged("unexpected end of content.");
            }

            into = into[read..];
        }
    }

    internal ArchiveException Damaged(string detail) => ArchiveException.Damaged(Name, detail);

    public void Dispose() => _seal.Dispose();

    private async ValueTask ReadBlockAsync(CancellationToken cancellation)
    {
        if (!await FetchAsync(BlockHeader.Size, cancellation))
        {
            throw Truncated();
        }

        if (!BlockHeader.TryRead(_fetched.AsSpan(_at), out BlockHeader head))
        {
            throw Damaged($"invalid block header at byte {_offset - (_end - _at)}.");
        }

        int length = BlockHeader.Size + head.Stored + _seal.Size;
        if (!await FetchAsync(length, cancellation))
        {
            throw Truncated();
        }

        Open(head, _fetched.AsSpan(_at, length));
        _at += length;
        _blocks++;
        _isLast = head.Flags.HasFlag(BlockFlags.Last);
        if (_isLast && await FetchAsync(1, cancellation))
        {
            throw Damaged("unexpected data after the last block.");
        }
    }

    private void Open(BlockHeader head, Span<byte> block)
    {
        Span<byte> body = block.Slice(BlockHeader.Size, head.Stored);
        if (!_seal.TryOpen(block[..BlockHeader.Size], body, block[^_seal.Size..]))
        {
            throw Damaged($"block {_blocks} was modified or belongs to another object.");
        }

        if (_content.Length < head.Content)
        {
            _content = new byte[head.Content];
        }

        if (!head.Flags.HasFlag(BlockFlags.Compressed))
        {
            body.CopyTo(_content);
        }
        else if (
            !BrotliDecoder.TryDecompress(body, _content.AsSpan(0, head.Content), out int length)
            || length != head.Content
        )
        {
            throw Damaged($"block {_blocks} can't be decompressed.");
        }

        _rest = _content.AsMemory(0, head.Content);
    }

    private ArchiveException Truncated() => Damaged($"the object is truncated after {_offset} bytes.");

    // Fetches until count unread bytes are buffered. Returns false if the object ends first.
    private async ValueTask<bool> FetchAsync(int count, CancellationToken cancellation)
    {
        while (_end - _at < count && !_isAllFetched)
        {
            int wanted = Math.Max(_request, count - (_end - _at));
            ReadOnlyMemory<byte> next = await _store.ReadAsync(Name, _offset, wanted, cancellation);
            byte[] joined = new byte[_end - _at + next.Length];
            _fetched.AsSpan(_at, _end - _at).CopyTo(joined);
            next.CopyTo(joined.AsMemory(_end - _at));
            (_fetched, _at, _end) = (joined, 0, joined.Length);
            _offset += next.Length;
            _isAllFetched = next.Length < wanted;
        }

        return _end - _at >= count;
    }
}
