namespace Graft.Pages;

/// <summary>Stores copies of pages in reusable buffers up to a memory limit, and in a scratch file beyond.</summary>
internal sealed class PagePool(
    int pageSize,
    Func<IScratchFile> newScratch,
    long memoryBytesMax,
    SharedPageBudget? shared
) : IDisposable
{
    // An empty pool keeps this much memory for reuse.
    private const int IdleBytesMax = 4 << 20;

    private readonly List<byte[]> _buffers = [];
    private readonly Stack<int> _freeBuffers = new();
    private readonly Stack<int> _freeInFile = new();
    private IScratchFile? _file;
    private int _slotsInFile;
    private long _sharedBytes;

    /// <summary>The size of all stored copies.</summary>
    internal long Bytes => (long)(_buffers.Count - _freeBuffers.Count + _slotsInFile - _freeInFile.Count) * pageSize;

    public void Dispose()
    {
        CloseFile();
        ReleaseShared();
        _buffers.Clear();
        _freeBuffers.Clear();
    }

    /// <summary>Stores a copy of a page. After an exception, the other copies are unchanged.</summary>
    /// <exception cref="ScratchFullException">The memory limit is reached, and the scratch file can't grow.</exception>
    internal PageCopy Add(uint page, ReadOnlySpan<byte> bytes)
    {
        ulong hash = PageHash.Of(page, bytes);
        if (!_freeBuffers.TryPop(out int slot))
        {
            if ((_buffers.Count + 1L) * pageSize > memoryBytesMax || !TryTakeShared())
            {
                return new PageCopy(~Spill(bytes), hash);
            }

            slot = _buffers.Count;
            _buffers.Add(GC.AllocateUninitializedArray<byte>(pageSize));
        }

        bytes.CopyTo(_buffers[slot]);
        return new PageCopy(slot, hash);
    }

    /// <summary>Reads a copy, and returns its hash.</summary>
    /// <exception cref="IOException">The scratch file returned other bytes than were written.</exception>
    internal ulong Read(uint page, PageCopy copy, Span<byte> destination)
    {
        if (copy.Slot >= 0)
        {
            _buffers[copy.Slot].CopyTo(destination);
            return copy.Hash;
        }

        _file!.Read(destination, (long)~copy.Slot * pageSize);
        return PageHash.Of(page, destination) == copy.Hash
            ? copy.Hash
            : throw new IOException($"Page {page} is corrupt in a scratch file. Check this node's disk.");
    }

    /// <summary>Frees a copy. The scratch file is deleted with its last copy.</summary>
    internal void Free(PageCopy copy)
    {
        if (copy.Slot < 0)
        {
            _freeInFile.Push(~copy.Slot);
            if (_freeInFile.Count == _slotsInFile)
            {
                CloseFile();
            }

            return;
        }

        _freeBuffers.Push(copy.Slot);
        int idleMax = (shared is null ? IdleBytesMax : SharedPageBudget.OwnBytes) / pageSize;
        if (_freeBuffers.Count == _buffers.Count && _buffers.Count > idleMax)
        {
            ReleaseShared();
            _buffers.RemoveRange(idleMax, _buffers.Count - idleMax);
            _freeBuffers.Clear();
            for (int slot = 0; slot < idleMax; slot++)
            {
                _freeBuffers.Push(slot);
            }
        }
    }

    private bool TryTakeShared()
    {
        if (shared is null || _buffers.Count < SharedPageBudget.OwnBytes / pageSize)
        {
            return true;
        }

        bool fits = shared.TryTake(pageSize);
        _sharedBytes += fits ? pageSize : 0;
        return fits;
    }

    private void ReleaseShared()
    {
        shared?.Release(_sharedBytes);
        _sharedBytes = 0;
    }

    private int Spill(ReadOnlySpan<byte> bytes)
    {
        int slot = _freeInFile.Count > 0 ? _freeInFile.Peek() : _slotsInFile;
        _file ??= newScratch();
        _file.Write(bytes, (long)slot * pageSize);
        if (!_freeInFile.TryPop(out _))
        {
            _slotsInFile++;
        }

        return slot;
    }

    private void CloseFile()
    {
        _file?.Dispose();
        (_file, _slotsInFile) = (null, 0);
        _freeInFile.Clear();
    }
}
