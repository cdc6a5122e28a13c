namespace Graft.Sqlite;

/// <summary>Non-durable storage that keeps its first bytes in memory and spills the rest to a temporary file.</summary>
/// <remarks>
/// Only one thread may write. Other threads may read data once the writing thread has published it to them.
/// </remarks>
/// <param name="makeFile">Creates the file, or returns null on failure.</param>
/// <param name="chunksMax">The number of in-memory chunks of <see cref="ChunkBytes"/> each.</param>
/// <param name="budget">The budget that the file is charged to.</param>
/// <param name="share">The share of that budget to charge; null for none.</param>
/// <param name="onDisposed">Called once, on disposal.</param>
internal sealed class ScratchBytes(
    Func<VfsFile?> makeFile,
    int chunksMax,
    TemporaryBudget budget,
    TemporaryShare? share = null,
    Action? onDisposed = null
) : IDisposable
{
    internal const int ChunkBytes = 32 * 1024;

    private readonly byte[]?[] _chunks = new byte[]?[chunksMax];

    // Guards the file, which may be closed while another thread is still reading data that it no longer needs.
    private readonly Lock _gate = new();
    private VfsFile? _file;
    private long _fileBytes;
    private Action? _onDisposed = onDisposed;

    private long MemoryBytes => (long)_chunks.Length * ChunkBytes;

    /// <summary>Releases the file. The in-memory chunks can be reused.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _file?.Dispose();
            _file = null;
            budget.Release(_fileBytes, share);
            _fileBytes = 0;
        }

        Interlocked.Exchange(ref _onDisposed, null)?.Invoke();
    }

    /// <summary>Writes at an offset.</summary>
    /// <returns>The SQLite result code: <see cref="ResultCode.Full"/> if there is no space.</returns>
    internal int Write(ReadOnlySpan<byte> bytes, long offset)
    {
        while (!bytes.IsEmpty && offset < MemoryBytes)
        {
            (long index, long within) = Math.DivRem(offset, ChunkBytes);
            byte[] chunk = _chunks[index] ??= new byte[ChunkBytes];
            int count = (int)Math.Min(bytes.Length, ChunkBytes - within);
            bytes[..count].CopyTo(chunk.AsSpan((int)within));
            bytes = bytes[count..];
            offset += count;
        }

        return bytes.IsEmpty ? ResultCode.Ok : WriteFile(bytes, offset - MemoryBytes);
    }

    /// <summary>Reads at an offset.</summary>
    /// <returns>The SQLite result code.</returns>
    internal int Read(Span<byte> bytes, long offset)
    {
        while (!bytes.IsEmpty && offset < MemoryBytes)
        {
            (long index, long within) = Math.DivRem(offset, ChunkBytes);
            int count = (int)Math.Min(bytes.Length, ChunkBytes - within);
            if (_chunks[index] is not { } chunk)
            {
                bytes.Clear();
                return ResultCode.InputOutputShortRead;
            }

            chunk.AsSpan((int)within, count).CopyTo(bytes);
            bytes = bytes[count..];
            offset += count;
        }

        if (bytes.IsEmpty)
        {
            return ResultCode.Ok;
        }

        lock (_gate)
        {
            return _file?.Read(bytes, offset - MemoryBytes) ?? ResultCode.InputOutputRead;
        }
    }

    private int WriteFile(ReadOnlySpan<byte> bytes, long offset)
    {
        lock (_gate)
        {
            long more = Math.Max(0, offset + bytes.Length - _fileBytes);
            if (more > 0 && !budget.TryTake(more, share))
            {
                return ResultCode.Full;
            }

            _fileBytes += more;
            _file ??= makeFile();
            return _file?.Write(bytes, offset) ?? ResultCode.Full;
        }
    }
}
