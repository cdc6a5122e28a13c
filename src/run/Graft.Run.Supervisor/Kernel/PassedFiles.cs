namespace Graft.Run.Supervisor;

/// <summary>Passes file descriptors to another process over a Unix socket (SCM_RIGHTS in unix(7)).</summary>
internal static unsafe class PassedFiles
{
    /// <summary>The maximum number of descriptors in one message.</summary>
    internal const int CountMax = 4;

    private const int SocketLevel = 1;
    private const int Rights = 1;

    // The size of the control header, and of a control message with the maximum number of descriptors.
    private const int HeaderSize = 16;
    private const int ControlSize = HeaderSize + (CountMax * sizeof(int));

    /// <summary>
    /// Sends bytes, with the descriptors attached to the first byte. Returns the number of bytes sent, or -1.
    /// </summary>
    internal static nint Send(int socket, ReadOnlySpan<byte> bytes, ReadOnlySpan<int> files)
    {
        const int NoSignal = 0x4000;
        byte* control = stackalloc byte[ControlSize];
        int length = HeaderSize + (files.Length * sizeof(int));
        *(ControlHeader*)control = new ControlHeader
        {
            Length = length,
            Level = SocketLevel,
            Kind = Rights,
        };
        files.CopyTo(new Span<int>(control + HeaderSize, CountMax));
        fixed (byte* start = bytes)
        {
            var piece = new IoVector { Start = start, Length = bytes.Length };
            var message = new Message
            {
                Pieces = &piece,
                Count = 1,
                Control = control,
                ControlLength = length,
            };
            return Linux.Call(SystemCall.SendMessage, socket, (nint)(&message), NoSignal);
        }
    }

    /// <summary>
    /// Receives bytes and any descriptors attached to them. The kernel ends a read at such a message, so two messages
    /// with descriptors are never merged. Returns the number of bytes received, or -1.
    /// </summary>
    /// <param name="socket">The socket.</param>
    /// <param name="bytes">The destination buffer.</param>
    /// <param name="files">Receives the descriptors. Unused slots are set to -1.</param>
    /// <param name="flags">The flags for recv(2).</param>
    internal static nint Receive(int socket, Span<byte> bytes, Span<int> files, int flags)
    {
        const int CloseOnExecute = 0x40000000;
        byte* control = stackalloc byte[ControlSize];
        files.Fill(-1);
        fixed (byte* start = bytes)
        {
            var piece = new IoVector { Start = start, Length = bytes.Length };
            int controlLength = HeaderSize + (files.Length * sizeof(int));
            var message = new Message
            {
                Pieces = &piece,
                Count = 1,
                Control = control,
                ControlLength = controlLength,
            };
            nint received = Linux.Call(SystemCall.ReceiveMessage, socket, (nint)(&message), flags | CloseOnExecute);
            if (received > 0 && message.ControlLength >= HeaderSize)
            {
                int count = (int)(((ControlHeader*)control)->Length - HeaderSize) / sizeof(int);
                new ReadOnlySpan<int>(control + HeaderSize, count).CopyTo(files);
            }

            return received;
        }
    }

    private struct Message
    {
        internal nint Name;
        internal nint NameLength;
        internal IoVector* Pieces;
        internal nint Count;
        internal byte* Control;
        internal nint ControlLength;
        internal nint Flags;
    }

    private struct IoVector
    {
        internal byte* Start;
        internal nint Length;
    }

    private struct ControlHeader
    {
        internal nint Length;
        internal int Level;
        internal int Kind;
    }
}
