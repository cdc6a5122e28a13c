using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>
/// The non-blocking connection to the node. Data that the node has not yet accepted stays in a buffer.
/// </summary>
internal sealed unsafe class NodeSocket : INodeLink, IDisposable
{
    private const int DoNotWait = 0x4040;

    // Space reserved for messages without a body, while a large commit fills the rest of the buffer.
    private const int Spare = 64 << 10;

    private const int BacklogMax = 1024;

    private readonly Socket _socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly byte[] _output = GC.AllocateArray<byte>((2 * MessageHeader.LengthMax) + Spare, pinned: true);
    private readonly byte[] _input = GC.AllocateArray<byte>(4096, pinned: true);
    private readonly Queue<int> _files = [];

    // Complete messages that must not be dropped, and that didn't fit into the buffer.
    private readonly Queue<byte[]> _backlog = [];
    private int _sent;
    private int _written;
    private int _received;
    private int _unacknowledged;
    private ulong _number;

    internal NodeSocket(string path) => _socket.Connect(new UnixDomainSocketEndPoint(path));

    public bool IsWindowFull => _unacknowledged >= PagesMessage.Window;

    internal int File => (int)_socket.Handle;

    /// <summary>Whether there is unsent data.</summary>
    internal bool HasOutput => _sent < _written;

    /// <summary>Whether so many messages are waiting that the supervisor should accept no more calls.</summary>
    internal bool IsCongested => _backlog.Count >= BacklogMax;

    /// <summary>Whether the node has closed the connection.</summary>
    internal bool IsClosed { get; private set; }

    /// <summary>The body of the latest <see cref="NodeMessage.TakeWritten"/> message.</summary>
    internal WrittenRequest LastRequest { get; private set; }

    public void Dispose() => _socket.Dispose();

    public ulong TakeNumber() => ++_number;

    public bool TryReserve(int length, out Span<byte> body)
    {
        int free = _output.Length - _written - MessageHeader.Size - (length == 0 ? 0 : Spare);
        if (free < length || (length > 0 && _backlog.Count > 0))
        {
            body = default;
            return false;
        }

        body = _output.AsSpan(_written + MessageHeader.Size, length);
        return true;
    }

    public void Send(in MessageHeader header)
    {
        header.Write(_output.AsSpan(_written));
        _written += MessageHeader.Size + header.Length;
        _unacknowledged += PagesMessage.NeedsAcknowledgment(header) ? 1 : 0;
        Flush();
    }

    /// <summary>Sends a small message after all earlier ones, even if the buffer is full.</summary>
    public void Post(in MessageHeader header, ReadOnlySpan<byte> body)
    {
        if (TryReserve(body.Length, out Span<byte> reserved) && _backlog.Count == 0)
        {
            body.CopyTo(reserved);
            Send(header with { Length = body.Length });
            return;
        }

        byte[] message = new byte[MessageHeader.Size + body.Length];
        (header with { Length = body.Length }).Write(message);
        body.CopyTo(message.AsSpan(MessageHeader.Size));
        _backlog.Enqueue(message);
    }

    /// <summary>Records that the node has acknowledged a part.</summary>
    internal void OnPartHandled() => _unacknowledged--;

    /// <summary>Sends as much buffered data as the socket accepts.</summary>
    internal void Flush()
    {
        FlushBuffer();
        while (!HasOutput && _backlog.TryDequeue(out byte[]? message))
        {
            message.CopyTo(_output, 0);
            _written = message.Length;
            FlushBuffer();
        }
    }

    private void FlushBuffer()
    {
        while (HasOutput)
        {
            nint sent;
            fixed (byte* start = &_output[_sent])
            {
                sent = Linux.Call(SystemCall.Send, File, (nint)start, _written - _sent, DoNotWait);
            }

            if (sent < 0 && Linux.Error != Linux.Interrupted)
            {
                IsClosed |= Linux.Error != Linux.TryAgain;
                return;
            }

            _sent += (int)Math.Max(0, sent);
        }

        _sent = 0;
        _written = 0;
    }

    /// <summary>Blocks until all data is sent, or the timeout expires.</summary>
    internal void Drain(int milliseconds)
    {
        const int PauseMilliseconds = 10;
        Flush();
        for (int pause = 0; pause < milliseconds / PauseMilliseconds && HasOutput && !IsClosed; pause++)
        {
            Thread.Sleep(PauseMilliseconds);
            Flush();
        }
    }

    /// <summary>Reads available data from the node. Call this when the socket is readable or closed.</summary>
    internal void Receive()
    {
        Span<int> files = stackalloc int[PassedFiles.CountMax];
        nint received = PassedFiles.Receive(File, _input.AsSpan(_received), files, DoNotWait);
        IsClosed |= received == 0 || (received < 0 && Linux.Error is not (Linux.TryAgain or Linux.Interrupted));
        _received += (int)Math.Max(0, received);
        foreach (int file in files.TrimEnd(-1))
        {
            _files.Enqueue(file);
        }
    }

