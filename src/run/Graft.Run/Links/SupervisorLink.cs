using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Graft.Network;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>The node's end of the connection to a run's supervisor (docs/internals/supervisor.md).</summary>
/// <param name="socket">An accepted socket that has not been read from.</param>
internal sealed class SupervisorLink(Socket socket) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly byte[] _header = new byte[MessageHeader.Size];

    // Large enough to read a commit of a few pages, including the header, in one call.
    private readonly byte[] _buffer = new byte[32 << 10];
    private Memory<byte> _unread;

    // Reads complete inline where possible, so that the thread that reads a commit also submits the commit to the log.
    private readonly Stream _received = SocketNetwork.TryOpen(socket, static () => true)
        ?? new NetworkStream(socket, ownsSocket: true);

    public void Dispose() => _received.Dispose();

    /// <summary>Waits for the next message.</summary>
    /// <returns>Null if the supervisor has exited.</returns>
    /// <exception cref="IOException">The supervisor sent an invalid message.</exception>
    internal async ValueTask<ReceivedSupervisorMessage?> ReceiveAsync()
    {
        if (!await TryFillAsync(_header))
        {
            return null;
        }

        MessageHeader header = MessageHeader.Read(_header);
        if (header.Length is < 0 or > MessageHeader.LengthMax)
        {
            throw new IOException($"The supervisor sent a message with an invalid length of {header.Length} bytes.");
        }

        var message = new ReceivedSupervisorMessage(header);
        if (await TryFillAsync(message.Buffer))
        {
            return message;
        }

        message.Dispose();
        return null;
    }

    /// <summary>Extends the run's lease to the given <see cref="Stopwatch.GetTimestamp"/> value.</summary>
    internal void Extend(long until) => Send(NodeMessage.Lease, (ulong)until, isYes: true);

    /// <summary>Makes the supervisor kill all processes of the run immediately.</summary>
    internal void Kill() => Send(NodeMessage.Lease, 0, isYes: false);

    /// <summary>Asks the application to exit. The supervisor kills any remaining processes after the timeout.</summary>
    internal void Stop(TimeSpan timeout) => Send(NodeMessage.Stop, (ulong)timeout.TotalMilliseconds, isYes: false);

    internal void Decide(ulong commit, bool isCommitted) => Send(NodeMessage.Decision, commit, isCommitted);

    /// <summary>Lets the supervisor send another part of a large commit or audit.</summary>
    internal void AcknowledgePart() => Send(NodeMessage.PartHandled, 0, isYes: false);

    internal void Ping() => Send(NodeMessage.Ping, 0, isYes: false);

    internal void Settle(ulong number) => Send(NodeMessage.Settle, number, isYes: false);

    internal void Pause(ulong number) => Send(NodeMessage.Pause, number, isYes: false);

    internal void Resume() => Send(NodeMessage.Resume, 0, isYes: false);

    internal void TakeWritten(ulong number, in WrittenRequest request)
    {
        Span<byte> bytes = stackalloc byte[MessageHeader.Size + WrittenRequest.Size];
        new MessageHeader(WrittenRequest.Size, (byte)NodeMessage.TakeWritten, 0, 0, number).Write(bytes);
        MemoryMarshal.Write(bytes[MessageHeader.Size..], in request);
        Send(bytes, []);
    }

    /// <summary>Asks for quiet reports, and passes the descriptors that reveal the end of a quiet period.</summary>
    internal void WatchQuiet(int[] descriptors) => Send(NodeMessage.WatchQuiet, 0, isYes: false, descriptors);

    internal void ReportMajority(bool hasMajority) => Send(NodeMessage.Majority, 0, hasMajority);

    /// <summary>Passes a <c>graft exec</c> connection to the supervisor, which takes over from then on.</summary>
    internal void Execute(Socket caller) => Send(NodeMessage.Execute, 0, isYes: true, [(int)caller.Handle]);

    private void Send(NodeMessage kind, ulong number, bool isYes, params ReadOnlySpan<int> files)
    {
        Span<byte> bytes = stackalloc byte[MessageHeader.Size];
        new MessageHeader(0, (byte)kind, 0, isYes ? MessageHeader.Yes : (ushort)0, number).Write(bytes);
        Send(bytes, files);
    }

    private void Send(ReadOnlySpan<byte> bytes, ReadOnlySpan<int> files)
    {
        try
        {
            lock (_gate)
            {
                int sent = files.IsEmpty ? 0 : SendWith(files, bytes);
                while (sent < bytes.Length)
                {
                    sent += socket.Send(bytes[sent..], SocketFlags.None, out SocketError error);
                    if (error == SocketError.WouldBlock)
                    {
                        socket.Poll(Timeout.InfiniteTimeSpan, SelectMode.SelectWrite);
                    }
                    else if (error != SocketError.Success)
                    {
                        return;
                    }
                }
            }
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // The supervisor has exited. The receive loop will detect that.
        }
    }

    private int SendWith(ReadOnlySpan<int> files, ReadOnlySpan<byte> bytes)
    {
        nint sent;
        do
        {
            socket.Poll(Timeout.InfiniteTimeSpan, SelectMode.SelectWrite);
            sent = PassedFiles.Send((int)socket.Handle, bytes, files);
        } while (sent < 0 && Linux.Error is Linux.TryAgain or Linux.Interrupted);
        return sent > 0 ? (int)sent : throw new SocketException(Linux.Error);
    }

    private async ValueTask<bool> TryFillAsync(Memory<byte> to)
    {
        try
        {
            while (to.Length > 0)
            {
                int count;
                if (_unread.IsEmpty && to.Length >= _buffer.Length)
                {
                    count = await _received.ReadAsync(to);
                }
                else
                {
                    _unread = _unread.IsEmpty ? _buffer.AsMemory(0, await _received.ReadAsync(_buffer)) : _unread;
                    count = Math.Min(_unread.Length, to.Length);
                    _unread[..count].CopyTo(to);
                    _unread = _unread[count..];
                }

                if (count == 0)
                {
                    return false;
                }

                to = to[count..];
            }

            return true;
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException)
        {
            return false;
        }
    }
}
