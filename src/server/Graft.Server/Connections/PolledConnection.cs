using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Net.Sockets;
using Graft.Network;
using Microsoft.AspNetCore.Connections;

namespace Graft.Server;

/// <summary>
/// A web server connection that, while load is low, uses the same thread to wait for a request and to serve the
/// request. The web server's own connections use one thread to wait and another to serve.
/// </summary>
internal sealed class PolledConnection : DefaultConnectionContext
{
    // The maximum size of one send when a response spans several buffer segments.
    private const int SentAtOnce = 64 << 10;

    private const int ReadBytesMin = 2 << 10;
    private const int WriteAheadBytes = 64 << 10;

    private static long _last;

    private readonly Socket _socket;
    private readonly Stream _bytes;
    private readonly Action _ended;
    private readonly Pipe _input;
    private readonly Pipe _output;
    private readonly CancellationTokenSource _closed = new();
    private readonly CancellationTokenSource _takenOver = new();
    private Task _receiving = Task.CompletedTask;
    private Task _sending = Task.CompletedTask;
    private Exception? _closeReason;

    private PolledConnection(Socket socket, Stream bytes, MemoryPool<byte> pool, Action ended)
        : base(Interlocked.Increment(ref _last).ToString("X8", CultureInfo.InvariantCulture))
    {
        (_socket, _bytes, _ended) = (socket, bytes, ended);
        (_input, _output) = (PipeOf(pool, RequestLimits.ReadAheadBytes), PipeOf(pool, WriteAheadBytes));
        (LocalEndPoint, RemoteEndPoint) = (socket.LocalEndPoint, socket.RemoteEndPoint);
        ConnectionClosed = _closed.Token;
        Features.Set(this);
        Transport = new Ends(_input.Reader, _output.Writer);
    }

    /// <summary>Takes over an accepted socket.</summary>
    /// <param name="accepted">The socket.</param>
    /// <param name="pool">The pool for the connection's buffers.</param>
    /// <param name="isQuiet">Returns whether few requests are in progress.</param>
    /// <param name="ended">Called once the connection has closed.</param>
    /// <returns>
    /// Null if this platform offers nothing better than the web server's own transport. The caller then still owns the
    /// socket.
    /// </returns>
    internal static PolledConnection? TryStart(Socket accepted, MemoryPool<byte> pool, Func<bool> isQuiet, Action ended)
    {
        if (SocketNetwork.TryOpen(accepted, isQuiet) is not { } bytes)
        {
            return null;
        }

        var connection = new PolledConnection(accepted, bytes, pool, ended);
        connection._receiving = connection.ReceiveAsync();
        connection._sending = connection.SendAsync();
        return connection;
    }

    /// <summary>
    /// Stops reading for the web server, and returns the socket, which this connection still owns. The web server can
    /// complete its current response.
    /// </summary>
    internal async Task<Stream> TakeOverAsync()
    {
        await _takenOver.CancelAsync();
        _input.Writer.CancelPendingFlush();
        await _receiving;
        return _bytes;
    }

    public override void Abort(ConnectionAbortedException abortReason)
    {
        Close(abortReason);
        _output.Reader.CancelPendingRead();
    }

    // Called when the web server has finished with the connection.
    public override async ValueTask DisposeAsync()
    {
        await _input.Reader.CompleteAsync();
        await _output.Writer.CompleteAsync();
        await _receiving;
        await _sending;
        _ended();
        _closed.Dispose();
        _takenOver.Dispose();
        await base.DisposeAsync();
    }

    private static Pipe PipeOf(MemoryPool<byte> pool, int bytesMax) =>
        new(
            new PipeOptions(
                pool,
                PipeScheduler.Inline,
                PipeScheduler.Inline,
                pauseWriterThreshold: bytesMax,
                resumeWriterThreshold: bytesMax / 2,
                useSynchronizationContext: false
            )
        );

    private static bool IsLoss(Exception failure) =>
        failure is IOException or SocketException or ObjectDisposedException or OutOfMemoryException;

    private ValueTask<int> ReadAsync() => _bytes.ReadAsync(_input.Writer.GetMemory(ReadBytesMin), _takenOver.Token);

    // Keeps reading while a request is waiting, to detect client disconnects.
    private async Task ReceiveAsync()
    {
        Exception? lost = null;
        try
        {
            FlushResult taken = default;
            int count;
            while (!taken.IsCompleted && !taken.IsCanceled && (count = await ReadAsync()) > 0)
            {
                _input.Writer.Advance(count);
                taken = await _input.Writer.FlushAsync(CancellationToken.None);
            }
        }
        catch (Exception failure) when (IsLoss(failure))
        {
            lost = new ConnectionResetException(failure.Message, failure);
        }
        catch (OperationCanceledException) when (_takenOver.IsCancellationRequested) { }

        await _input.Writer.CompleteAsync(Volatile.Read(ref _closeReason) ?? lost);
        if (_takenOver.IsCancellationRequested)
        {
            // The new reader notices when the client disconnects.
            return;
        }

        try
        {
            await _closed.CancelAsync();
        }
        catch (AggregateException)
        {
            // A failing cancellation callback of a request doesn't affect the connection.
        }
    }

    private async Task SendAsync()
    {
        Exception? lost = null;
        try
        {
            bool isOver = false;
            while (!isOver)
            {
                ReadResult left = await _output.Reader.ReadAsync(CancellationToken.None);
                isOver = left.IsCompleted || left.IsCanceled;
                if (!left.IsCanceled)
                {
                    await SendAsync(left.Buffer);
                }

                _output.Reader.AdvanceTo(left.Buffer.End);
            }
        }
        catch (Exception failure) when (IsLoss(failure))
        {
            lost = new ConnectionResetException(failure.Message, failure);
        }

        Close(lost);
        await _output.Reader.CompleteAsync();
        _input.Writer.CancelPendingFlush();
    }

    private async ValueTask SendAsync(ReadOnlySequence<byte> left)
    {
        if (left.IsSingleSegment)
        {
            await _bytes.WriteAsync(left.First, CancellationToken.None);
            return;
        }

        byte[] together = NetworkBuffers.Pool.Rent((int)Math.Min(left.Length, SentAtOnce));
        try
        {
            while (!left.IsEmpty)
            {
                int count = (int)Math.Min(left.Length, together.Length);
                left.Slice(0, count).CopyTo(together);
                await _bytes.WriteAsync(together.AsMemory(0, count), CancellationToken.None);
                left = left.Slice(count);
            }
        }
        finally
        {
            NetworkBuffers.Pool.Return(together);
        }
    }

    private void Close(Exception? reason)
    {
        if (
            Interlocked.CompareExchange(
                ref _closeReason,
                reason ?? new ConnectionAbortedException("The connection was closed by the server."),
                null
            )
            is not null
        )
        {
            return;
        }

        try
        {
            // Shut down gracefully, so that data already sent still arrives.
            _socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception exception) when (IsLoss(exception)) { }

        _bytes.Dispose();
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
