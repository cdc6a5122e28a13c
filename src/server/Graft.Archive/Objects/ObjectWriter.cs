using System.IO.Compression;
using Graft.Network;

namespace Graft.Archive;

/// <summary>Serializes one archive object in memory.</summary>
/// <remarks>A node writes one object per second, so the working buffers are pooled.</remarks>
internal sealed class ObjectWriter : IDisposable
{
    private const int Window = 20;

    private readonly int _quality;
    private readonly BlockSeal _seal;
    private readonly byte[] _block = NetworkBuffers.Pool.Rent(BlockHeader.ContentMax);
    private readonly byte[] _packed = NetworkBuffers.Pool.Rent(BlockHeader.ContentMax);
    private int _filled;
    private byte[] _output = new byte[ObjectHeader.Size];
    private int _length = ObjectHeader.Size;

    /// <summary>Begins an object.</summary>
    /// <param name="name">The object's name. The object can be read only under this name.</param>
    /// <param name="keys">The encryption keys, if any.</param>
    internal ObjectWriter(ObjectName name, ArchiveKeys keys)
    {
        // The Brotli quality level, out of 11. The next higher level more than doubles the CPU time and saves a tenth
        // of the storage. Tails are short-lived, so they use the fastest level.
        _quality = name is TailName ? 0 : 1;
        string text = name.ToString();
        ObjectHeader.Create(keys.Current).Write(text, _output);
        _seal = new(text, _output, keys.Current);
    }

    /// <summary>Appends content.</summary>
    internal void Write(ReadOnlySpan<byte> content)
    {
        while (content.Length > 0)
        {
            if (_filled == BlockHeader.ContentMax)
            {
                EndBlock(BlockFlags.None);
            }

            int next = Math.Min(content.Length, BlockHeader.ContentMax - _filled);
            content[..next].CopyTo(_block.AsSpan(_filled));
            _filled += next;
            content = content[next..];
        }
    }

    /// <summary>Ends the current block, so that the content so far can be read without the rest.</summary>
    internal void EndBlock()
    {
        if (_filled > 0)
        {
            EndBlock(BlockFlags.None);
        }
    }

    /// <summary>Completes the object.</summary>
    /// <returns>
    /// The serialized object. The buffer is never reused, because a hung upload may still be reading from it.
    /// </returns>
    internal ReadOnlyMemory<byte> Complete()
    {
        EndBlock(BlockFlags.Last);
        return _output.AsMemory(0, _length);
    }

    public void Dispose()
    {
        _seal.Dispose();
        NetworkBuffers.Pool.Return(_block);
        NetworkBuffers.Pool.Return(_packed);
    }

    private void EndBlock(BlockFlags flags)
    {
        ReadOnlySpan<byte> content = _block.AsSpan(0, _filled);

        // Compress only if the result is smaller. Otherwise store the block uncompressed.
        if (
            _filled > 0
            && BrotliEncoder.TryCompress(content, _packed.AsSpan(0, _filled - 1), out int stored, _quality, Window)
        )
        {
            flags |= BlockFlags.Compressed;
            content = _packed.AsSpan(0, stored);
        }

        Reserve(BlockHeader.Size + content.Length + _seal.Size);
        Span<byte> head = _output.AsSpan(_length, BlockHeader.Size);
        Span<byte> body = _output.AsSpan(_length + BlockHeader.Size, content.Length);
        content.CopyTo(body);
        new BlockHeader(content.Length, _filled, flags).Write(head);
        _seal.Seal(head, body, _output.AsSpan(_length + BlockHeader.Size + content.Length, _seal.Size));
        _length += BlockHeader.Size + content.Length + _seal.Size;
        _filled = 0;
    }

    private void Reserve(int bytes)
    {
        if (_output.Length - _length < bytes)
        {
            int doubled = (int)Math.Min(_output.Length * 2L, Array.MaxLength);
            Array.Resize(ref _output, Math.Max(checked(_length + bytes), doubled));
        }
    }
}
