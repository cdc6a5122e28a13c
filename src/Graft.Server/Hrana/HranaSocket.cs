using System.Buffers;
using System.Net.WebSockets;
using System.Runtime.ExceptionServices;
using System.Text;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>A Hrana WebSocket. Reads its messages and sends the responses in the order they become ready.</summary>
/// <param name="socket">The socket.</param>
/// <param name="exchange">The HTTP request that opened it.</param>
/// <param name="desk">The resources shared by all streams.</param>
/// <param name="logins">Authenticates the client.</param>
/// <param name="isProtobuf">Whether messages are in protobuf rather than JSON.</param>
internal sealed class HranaSocket(
    WebSocket socket,
    RequestContext exchange,
    HranaResources desk,
    HttpLogins logins,
    bool isProtobuf
) : IAsyncDisposable
{
    // Backpressure: stop reading from the socket while this many requests are outstanding.
    private const int OutstandingMax = 128;
    private const int ChunkBytes = 16 * 1024;

    // RFC 6455, section 5.5: a control frame carries at most 125 bytes, two of which are the close code.
    private const int ReasonBytesMax = 123;

    // The longest allowed pause within a message. Clients normally send one without pausing.
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(15);

    private readonly IHranaReader _reader = isProtobuf ? new HranaProtobufReader() : new HranaJsonReader();
    private readonly CancellationTokenSource _gone = CancellationTokenSource.CreateLinkedTokenSource(exchange.Aborted);
    private readonly CancellationTokenSource _helloTimeout = new(UnauthenticatedLimits.TimeMax);
    private readonly SemaphoreSlim _outstanding = new(OutstandingMax);
    private readonly SemaphoreSlim _sending = new(1);
    private readonly Lock _gate = new();
    private HranaClient? _client;
    private volatile CommandSender? _sender;
    private string? _slotOwner;
    private SocketStreams? _streams;
    private Task? _drained;
    private Exception? _failure;

    private WebSocketMessageType MessageType => isProtobuf ? WebSocketMessageType.Binary : WebSocketMessageType.Text;

    /// <summary>Serves the socket until either side closes it.</summary>
    /// <param name="stopping">Canceled when the server stops.</param>
    internal async Task RunAsync(CancellationToken stopping)
    {
        Task stop = Task.CompletedTask;
        using (stopping.UnsafeRegister(_ => stop = StopAsync(), null))
        {
            try
            {
                while (await ReceiveAsync()) { }

                await CloseAsync(WebSocketCloseStatus.NormalClosure, "");
            }
            catch (Exception violation) when (violation is HranaException or RequestRefusedException)
            {
                await CloseAsync(WebSocketCloseStatus.PolicyViolation, violation.Message);
            }
            catch (OverloadedException unavailable)
            {
                // The accounts are no longer current. Requests in progress are answered before the socket closes.
                await DrainAsync();
                await CloseAsync(WebSocketCloseStatus.EndpointUnavailable, unavailable.Message);
            }
            catch (Exception over) when (over is OperationCanceledException or WebSocketException)
            {
                // The client disconnected, or the server is stopping.
            }
        }

        await stop;
        if (_failure is { } failure)
        {
            ExceptionDispatchInfo.Throw(failure);
        }
    }

    /// <summary>Cancels requests in progress and closes the streams. Open transactions are rolled back.</summary>
    public async ValueTask DisposeAsync()
    {
        await _gone.CancelAsync();
        await DrainAsync();
        await (_streams?.DisposeAsync() ?? ValueTask.CompletedTask);
        desk.Sockets.Release(_slotOwner ?? "", _slotOwner is null ? 0 : 1);
        _gone.Dispose();
        _helloTimeout.Dispose();
        _outstanding.Dispose();
        _sending.Dispose();
    }

    // Completes the requests in progress. The client sends the remaining ones to another node.
    private async Task StopAsync()
    {
        await DrainAsync();
        await CloseAsync(WebSocketCloseStatus.EndpointUnavailable, "this node is stopping");
        await _gone.CancelAsync();
    }

    private Task DrainAsync()
    {
        lock (_gate)
        {
            return _drained ??= AcquireAllPermitsAsync();
        }
    }

    // Acquires every permit, so that no new request can start.
    private async Task AcquireAllPermitsAsync()
    {
        for (int place = 0; place < OutstandingMax; place++)
        {
            await _outstanding.WaitAsync(CancellationToken.None);
        }
    }

    // Waits with a zero-byte read, so an idle socket holds no buffer.
    private async ValueTask<bool> ReceiveAsync()
    {
        bool isStranger = _client is null;
        using var late = CancellationTokenSource.CreateLinkedTokenSource(
            _gone.Token,
            isStranger ? _helloTimeout.Token : CancellationToken.None
        );
        ValueWebSocketReceiveResult piece = await socket.ReceiveAsync(Memory<byte>.Empty, late.Token);
        if (piece.MessageType == WebSocketMessageType.Close)
        {
            return false;
        }

        await _outstanding.WaitAsync(_gone.Token);
        RequestMemoryLease? room = desk.RequestLeaseFor(_client?.Share ?? exchange.Share);
        try
        {
            var body = new ArrayBufferWriter<byte>(ChunkBytes);
            while (!piece.EndOfMessage)
            {
                late.CancelAfter(PauseMax);
                piece = await socket.ReceiveAsync(body.GetMemory(ChunkBytes), late.Token);
                body.Advance(piece.Count);
                room.Take(isStranger ? 0 : piece.Count);
                long most = isStranger ? UnauthenticatedLimits.BytesMax : desk.RequestBytesMax;
                if (body.WrittenCount > most)
                {
                    string whose = isStranger ? ", and it isn't known yet whose" : "";
                    throw new RequestRefusedException(413, $"a message is longer than {most} bytes{whose}");
                }
            }

            if (piece.MessageType != MessageType)
            {
                throw new HranaException(HranaException.Malformed, $"messages of this version are {MessageType}");
            }

            if (await DispatchAsync(_reader.ReadMessage(body.WrittenMemory, room), room))
            {
                room = null;
            }

            return true;
        }
        finally
        {
            if (room is not null)
            {
                room.Dispose();
                _outstanding.Release();
            }
        }
    }

    // Returns true if a request was started, which then owns the memory lease and the permit.
    private async ValueTask<bool> DispatchAsync(HranaMessage message, RequestMemoryLease room)
    {
        if (message.Request is not { } request)
        {
            await HandleHelloAsync(message.Token);
            return false;
        }

        if (_client is not { } client || _streams is not { } streams)
        {
            throw new HranaException(HranaException.Malformed, "the first message has to be hello");
        }

        await logins.ExpectAccountsAsync(_gone.Token);
        if (!client.Caller.IsSameAs(logins.Renew(client.Caller)))
        {
            throw new HranaException(
                "AUTH_FAILED",
                "the login isn't valid any more, or has other rights; connect again"
            );
        }

        try
        {
            (SocketStream? stream, Func<HranaWriter, ValueTask> answer) = streams.Take(request, message.Id, client);
            Task running = RespondAsync(stream?.Last ?? Task.CompletedTask, answer, room);
            stream?.Last = running;
            return true;
        }
        catch (HranaException refused)
        {
            await SendAsync(writer => writer.WriteError(HranaError.Of(refused), message.Id));
            return false;
        }
    }

    private async ValueTask HandleHelloAsync(string? token)
    {
        Caller? caller = token is null
            ? await logins.IdentifyAsync(exchange.Http)
            : await logins.IdentifyAsync(exchange.Http, token);

        // Open streams keep the permissions they were opened with, so a later hello must have the same ones.
        string? why =
            caller is null ? "this takes a login: a token as authToken"
            : !TryAcquireSlot(caller) ? HranaResources.TooManySockets
            : _client?.Caller.IsUserOf(caller) == false ? "the login before had other rights; connect again"
            : null;
        if (why is not null)
        {
            var error = new HranaError(why, why == HranaResources.TooManySockets ? "SOCKET_TOO_MANY" : "AUTH_FAILED");
            await SendAsync(writer => writer.WriteHello(error));
            throw new HranaException(error.Code, error.Message);
        }

        // A client can replace its token with another hello. Streams that are open then write with the new token.
        _sender = caller!.Sender;
        exchange.Admit(caller with { GetSender = () => _sender });
        _client = HranaClient.Of(exchange);
        _streams ??= new SocketStreams(desk, desk.TextsFor(_client), _gone.Token);
        await SendAsync(static writer => writer.WriteHello(null));
    }

    // After this, the connection is no longer evicted in favor of a new one.
    private bool TryAcquireSlot(Caller caller)
    {
        if (_slotOwner is null)
        {
            exchange.Admit(caller);
            _slotOwner = desk.Sockets.TryReserve(exchange.Share, 1) ? exchange.Share : null;
        }

        return _slotOwner is not null;
    }

    private async Task RespondAsync(Task before, Func<HranaWriter, ValueTask> answer, RequestMemoryLease room)
    {
        try
        {
            await before;
            using var output = new PooledBufferWriter();
            using HranaWriter writer = WriterTo(output);
            await answer(writer);
            await SendAsync(output);
        }
        catch (Exception over) when (over is OperationCanceledException or WebSocketException)
        {
            await _gone.CancelAsync();
        }
#pragma warning disable CA1031 // Rethrown by RunAsync. Otherwise the client would wait forever for a response.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            _failure ??= failure;
            await _gone.CancelAsync();
        }
        finally
        {
            room.Dispose();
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
        desk.SendAsync(
            output.WrittenCount,
            _client?.Share ?? exchange.Share,
            () => SendWholeAsync(output),
            _gone.Token
        );

    private async ValueTask SendWholeAsync(PooledBufferWriter output)
    {
        await _sending.WaitAsync(_gone.Token);
        try
        {
            bool isEnded = false;
            await output.SendAsync(
                async (piece, isLast) =>
                {
                    await socket.SendAsync(piece, MessageType, isLast, _gone.Token);
                    isEnded = isLast;
                }
            );
            if (!isEnded)
            {
                await socket.SendAsync(ReadOnlyMemory<byte>.Empty, MessageType, endOfMessage: true, _gone.Token);
            }
        }
        finally
        {
            _sending.Release();
        }
    }

    private async Task CloseAsync(WebSocketCloseStatus status, string why)
    {
        string reason = why;
        while (Encoding.UTF8.GetByteCount(reason) > ReasonBytesMax)
        {
            reason = reason[..^1];
        }

        using var late = new CancellationTokenSource(PauseMax);
        bool isOurs = false;
        try
        {
            await _sending.WaitAsync(late.Token);
            isOurs = true;
            if (socket.State is WebSocketState.Open or WebSocketState.CloseReceived)
            {
                await socket.CloseOutputAsync(status, reason, late.Token);
            }
        }
        catch (Exception gone) when (gone is WebSocketException or OperationCanceledException)
        {
            // The client has disconnected.
        }
        finally
        {
            if (isOurs)
            {
                _sending.Release();
            }
        }
    }
}
