using System.Net.WebSockets;
using System.Runtime.ExceptionServices;
using System.Text;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>A Hrana WebSocket. Reads messages and sends the responses in the order they become ready.</summary>
/// <param name="socket">The socket.</param>
/// <param name="exchange">The HTTP request that opened the socket.</param>
/// <param name="resources">The resources shared by all streams.</param>
/// <param name="logins">Authenticates the client.</param>
/// <param name="isProtobuf">Whether messages are in protobuf rather than JSON.</param>
/// <param name="stopping">Canceled when the server stops.</param>
internal sealed class HranaSocket(
    WebSocket socket,
    RequestContext exchange,
    HranaResources resources,
    HttpLogins logins,
    bool isProtobuf,
    CancellationToken stopping
) : IAsyncDisposable
{
    private const int ChunkBytes = 16 * 1024;

    // RFC 6455, section 5.5: a control frame carries at most 125 bytes, two of which are the close code.
    private const int ReasonBytesMax = 123;

    // The longest allowed pause within a message. Clients normally send a message without pausing.
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);

    private readonly IHranaReader _reader = isProtobuf ? new HranaProtobufReader() : new HranaJsonReader();
    private readonly CancellationTokenSource _aborted = CancellationTokenSource.CreateLinkedTokenSource(
        exchange.Aborted
    );
    private readonly CancellationTokenSource _helloTimeout = new(UnauthenticatedLimits.TimeMax);
    private readonly SocketPermits _outstanding = new();
    private readonly SemaphoreSlim _sending = new(1);
    private HranaClient? _client;
    private volatile CommandSender? _sender;
    private string? _slotOwner;
    private SocketStreams? _streams;
    private Exception? _failure;

    private WebSocketMessageType MessageType => isProtobuf ? WebSocketMessageType.Binary : WebSocketMessageType.Text;

    /// <summary>Serves the socket until the client or the server closes the connection.</summary>
    /// <param name="mayFinish">Returns whether a stopping server still waits for transactions.</param>
    internal async Task RunAsync(Func<bool> mayFinish)
    {
        Task stop = Task.CompletedTask;
        bool isOver = false;
        using (stopping.UnsafeRegister(_ => stop = StopAsync(() => !Volatile.Read(ref isOver) && mayFinish()), null))
        {
            try
            {
                while (await ReceiveAsync()) { }

                await CloseAsync(WebSocketCloseStatus.NormalClosure, "");
            }
            catch (Exception violation)
                when (violation
                        is HranaException
                            or RequestRefusedException
                            or RejectedException { Reason: RejectReason.TooLarge }
                )
            {
                // A message that found no memory is no reason to cancel the requests of other streams.
                await (violation is not HranaException ? _outstanding.DrainAsync() : Task.CompletedTask);
                await CloseAsync(WebSocketCloseStatus.PolicyViolation, violation.Message);
            }
            catch (GraftException unavailable)
            {
                // The heap is full, or this node's copy of the accounts is no longer current. Requests in progress
                // complete before the socket closes.
                await _outstanding.DrainAsync();
                await CloseAsync(WebSocketCloseStatus.EndpointUnavailable, unavailable.Message);
            }
            catch (Exception exception) when (exception is OperationCanceledException or WebSocketException)
            {
                // The client disconnected, or the server is stopping.
            }
        }

        Volatile.Write(ref isOver, true);
        await stop;
        if (_failure is { } failure)
        {
            ExceptionDispatchInfo.Throw(failure);
        }
    }

    /// <summary>Cancels requests in progress and closes the streams. Open transactions are rolled back.</summary>
    public async ValueTask DisposeAsync()
    {
        await _aborted.CancelAsync();
        await _outstanding.DrainAsync();
        await (_streams?.DisposeAsync() ?? ValueTask.CompletedTask);
        resources.Sockets.Release(_slotOwner ?? "", _slotOwner is null ? 0 : 1);
        await WaitForCloseFrameAsync();
        _aborted.Dispose();
        _helloTimeout.Dispose();
        _outstanding.Dispose();
        _sending.Dispose();
    }

    // Clients send requests without waiting for the response to their hello. Disconnecting with such data unread resets
    // the connection, and the client can then lose our error and close frame (RFC 6455, section 1.4).
    private async Task WaitForCloseFrameAsync()
    {
        if (socket.State != WebSocketState.CloseSent)
        {
            return;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(exchange.Aborted, stopping);
        timeout.CancelAfter(UnauthenticatedLimits.TimeMax);
        Memory<byte> discarded = new byte[ChunkBytes];
        try
        {
            while ((await socket.ReceiveAsync(discarded, timeout.Token)).MessageType != WebSocketMessageType.Close) { }
        }
        catch (Exception disconnected) when (disconnected is WebSocketException or OperationCanceledException)
        {
            // The client has disconnected, or doesn't complete the closing handshake.
        }
    }

    // Completes the transactions and requests in progress, and closes the socket. The client must send any remaining
    // requests to another node.
    private async Task StopAsync(Func<bool> mayFinish)
    {
        while (_streams is { HasTransactions: true } && mayFinish())
        {
            await Task.Delay(PollInterval, CancellationToken.None);
        }

        await _outstanding.DrainAsync();
        await CloseAsync(
            WebSocketCloseStatus.EndpointUnavailable,
            logins.IsDropped ? "the database was dropped" : "this node is stopping"
        );
        await _aborted.CancelAsync();
    }

    // Waits with a zero-byte read, so an idle socket holds no buffer.
    private async ValueTask<bool> ReceiveAsync()
    {
        bool isUnauthenticated = _client is null;
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(
            _aborted.Token,
            isUnauthenticated ? _helloTimeout.Token : CancellationToken.None
        );
        ValueWebSocketReceiveResult piece = await socket.ReceiveAsync(Memory<byte>.Empty, timeout.Token);
        if (piece.MessageType == WebSocketMessageType.Close)
        {
            return false;
        }

        await _outstanding.AcquireAsync(_aborted.Token);
        RequestMemoryLease? lease = resources.RequestLeaseFor(_client?.Share ?? exchange.Share);
        try
        {
            var body = new BodyBuffer(expectedBytes: null);
            while (!piece.EndOfMessage)
            {
                timeout.CancelAfter(PauseMax);
                piece = await socket.ReceiveAsync(body.GetMemory(ChunkBytes), timeout.Token);
                body.Advance(piece.Count);
                long maxBytes = isUnauthenticated ? UnauthenticatedLimits.BytesMax : resources.RequestBytesMax;
                if (body.WrittenCount > maxBytes)
                {
                    string suffix = isUnauthenticated ? " for unauthenticated clients" : "";
                    throw new RequestRefusedException(
                        413,
                        $"the message exceeds the limit of {maxBytes} bytes{suffix}"
                    );
                }

                lease.Take(isUnauthenticated ? 0 : piece.Count);
            }

            if (piece.MessageType != MessageType)
            {
                throw new HranaException(
                    HranaException.Malformed,
                    $"this protocol version requires WebSocket messages of type {MessageType}"
                );
            }

            await lease.WaitForTurnAsync(exchange.Pacer, body.WrittenCount, _aborted.Token);
            if (await DispatchAsync(_reader.ReadMessage(body.WrittenMemory, lease), lease))
            {
                lease = null;
            }

            return true;
        }
        finally
        {
            if (lease is not null)
            {
                lease.Dispose();
                _outstanding.Release();
            }
        }
    }

    // Returns true if a request was started. That request then owns the memory lease and the permit.
    private async ValueTask<bool> DispatchAsync(HranaMessage message, RequestMemoryLease lease)
    {
        if (message.Request is not { } request)
        {
            await HandleHelloAsync(message.Token);
            return false;
        }

        if (_client is not { } client || _streams is not { } streams)
        {
            throw new HranaException(HranaException.Malformed, "the first message must be hello");
        }

        await logins.ExpectAccountsAsync(_aborted.Token);
        Caller? renewed = await logins.ConfirmAsync(logins.Renew(client.Caller), default, _aborted.Token);
        if (!client.Caller.IsSameAs(renewed))
        {
            throw new HranaException(
                "AUTH_FAILED",
                "the credentials are no longer valid, or their permissions have changed; reconnect"
            );
        }

        try
        {
            (SocketStream? stream, Func<HranaWriter, ValueTask> respond) = streams.Take(request, message.Id, client);
            Task running = RespondAsync(stream, respond, lease);
            stream?.Last = running;
            return true;
        }
        catch (HranaException exception)
        {
            await SendAsync(writer => writer.WriteError(HranaError.Of(exception), message.Id));
            return false;
        }
    }

    private async ValueTask HandleHelloAsync(string? token)
    {
        Caller? caller = token is null
            ? await logins.IdentifyAsync(exchange.Http)
            : await logins.IdentifyAsync(exchange.Http, token);

        // Open streams keep the permissions they were opened with, so a later hello must have the same user and
        // permissions.
        string? reason =
            caller is null ? "authentication required: pass a valid token as authToken"
            : !TryAcquireSlot(caller) ? HranaResources.TooManySockets
            : _client?.Caller.IsUserOf(caller) == false
                ? "the new credentials have a different user or different permissions; reconnect"
            : null;
        if (reason is not null)
        {
            var error = new HranaError(
                reason,
                reason == HranaResources.TooManySockets ? "SOCKET_TOO_MANY" : "AUTH_FAILED"
            );
            await SendAsync(writer => writer.WriteHello(error));
            throw new HranaException(error.Code, error.Message);
        }

        // A client can switch tokens by sending another hello. Open streams then write with the new token.
        _sender = caller!.Sender;
        exchange.Admit(caller with { GetSender = () => _sender });
        _client = HranaClient.Of(exchange) with { Stopping = stopping };
        _streams ??= new SocketStreams(resources, resources.TextsFor(_client), _outstanding, _aborted.Token);
        await SendAsync(static writer => writer.WriteHello(null));
    }

    // Admits the caller and reserves a WebSocket slot. After admission, the connection can't be evicted in favor of a
    // new one.
    private bool TryAcquireSlot(Caller caller)
    {
        if (_slotOwner is null)
        {
            exchange.Admit(caller);
            _slotOwner = resources.Sockets.TryReserve(exchange.Share, 1) ? exchange.Share : null;
        }

        return _slotOwner is not null;
    }

    private async Task RespondAsync(
        SocketStream? stream,
        Func<HranaWriter, ValueTask> respond,
        RequestMemoryLease lease
    )
    {
        stream?.Permits.Count(1);
        try
        {
            await (stream?.Last ?? Task.CompletedTask);
            using var output = new PooledBufferWriter();
            using HranaWriter writer = WriterTo(output);
            await respond(writer);
            await SendAsync(output);
        }
        catch (Exception exception) when (exception is OperationCanceledException or WebSocketException)
        {
            await _aborted.CancelAsync();
        }
#pragma warning disable CA1031 // Rethrown by RunAsync. Otherwise the client would wait forever for a response.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            _failure ??= failure;
            await _aborted.CancelAsync();
        }
        finally
        {
            lease.Dispose();
            stream?.Permits.Count(-1);
            _outstanding.Release();
        }
    }

    private HranaWriter WriterTo(PooledBufferWriter output) =>
        isProtobuf ? new HranaProtobufWriter(output, isSocket: true) : new HranaJsonWriter(output, isSocket: true);

    private async ValueTask SendAsync(Action<HranaWriter> write)
    {
        using var output = new PooledBufferWriter();
        using HranaWriter writer = WriterTo(output);
        write(writer);
        await SendAsync(output);
    }

    private ValueTask SendAsync(PooledBufferWriter output) =>
        resources.SendAsync(
            output.WrittenCount,
            _client?.Share ?? exchange.Share,
            () => SendWholeAsync(output),
            _aborted.Token
        );

    private async ValueTask SendWholeAsync(PooledBufferWriter output)
    {
        await _sending.WaitAsync(_aborted.Token);
        try
        {
            bool isEnded = false;
            await output.SendAsync(
                async (piece, isLast) =>
                {
                    await socket.SendAsync(piece, MessageType, isLast, _aborted.Token);
                    isEnded = isLast;
                }
            );
            if (!isEnded)
            {
                await socket.SendAsync(ReadOnlyMemory<byte>.Empty, MessageType, endOfMessage: true, _aborted.Token);
            }
        }
        finally
        {
            _sending.Release();
        }
    }

    private async Task CloseAsync(WebSocketCloseStatus status, string message)
    {
        string reason = message;
        while (Encoding.UTF8.GetByteCount(reason) > ReasonBytesMax)
        {
            reason = reason[..^1];
        }

        using var timeout = new CancellationTokenSource(PauseMax);
        bool holdsLock = false;
        try
        {
            await _sending.WaitAsync(timeout.Token);
            holdsLock = true;
            if (socket.State is WebSocketState.Open or WebSocketState.CloseReceived)
            {
                await socket.CloseOutputAsync(status, reason, timeout.Token);
            }
        }
        catch (Exception disconnected) when (disconnected is WebSocketException or OperationCanceledException)
        {
            // The client has disconnected.
        }
        finally
        {
            if (holdsLock)
            {
                _sending.Release();
            }
        }
    }
}
