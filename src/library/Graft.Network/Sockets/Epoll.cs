using System.Buffers.Binary;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Graft.Network;

/// <summary>The epoll(7) system calls. Linux only.</summary>
internal static unsafe partial class Epoll
{
    internal const uint Readable = 0x001;
    internal const uint Writable = 0x004;
    internal const uint Failed = 0x008;
    internal const uint HungUp = 0x010;

    // EPOLLONESHOT: after one event, the socket must be re-armed to report another.
    private const uint OneShot = 1u << 30;

    private const int CloseOnExec = 0x80000;
    private const int Add = 1;
    private const int Modify = 3;

    // EINTR.
    private const int Interrupted = 4;

    private const int EventBytesMax = 16;

    // The structure is packed on x86-64 and on no other architecture (epoll_ctl(2), "struct epoll_event").
    private static readonly int DataOffset = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 4 : 8;

    internal static int Create()
    {
        int poller = EpollCreate(CloseOnExec);
        return poller >= 0 ? poller : throw new SocketException(Marshal.GetLastPInvokeError());
    }

    /// <summary>Arms a socket for a one-shot notification of any of the given events.</summary>
    /// <param name="poller">The epoll file descriptor.</param>
    /// <param name="socket">The socket, which is kept open for the duration of the call.</param>
    /// <param name="events">The events to wait for.</param>
    /// <param name="id">The id to report with the event.</param>
    /// <param name="isFirst">Whether this is the socket's first registration.</param>
    /// <returns>False if the socket is closed or the system call failed.</returns>
    internal static bool TryArm(int poller, SafeSocketHandle socket, uint events, ulong id, bool isFirst)
    {
        byte* request = stackalloc byte[16];
        BinaryPrimitives.WriteUInt32LittleEndian(new Span<byte>(request, 4), events | OneShot);
        BinaryPrimitives.WriteUInt64LittleEndian(new Span<byte>(request + DataOffset, 8), id);
        bool isHeld = false;
        try
        {
            socket.DangerousAddRef(ref isHeld);
            return EpollControl(poller, isFirst ? Add : Modify, (int)socket.DangerousGetHandle(), request) == 0;
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
        finally
        {
            if (isHeld)
            {
                socket.DangerousRelease();
            }
        }
    }

    /// <summary>Blocks until at least one socket has an event.</summary>
    /// <param name="poller">The epoll file descriptor.</param>
    /// <param name="ready">Receives as many events and socket ids as fit.</param>
    /// <returns>The number of events, or zero if a signal interrupted the wait.</returns>
    /// <exception cref="IOException">The system call failed. All such errors are permanent (epoll_wait(2)).</exception>
    internal static int Wait(int poller, Span<(uint Events, ulong Id)> ready)
    {
        byte* each = stackalloc byte[EventBytesMax * ready.Length];
        int count = EpollWait(poller, each, ready.Length, -1);
        if (count < 0)
        {
            int error = Marshal.GetLastPInvokeError();
            return error == Interrupted
                ? 0
                : throw new IOException($"epoll_wait failed: {Marshal.GetPInvokeErrorMessage(error)}.");
        }

        for (int i = 0; i < count; i++, each += DataOffset + sizeof(ulong))
        {
            ready[i] = (
                BinaryPrimitives.ReadUInt32LittleEndian(new ReadOnlySpan<byte>(each, 4)),
                BinaryPrimitives.ReadUInt64LittleEndian(new ReadOnlySpan<byte>(each + DataOffset, 8))
            );
        }

        return count;
    }

    [LibraryImport("libc", EntryPoint = "epoll_create1", SetLastError = true)]
    private static partial int EpollCreate(int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    private static partial int EpollControl(int poller, int operation, int socket, byte* request);

    [LibraryImport("libc", EntryPoint = "epoll_wait", SetLastError = true)]
    private static partial int EpollWait(int poller, byte* events, int eventsMax, int timeout);
}