    /// <summary>Returns the next received message.</summary>
    internal bool TryTake(out MessageHeader message)
    {
        if (_received < MessageHeader.Size)
        {
            message = default;
            return false;
        }

        message = MessageHeader.Read(_input);
        bool hasRequest = message.Kind == (byte)NodeMessage.TakeWritten;
        if (message.Length != (hasRequest ? WrittenRequest.Size : 0))
        {
            throw new IOException(
                $"Protocol error: the node sent a message of kind {message.Kind} with an unexpected body of "
                    + $"{message.Length} bytes."
            );
        }

        int length = MessageHeader.Size + message.Length;
        if (_received < length)
        {
            return false;
        }

        LastRequest = hasRequest ? MemoryMarshal.Read<WrittenRequest>(_input.AsSpan(MessageHeader.Size)) : LastRequest;
        _received -= length;
        _input.AsSpan(length, _received).CopyTo(_input);
        return true;
    }

    /// <summary>Returns the next descriptor that the node has passed to us, or false if there is none.</summary>
    internal bool TryTakeFile(out int file) => _files.TryDequeue(out file);

    internal void SendHello(ulong run) =>
        Post(
            new MessageHeader(0, (byte)SupervisorMessage.Hello, 0, MessageHeader.Yes, run),
            MemoryMarshal.AsBytes<int>([MessageHeader.Protocol, Environment.ProcessId, QuietReport.Feature])
        );

    /// <summary>Sends a line for the node's log. It is dropped if the node has stopped reading.</summary>
    public void Log(LogLevel level, string line)
    {
        byte[] text = Encoding.UTF8.GetBytes(line);
        if (TryReserve(text.Length, out Span<byte> body))
        {
            text.CopyTo(body);
            Send(new MessageHeader(text.Length, (byte)SupervisorMessage.Log, 0, 0, (ulong)level));
        }
    }

    /// <summary>Reports an outside writer, an unreplicated file or a limitation to the node.</summary>
    internal void SendFound(Finding finding, string text) => PostText(SupervisorMessage.Found, (ulong)finding, text);

    /// <summary>Reports what a process is about to do with the file at a path of the replicated tree.</summary>
    /// <param name="hint">The operation.</param>
    /// <param name="process">The process.</param>
    /// <param name="treePath">The file.</param>
    internal void SendHint(HintKind hint, int process, ReadOnlySpan<byte> treePath) =>
        Post(new MessageHeader(0, (byte)SupervisorMessage.Hint, 0, (ushort)hint, (uint)process), treePath);

    /// <summary>Reports that a process syncs a file, whatever its names are.</summary>
    internal void SendSynced(ulong inode) =>
        Post(new MessageHeader(0, (byte)SupervisorMessage.Synced, 0, 0, inode), []);

    /// <summary>Reports why the supervisor failed, or why the application could not be started.</summary>
    internal void SendFailed(string reason) => PostText(SupervisorMessage.Failed, 0, reason);

    /// <summary>Reports that the databases are replicated, and that the application is being started.</summary>
    internal void SendStarted() => PostText(SupervisorMessage.Started, 0, "");

    /// <summary>Requests a decision once the changed files are replicated. Returns the decision's number.</summary>
    internal ulong SendBarrier(BarrierKind kind = BarrierKind.Command, ReadOnlySpan<byte> body = default)
    {
        ulong number = TakeNumber();
        Post(new MessageHeader(0, (byte)SupervisorMessage.Barrier, 0, (ushort)kind, number), body);
        return number;
    }

    /// <summary>Replies to a numbered request, after all earlier hints.</summary>
    internal void SendReply(ulong number, ByteRange[]? ranges, ComparisonCause cause = ComparisonCause.None) =>
        Post(
            new MessageHeader(
                0,
                (byte)SupervisorMessage.Reply,
                (byte)cause,
                ranges is null ? default : MessageHeader.Yes,
                number
            ),
            MemoryMarshal.AsBytes(ranges.AsSpan())
        );

    /// <summary>Replies to a ping, after all earlier hints.</summary>
    internal void SendPong() => Post(new MessageHeader(0, (byte)SupervisorMessage.Pong, 0, 0, 0), []);

    internal void SendEnded(int exitCode) => PostText(SupervisorMessage.Ended, (ulong)exitCode, "");

    private void PostText(SupervisorMessage kind, ulong number, string text) =>
        Post(new MessageHeader(0, (byte)kind, 0, 0, number), Encoding.UTF8.GetBytes(text));
}
