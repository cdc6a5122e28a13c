using System.Buffers.Binary;
using System.Runtime.ExceptionServices;
using Graft.Network;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>An upgraded connection of a driver. Reads request frames, and passes them to the handler in turn.</summary>
/// <remarks>
/// A read is pending while a request runs, because a driver cancels a request by closing the socket. Between
/// transactions, the socket has no running timer, and can be evicted like any idle HTTP connection.
/// </remarks>
internal sealed class DriverSocket : IAsyncDisposable
{
    // A larger frame is charged to the memory budget.
    private const int BufferBytes = 2 << 10;
    private const int ReadBytesMax = 256 << 10;

    private readonly byte[] _buffer = new byte[BufferBytes];
    private readonly DriverApi _api;
    private readonly Stream _stream;
    private readonly RequestPacer _pacer;
    private readonly ClientConnection? _client;
    private readonly DriverConnection _connection;
    private readonly FrameWriter _writer;
    private readonly ITimer _timer;
    private Task _serving = Task.CompletedTask;
    private ExceptionDispatchInfo? _failure;
    private int _filled;

    // The requests that are being received or served. The next one can arrive before the last one has been released.
    private int _requests;
    private int _reads;
    private volatile bool _isReceiving;
    private volatile bool _hasTransaction;
    private bool _isPinned;
    private int _isTimerSet;
    private (int Progress, TimeSpan Silence) _watch;

    /// <param name="api">The database's services.</param>
    /// <param name="exchange">The authenticated request that opened the socket.</param>
    /// <param name="stream">The socket.</param>
    internal DriverSocket(DriverApi api, RequestContext exchange, Stream stream)
    {
        (_api, _stream, _pacer, _client) = (api, stream, exchange.Pacer, ClientConnection.Of(exchange.Http));
        _connection = new DriverConnection(api.Database, HranaClient.Of(exchange));
        _writer = new FrameWriter(stream, api.Resources, exchange.Share) { OnDisconnect = _connection.Abort };
        _timer = api.Time.CreateTimer(
            static socket => ((DriverSocket)socket!).OnTimer(),
            this,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
    }

    private CancellationToken Aborted => _connection.Aborted;

    /// <summary>Serves requests until the client disconnects or the node closes the socket.</summary>
    internal async Task RunAsync()
    {
        _api.IdleSockets.Add(1);
        try
        {
            await using CancellationTokenRegistration stop = _api.Stopping.UnsafeRegister(
                static socket => ((DriverSocket)socket!).CloseIfStopping(),
                this
            );
            while (_filled > 0 || (_filled = await _stream.ReadAsync(_buffer, Aborted)) > 0)
            {
                if (!TryBeginRequest())
                {
                    break;
                }

                ReceivedFrame frame;
                try
                {
                    frame = TakeBuffered() ?? await ReceiveRestAsync();
                }
                catch
                {
                    EndRequest();
                    throw;
                }

                await _serving;
                StartServing(frame);
            }
        }
        catch (Exception lost) when (IsDisconnect(lost))
        {
            // The client has disconnected, or the node has closed the socket.
        }
        finally
        {
            _connection.Abort();
            await _serving;
            _api.IdleSockets.Add(-1);
        }

        _failure?.Throw();
    }

    /// <summary>Rolls back the open transaction, if any.</summary>
    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        _hasTransaction = false;
        Pin(false);
        await _writer.EndAsync();
        await _timer.DisposeAsync();
    }

    private static bool IsDisconnect(Exception failure) =>
        failure is IOException or OperationCanceledException or ObjectDisposedException;

    private bool TryBeginRequest()
    {
        if (_client?.TryAdmit() == false)
        {
            return false;
        }

        _api.IdleSockets.Add(Interlocked.Increment(ref _requests) == 1 ? -1 : 0);

        // The idle time of a transaction must not count as a pause in this request.
        _reads++;
        SetTimer();
        return true;
    }

    private void EndRequest()
    {
        _client?.Dismiss();
        _api.IdleSockets.Add(Interlocked.Decrement(ref _requests) == 0 ? 1 : 0);
        CloseIfStopping();
    }

    // Protects the socket from eviction.
    private void Pin(bool isPinned)
    {
        if (_isPinned && !isPinned)
        {
            _client?.Dismiss();
        }

        _isPinned = isPinned && (_isPinned || _client?.TryAdmit() != false);
    }

    private void CloseIfStopping()
    {
        if (
            _api.Stopping.IsCancellationRequested
            && Volatile.Read(ref _requests) == 0
            && !(_hasTransaction && _api.MayFinishTransactions)
        )
        {
            _connection.Abort();
        }
    }

    // The frame gets its own array, because its statements may be kept until the transaction begins on the node.
    private ReceivedFrame? TakeBuffered()
    {
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(_buffer);
        if (length < RequestFrame.HeaderBytes || length > _filled)
        {
            return null;
        }

        byte[] frame = _buffer[..(int)length];
        _buffer.AsSpan(frame.Length.._filled).CopyTo(_buffer);
        _filled -= frame.Length;
        return new ReceivedFrame(frame);
    }

    private async ValueTask<ReceivedFrame> ReceiveRestAsync()
    {
        _isReceiving = true;
        try
        {
            await FillAsync(sizeof(uint));
            long length = BinaryPrimitives.ReadUInt32LittleEndian(_buffer);
            if (length < RequestFrame.HeaderBytes)
            {
                throw new IOException("The frame is shorter than its header, so the next one can't be found.");
            }

            await FillAsync(RequestFrame.HeaderBytes);
            return TakeBuffered() ?? await ReceiveLargeAsync(length);
        }
        finally
        {
            _isReceiving = false;
        }
    }

