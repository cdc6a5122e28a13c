#pragma warning disable CA1031 // CallbackGuard converts every exception to a result code.

using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>One connection's handle to a file of a <see cref="DiskVfs"/>.</summary>
internal sealed unsafe class DiskVfsFile(DiskVfs vfs, IDiskFile file, SharedFile shared) : IManagedFile
{
    private const int InputOutputWrite = ResultCode.InputOutput | (3 << 8);
    private const int InputOutputTruncate = ResultCode.InputOutput | (6 << 8);
    private const int InputOutputSize = ResultCode.InputOutput | (7 << 8);

    public long Length => file.Length;

    // SQLite's defaults for an unknown disk: sectors are the size of a page, and a write does not affect neighboring
    // bytes.
    public int SectorBytes => 4096;

    public DeviceCharacteristics Characteristics => DeviceCharacteristics.PowersafeOverwrite;

    public bool SupportsWal => true;

    public bool IsReserved => shared.IsReserved;

    /// <summary>
    /// Whether this is a journal whose directory entry may not be durable yet, so that its first fsync also syncs the
    /// directory.
    /// </summary>
    internal bool SyncsDirectory { get; set; }

    public int Read(Span<byte> bytes, long offset)
    {
        try
        {
            int done = file.ReadAll(bytes, offset);
            bytes[done..].Clear();
            return done == bytes.Length ? ResultCode.Ok : ResultCode.InputOutputShortRead;
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, ResultCode.InputOutputRead);
        }
    }

    public int Write(ReadOnlySpan<byte> bytes, long offset)
    {
        try
        {
            file.Write(bytes, offset);
            return ResultCode.Ok;
        }
        catch (DiskException full) when (full.Error == DiskError.NoSpace)
        {
            return ResultCode.Full;
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, InputOutputWrite);
        }
    }

    public int Truncate(long length)
    {
        try
        {
            file.SetLength(length);
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, InputOutputTruncate);
        }
    }

    public int Flush()
    {
        try
        {
            file.Flush();
            bool flushesNames = SyncsDirectory;
            SyncsDirectory = false;
            return flushesNames ? vfs.FlushNames() : ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, ResultCode.InputOutputFlush);
        }
    }

    public int ReadLength(long* length)
    {
        try
        {
            *length = Length;
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, InputOutputSize);
        }
    }

    public bool TryLock(FileLock level) => shared.TryLock(this, level);

    public void Unlock(FileLock level) => shared.Unlock(this, level);

    public int MapShared(int region, int size, bool extend, void** result)
    {
        *result = shared.Map(this, region, size, extend);
        return ResultCode.Ok;
    }

    public bool LockShared(int offset, int count, MemoryLockFlags flags) =>
        shared.LockMemory(this, offset, count, flags);

    public void UnmapShared() => shared.Unmap(this);

    public void OnClosed()
    {
        shared.Release(this);
        vfs.Forget(shared);
        file.Dispose();
    }
}
