using System.Buffers;
using Microsoft.Win32.SafeHandles;

namespace Graft.Storage;

/// <summary>
/// An open file of a <see cref="FileDisk"/>. Calls don't allocate once the internal arrays fit the longest vectored
/// write.
/// </summary>
internal sealed unsafe class MachineFile : IDiskFile
{
    private readonly ISystemCalls _calls;
    private readonly SafeFileHandle _handle;
    private readonly string _path;
    private readonly PendingReads _reads;

    // Used only by the single writer, never by reads.
    private IoVector[] _pieces = [];
    private MemoryHandle[] _pins = [];

    private DiskException? _failedFlush;

    internal MachineFile(ISystemCalls calls, SafeFileHandle handle, string path, PendingReads reads)
    {
        _calls = calls;
        _handle = handle;
        _path = path;
        _reads = reads;
    }

    public long Length
    {
        get
        {
            SystemResult length = _calls.Length(_handle);
            return length.Failed ? throw Error("get the length of", length.Error) : length.Value;
        }
    }

    /// <summary>Identifies the file. Returns null if it is closed, or if the system can't. Thread-safe.</summary>
    internal InodeStatus? Identify()
    {
        try
        {
            return _calls.Identify(_handle);
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
    }

    /// <summary>Writes the first byte again and fsyncs it. Returns the error, or null if the disk works.</summary>
    /// <remarks>
    /// An fsync without a write may never reach the device. Unlike <see cref="Flush"/>, this method may be repeated
    /// after a failure, so the file's content must not matter. A full disk isn't an error.
    /// </remarks>
    internal string? TestWrite()
    {
        try
        {
            Span<byte> first = stackalloc byte[1];
            Write(first[..Read(first, 0)], 0);
            SystemResult flushed = _calls.Flush(_handle);
            if (flushed.Failed && !_calls.IsInterrupted(flushed.Error))
            {
                throw Error(DiskException.FlushOperation, flushed.Error);
            }

            return null;
        }
        catch (DiskException failure)
        {
            return failure.Error == DiskError.NoSpace ? null : failure.Message;
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
    }

    public int Read(Span<byte> buffer, long offset)
    {
        int period = _reads.Begin();
        try
        {
            return ReadAll(buffer, offset);
        }
        finally
        {
            _reads.End(period);
        }
    }

    // Continue after a short read. Treating a short read as end of file truncates valid data (redis-raft da13b80,
    // dqlite f9802d0e).
    private int ReadAll(Span<byte> buffer, long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        int done = 0;
        fixed (byte* start = buffer)
        {
            while (done < buffer.Length)
            {
                SystemResult read = _calls.Read(_handle, start + done, buffer.Length - done, offset + done);
                if (read.Failed)
                {
                    if (_calls.IsInterrupted(read.Error))
                    {
                        continue;
                    }

                    throw Error("read", read.Error);
                }

                if (read.Value == 0)
                {
                    break;
                }

                done += (int)read.Value;
            }
        }

        return done;
    }

    public void Write(ReadOnlySpan<byte> data, long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ThrowIfFlushFailed("write");
        if (data.IsEmpty)
        {
            return;
        }

        fixed (byte* start = data)
        {
            IoVector piece = new() { Start = start, Length = (nuint)data.Length };
            WriteAll(&piece, 1, offset);
        }
    }

    public void Write(ReadOnlySpan<ReadOnlyMemory<byte>> pieces, long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ThrowIfFlushFailed("write");
        EnsureCapacity(Math.Min(pieces.Length, _calls.PiecesMax));
        while (!pieces.IsEmpty)
        {
            int pinned = 0;
            try
            {
                long bytes = Pin(ref pieces, ref pinned);
                fixed (IoVector* start = _pieces)
                {
                    WriteAll(start, pinned, offset);
                }

                offset += bytes;
            }
            finally
            {
                for (int i = 0; i < pinned; i++)
                {
                    _pins[i].Dispose();
                }
            }
        }
    }

    public void BeginFlush(long offset, long length)
    {
        ThrowIfFlushFailed(DiskException.FlushOperation);
        _calls.BeginFlush(_handle, offset, length);
    }

    // Never retry a failed fsync: the system may have marked the pages clean and cleared the error, so a retry would
    // succeed without writing the data (Rebello et al., ATC'20). Report Failed even for a full disk, because freeing
    // space won't restore the dropped data.
    public void Flush()
    {
        ThrowIfFlushFailed(DiskException.FlushOperation);
        SystemResult flushed;
        do
        {
            flushed = _calls.Flush(_handle);
        } while (flushed.Failed && _calls.IsInterrupted(flushed.Error));

        if (flushed.Failed)
        {
            _failedFlush = new DiskException(
                DiskError.Failed,
                DiskException.FlushOperation,
                _path,
                _calls.Describe(flushed.Error)
            );
            throw _failedFlush;
        }
    }

    public void SetLength(long length)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        ThrowIfFlushFailed("set the length of");
        SystemResult set;
        do
        {
            set = _calls.SetLength(_handle, length);
        } while (set.Failed && _calls.IsInterrupted(set.Error));

        if (set.Failed)
        {
            throw Error("set the length of", set.Error);
        }
    }

    public void Dispose() => _handle.Dispose();

    private void EnsureCapacity(int count)
    {
        if (_pieces.Length < count)
        {
            _pieces = new IoVector[count];
            _pins = new MemoryHandle[count];
        }
    }

    /// <summary>
    /// Pins as many buffers as one system call accepts, advances past them, and returns their total size.
    /// </summary>
    private long Pin(ref ReadOnlySpan<ReadOnlyMemory<byte>> pieces, ref int pinned)
    {
        long bytes = 0;
        while (!pieces.IsEmpty && pinned < _pieces.Length)
        {
            ReadOnlyMemory<byte> piece = pieces[0];
            if (pinned > 0 && bytes + piece.Length > _calls.BytesMax)
            {
                break;
            }

            pieces = pieces[1..];
            if (!piece.IsEmpty)
            {
                _pins[pinned] = piece.Pin();
                _pieces[pinned] = new IoVector { Start = (byte*)_pins[pinned].Pointer, Length = (nuint)piece.Length };
                pinned++;
                bytes += piece.Length;
            }
        }

        return bytes;
    }

    private void WriteAll(IoVector* pieces, int count, long offset)
    {
        while (count > 0)
        {
            SystemResult written = _calls.Write(_handle, pieces, count, offset);
            if (written.Failed)
            {
                if (_calls.IsInterrupted(written.Error))
                {
                    continue;
                }

                throw Error("write", written.Error);
            }

            // POSIX allows a write to return zero without an error, which would make this loop spin forever.
            if (written.Value == 0)
            {
                throw new DiskException(
                    DiskError.Failed,
                    "write",
                    _path,
                    "the system call wrote 0 bytes but reported no error"
                );
            }

            offset += written.Value;
            nuint remaining = (nuint)written.Value;
            while (count > 0 && remaining >= pieces->Length)
            {
                remaining -= pieces->Length;
                pieces++;
                count--;
            }

            if (count > 0)
            {
                pieces->Start += remaining;
                pieces->Length -= remaining;
            }
        }
    }

    private void ThrowIfFlushFailed(string operation)
    {
        if (_failedFlush is not null)
        {
            throw new DiskException(
                DiskError.Failed,
                operation,
                _path,
                $"the file's contents are unknown because an earlier fsync failed. {_failedFlush.Message}"
            );
        }
    }

    private DiskException Error(string operation, int error) =>
        new(_calls.Classify(error), operation, _path, _calls.Describe(error));
}