    private async ValueTask FillAsync(int bytes)
    {
        while (_filled < bytes)
        {
            _filled += await ReadAsync(_buffer.AsMemory(_filled));
        }
    }

    private async ValueTask<ReceivedFrame> ReceiveLargeAsync(long length)
    {
        RequestMemoryLease? lease = _api.Resources.RequestLeaseFor(_connection.Client.Share);
        long left = length - _filled;
        try
        {
            if (length > _api.Resources.RequestBytesMax)
            {
                throw new RequestRefusedException(
                    StatusCodes.Status413PayloadTooLarge,
                    $"the request has {length} bytes, but the limit is {_api.Resources.RequestBytesMax}; send less "
                        + "data at a time"
                );
            }

            lease.Take(length);
            var body = new BodyBuffer(length);
            _buffer.AsSpan(0, _filled).CopyTo(body.GetMemory(_filled).Span);
            body.Advance(_filled);
            while (left > 0)
            {
                int wanted = (int)Math.Min(left, ReadBytesMax);
                int count = await ReadAsync(body.GetMemory(wanted)[..wanted]);
                body.Advance(count);
                left -= count;
            }

            var frame = new ReceivedFrame(body.WrittenMemory, lease);
            lease = null;
            return frame;
        }
        catch (Exception refusal) when (refusal is RequestRefusedException or GraftException)
        {
            // The client reads the error only after it has sent the whole frame.
            lease!.Dispose();
            byte[] header = _buffer[..RequestFrame.HeaderBytes];
            while (left > 0)
            {
                left -= await ReadAsync(_buffer.AsMemory(0, (int)Math.Min(left, BufferBytes)));
            }

            return new ReceivedFrame(header, Refusal: refusal);
        }
        finally
        {
            _filled = 0;
            lease?.Dispose();
        }
    }

    private async ValueTask<int> ReadAsync(Memory<byte> buffer)
    {
        int count = await _stream.ReadAsync(buffer, Aborted);
        _reads++;
        return count > 0 ? count : throw new EndOfStreamException();
    }

    // On a poller thread, the statement then runs at the end of the event, when the next read is pending.
    private void StartServing(ReceivedFrame frame)
    {
        using (InlineWork.GatherIfServing())
        {
            _serving = ServeAsync(frame);
        }
    }

    private async Task ServeAsync(ReceivedFrame frame)
    {
        RequestMemoryLease? lease = frame.Lease;
        try
        {
            _writer.Begin();
            RequestFrame? request = null;
            Exception? refusal = frame.Refusal;
            try
            {
                if (refusal is null)
                {
                    request = RequestFrame.Decode(frame.Bytes);
                    if (lease is not null || request.RowCount > 1)
                    {
                        lease ??= _api.Resources.RequestLeaseFor(_connection.Client.Share);
                        lease.TakeValues(DriverApi.CountValues(request));
                        await lease.WaitForTurnAsync(_pacer, frame.Bytes.Length, Aborted);
                    }

                    await _api.ReauthenticateAsync(_connection.Client.Caller, Aborted);
                }
            }
            catch (Exception failure) when (DriverErrors.IsKnown(failure, Aborted))
            {
                refusal = failure;
            }

            ResponseFrame response = refusal is null
                ? await DriverHandler.HandleAsync(_connection, request!, _writer)
                : await DriverHandler.RefuseAsync(
                    _connection,
                    refusal,
                    RequestFrame.MayHaveCommitted(frame.Bytes.Span)
                );
            _hasTransaction = _connection.IsInTransaction;
            Pin(_connection.HasBegunOnNode);
            await _writer.SendAsync(response, Aborted);
        }
#pragma warning disable CA1031 // Rethrown by RunAsync. Otherwise the client would wait forever for a response.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            _failure ??=
                IsDisconnect(failure) || Aborted.IsCancellationRequested
                    ? null
                    : ExceptionDispatchInfo.Capture(failure);
            _connection.Abort();
        }
        finally
        {
            lease?.Dispose();
            EndRequest();
        }
    }

    // A busy socket sets its timer once a second, and not for each request.
    private void SetTimer()
    {
        if (Interlocked.Exchange(ref _isTimerSet, 1) == 0)
        {
            _timer.Change(FrameWriter.KeepAliveInterval, Timeout.InfiniteTimeSpan);
        }
    }

    private void OnTimer()
    {
        int progress = Volatile.Read(ref _reads) + _writer.Writes;
        _watch = (progress, progress == _watch.Progress ? _watch.Silence + FrameWriter.KeepAliveInterval : default);
        if (_watch.Silence >= (_isReceiving ? RequestLimits.BodyPauseMax : DriverSettings.IdleMax))
        {
            _connection.Abort();
            return;
        }

        _writer.KeepAlive(Aborted);
        CloseIfStopping();
        Interlocked.Exchange(ref _isTimerSet, 0);
        if (Volatile.Read(ref _requests) > 0 || _hasTransaction)
        {
            SetTimer();
        }
    }

    /// <param name="Bytes">The whole frame, or only the header of a discarded one.</param>
    /// <param name="Lease">The memory of a large frame.</param>
    /// <param name="Refusal">The reason that the frame was discarded, if it was.</param>
    private readonly record struct ReceivedFrame(
        ReadOnlyMemory<byte> Bytes,
        RequestMemoryLease? Lease = null,
        Exception? Refusal = null
    );
}
