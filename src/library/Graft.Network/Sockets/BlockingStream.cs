using System.Net;
using System.Net.Sockets;

namespace Graft.Network;

/// <summary>
/// A socket stream for a <see cref="BlockingContext"/>. Each operation blocks its thread and returns a completed task,
/// so .NET's TLS and pipe classes never continue on the thread pool. Cancellation closes the socket.
/// </summary>
internal sealed class BlockingStream(Socket socket) : SocketStream
{
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        new(Receive(buffer.Span, cancellationToken));

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Send(buffer.Span, cancellationToken);
        return default;
    }

    internal override ValueTask ConnectAsync(EndPoint target, CancellationToken cancellation)
    {
        Connect(target, cancellation);
        return default;
    }

    internal override void Abort()
    {
        try
        {
            // Without this, closing a socket during a blocking read resets the connection, which the node logs.
            socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception exception) when (ConnectionFaults.Is(exception))
        {
            // The socket isn't connected.
        }

        socket.Dispose();
    }

    private void Connect(EndPoint target, CancellationToken cancellation)
    {
        using CancellationTokenRegistration aborting = AbortOn(cancellation);
        try
        {
            socket.Connect(target);
        }
        catch (Exception exception) when (ConnectionFaults.Is(exception) && cancellation.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancellation);
        }
    }

    private int Receive(Span<byte> buffer, CancellationToken cancellation)
    {
        using CancellationTokenRegistration aborting = AbortOn(cancellation);
        try
        {
            int count = socket.Receive(buffer);
            cancellation.ThrowIfCancellationRequested();
            First ??= count > 0 ? buffer[0] : null;
            return count;
        }
        catch (Exception exception) when (ConnectionFaults.Is(exception))
        {
            throw Translate(exception, cancellation);
        }
    }

    private void Send(ReadOnlySpan<byte> buffer, CancellationToken cancellation)
    {
        using CancellationTokenRegistration aborting = AbortOn(cancellation);
        try
        {
            while (!buffer.IsEmpty)
            {
                buffer = buffer[socket.Send(buffer)..];
            }
        }
        catch (Exception exception) when (ConnectionFaults.Is(exception))
        {
            throw Translate(exception, cancellation);
        }
    }

    private CancellationTokenRegistration AbortOn(CancellationToken cancellation) =>
        cancellation.UnsafeRegister(static stream => ((BlockingStream)stream!).Abort(), this);

    private static Exception Translate(Exception exception, CancellationToken cancellation) =>
        cancellation.IsCancellationRequested
            ? new OperationCanceledException(cancellation)
            : ToException((exception as SocketException)?.SocketErrorCode ?? SocketError.OperationAborted);
}
