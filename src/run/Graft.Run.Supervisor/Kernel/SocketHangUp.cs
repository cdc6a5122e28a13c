namespace Graft.Run.Supervisor;

/// <summary>Detects the end of a Unix socket connection without reading from it, which another process does.</summary>
internal static unsafe class SocketHangUp
{
    /// <summary>Whether the peer has closed the socket, or any process has shut down both directions.</summary>
    internal static bool HasOccurred(int socket)
    {
        // A struct pollfd that requests no events. poll(2) reports POLLHUP and errors regardless.
        int* request = stackalloc int[2] { socket, 0 };
        return Linux.Call(SystemCall.Poll, (nint)request, 1, 0) > 0;
    }
}
