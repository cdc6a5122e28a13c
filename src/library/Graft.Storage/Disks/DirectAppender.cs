using System.Runtime.InteropServices;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// Appends to a preallocated file with direct I/O, which bypasses the page cache. The data is durable only after an
/// fsync of the file, as with any other write.
/// </summary>
/// <remarks>
/// Direct I/O writes whole blocks from aligned memory (open(2), "O_DIRECT"). An append therefore repeats the earlier
/// bytes of its first block, as the page cache's writeback would, and pads its last block with zeros.
/// </remarks>
internal sealed class DirectAppender : IDisposable
{
    /// <summary>The alignment of offsets, lengths and memory.</summary>
    internal const int BlockBytes = 4096;

    /// <summary>The most that one system call writes.</summary>
    internal const int ChunkBytes = 1 << 20;

    // Begins with the bytes of the file's last, incomplete block. Allocated on first use.
    private Memory<byte> _buffer;
    private IDiskFile? _file;
    private long _end;

    /// <summary>Whether a file is open.</summary>
    internal bool IsOpen => _file is not null;

    /// <summary>Closes the current file, and continues in another one if its file system is suitable.</summary>
    /// <param name="file">A handle for direct I/O, which this object now owns, or null if there is none.</param>
    /// <param name="offset">The offset of the first append, which must be aligned.</param>
    internal void Open(IDiskFile? file, long offset)
    {
        Invariant.Check(offset % BlockBytes == 0, offset, BlockBytes);
        Dispose();
        (_file, _end) = (file, offset);
        if (file is null)
        {
            return;
        }

        _buffer = _buffer.IsEmpty ? Allocate(ChunkBytes, BlockBytes) : _buffer;
        try
        {
            // A device with larger blocks rejects the alignment. Find out now, because a failed write is fatal.
            file.Read(_buffer.Span[..BlockBytes], offset);
        }
        catch (DiskException)
        {
            Dispose();
        }
    }

    /// <summary>Writes data, and waits until the device has received it.</summary>
    /// <param name="data">The data.</param>
    /// <param name="offset">The end of the previous append, or the start of a later block.</param>
    /// <exception cref="DiskException">The write failed.</exception>
    internal void Append(ReadOnlySpan<byte> data, long offset)
    {
        Invariant.Check(offset == _end || (offset > _end && offset % BlockBytes == 0), offset, _end);
        _end = offset;
        Span<byte> buffer = _buffer.Span;
        while (!data.IsEmpty)
        {
            int kept = (int)(_end % BlockBytes);
            int taken = Math.Min(data.Length, buffer.Length - kept);
            int filled = kept + taken;
            int padded = (filled + BlockBytes - 1) / BlockBytes * BlockBytes;
            data[..taken].CopyTo(buffer[kept..]);
            buffer[filled..padded].Clear();
            _file!.Write(buffer[..padded], _end - kept);

            buffer[(filled - (filled % BlockBytes))..filled].CopyTo(buffer);
            _end += taken;
            data = data[taken..];
        }
    }

    public void Dispose()
    {
        _file?.Dispose();
        _file = null;
    }

    /// <summary>Allocates pinned, uninitialized memory. The alignment must be a power of two.</summary>
    internal static Memory<byte> Allocate(int length, int alignment)
    {
        byte[] bytes = GC.AllocateUninitializedArray<byte>(length + alignment, pinned: true);
        long address = Marshal.UnsafeAddrOfPinnedArrayElement(bytes, 0);
        return bytes.AsMemory((int)(-address & (alignment - 1)), length);
    }
}
