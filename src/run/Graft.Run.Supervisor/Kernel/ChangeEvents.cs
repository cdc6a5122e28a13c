using System.Buffers.Binary;

namespace Graft.Run.Supervisor;

/// <summary>An inotify(7) queue of the writes to files, and of the closes by their writers.</summary>
internal sealed unsafe class ChangeEvents : IDisposable
{
    internal const int Modified = 0x2;
    internal const int Closed = 0x8;
    internal const int Moved = 0x800;
    internal const int Overflow = 0x4000;
    internal const int WatchRemoved = 0x8000;

    private const int HeaderBytes = 16;
    private const int EventBytesMax = HeaderBytes + 256;

    private readonly byte[] _buffer = new byte[16 << 10];

    // Without a queue, every attempt to add a watch fails.
    private readonly int _queue = (int)Linux.Call(SystemCall.WatchCreate, Linux.DoNotWait | Linux.CloseOnExecute);

    public void Dispose() => Linux.Call(SystemCall.Close, _queue);

    /// <summary>Watches the file or directory at a path. Returns the number of the watch, or -1.</summary>
    internal int Watch(ReadOnlySpan<byte> path)
    {
        Span<byte> terminated = stackalloc byte[CallerPath.LengthMax + 1];
        path.CopyTo(terminated);
        terminated[path.Length] = 0;
        fixed (byte* text = terminated)
        {
            return (int)Linux.Call(SystemCall.WatchAdd, _queue, (nint)text, Modified | Closed | Moved);
        }
    }

    /// <summary>Makes an epoll(7) instance report whether the queue has events.</summary>
    internal bool TryAddTo(int poll)
    {
        const int Add = 1;
        const int Readable = 1;
        int* awaited = stackalloc int[] { Readable, 0, 0 };
        return Linux.Call(SystemCall.PollControl, poll, Add, _queue, (nint)awaited) == 0;
    }

    internal void Unwatch(int watch) => Linux.Call(SystemCall.WatchRemove, _queue, watch);

    /// <summary>Empties the queue, and passes the watch and the mask of each event to a handler.</summary>
    internal void Drain(Action<int, int> handle)
    {
        // The queue is empty if the buffer could have held another event after a read.
        for (int length = _buffer.Length; _buffer.Length - length < EventBytesMax; )
        {
            fixed (byte* start = _buffer)
            {
                length = (int)Math.Max(0, Linux.Call(SystemCall.Read, _queue, (nint)start, _buffer.Length));
            }

            for (ReadOnlySpan<byte> rest = _buffer.AsSpan(0, length); !rest.IsEmpty; )
            {
                handle(BinaryPrimitives.ReadInt32LittleEndian(rest), BinaryPrimitives.ReadInt32LittleEndian(rest[4..]));
                rest = rest[(HeaderBytes + BinaryPrimitives.ReadInt32LittleEndian(rest[12..]))..];
            }
        }
    }
}
