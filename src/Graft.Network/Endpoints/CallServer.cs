using System.Buffers;

namespace Graft.Network;

/// <summary>
/// The server side of an RPC connection. Starts each request and sends each response as soon as it is ready.
/// </summary>
#pragma warning disable CA1001 // RunAsync disposes the timer after the connection closes.
internal sealed class CallServer
#pragma warning restore CA1001
{
    // The budget held by a response that has no admitted request. No real request has size zero, because its header
    // counts.
    private const int Nothing = 0;

    private readonly Endpoint _endpoint;
    private readonly EndpointOptions _options;
    private readonly IConnection _connection;
    private readonly Hello _hello;
    private readonly Outbox _outbox;
    private readonly ByteBudget _budget;
    private readonly ByteBudget _shared;
    private readonly string _owner;
    private readonly ByteBudget? _own;
    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, ServedCall> _calls = [];
    private readonly Queue<(ulong Id, CallReply Reply, int Held)> _responses = [];
    private readonly DeadlineTimer _deadlines;
    private bool _isEnded;

    internal CallServer(Endpoint endpoint, IConnection connection, Hello hello)
    {
        (_endpoint, _options, _connection, _hello) = (endpoint, endpoint.Options, connection, hello);
        _outbox = new Outbox(_options.QueuedBytesMax, endpoint.Time) { OnSpaceFreed = SendWaiting };
        _budget = new ByteBudget(_options.CallsPerConnectionMax, _options.CallBytesPerConnectionMax);
        _shared = hello.Node is null ? endpoint.Calls : endpoint.NodeCalls;
        _owner = CallShares.OwnerOf(hello);
        _own = hello.Node is null ? endpoint.Shares.Enter(_owner) : null;
        _deadlines = new DeadlineTimer(endpoint.Time, ExpireCalls);
    }

    private CallReply Overloaded => new(CallStatus.Overloaded, default, _options.OverloadedRetryAfter);

    /// <returns>The error that closed the connection, or null if the caller closed it normally.</returns>
    internal async Task<string?> RunAsync(FrameReader reader)
    {
        Task<string?> writing = _outbox.RunAsync(_connection.Output);
        string? error = null;
        bool isSilent;
        using (var watch = new ConnectionWatch(_endpoint.Time, _connection, _options.SilenceMax, _outbox))
        {
            reader.OnBytes = watch.Touch;
            while (error is null && await reader.MoveNextAsync())
            {
                using (InlineWork.GatherInEvent())
                {
                    error = HandleFrame(reader);
                }
            }

            isSilent = watch.HasExpired;
        }

        // Callbacks on the calls' cancellation tokens may run application code.
        InlineWork.End();
        _outbox.Close();
        _connection.Abort();
        await EndCallsAsync();
        if (_own is not null)
        {
            _endpoint.Shares.Leave(_owner);
        }

        await writing;
        await _deadlines.DisposeAsync();

        // A caller disconnects once it has its responses, and the OS may report that as a reset, so a lost connection
        // is not an error.
        return isSilent
            ? $"Nothing was heard, or nothing read, for {_options.SilenceMax.TotalSeconds:0.###} s."
            : error ?? (reader.IsLost ? null : reader.Error);
    }

    private string? HandleFrame(FrameReader reader)
    {
        ulong id = reader.Header.Id;
        switch (reader.Header.Type)
        {
            case FrameType.Ping:
                // If the outbox is full, the queued data proves liveness as well as a pong would.
                _outbox.TryAdd(FrameType.Pong, id);
                return null;
            case FrameType.Request when reader.IsDiscarded:
                return Reject(id, "Too many long requests were coming at a time; one more was turned away.");
            case FrameType.Request:
                return Begin(id, reader.Body);
            case FrameType.Cancel:
                Cancel(id);
                return null;
            default:
                return $"It sent a frame of type {reader.Header.Type} on a call connection.";
        }
    }

    private string? Begin(ulong id, in ReadOnlySequence<byte> body)
    {
        if (
            !CallCodec.TryReadRequest(
                body,
                out ushort method,
                out Consensus.GroupId group,
                out byte hops,
                out TimeSpan remaining
            )
        )
        {
            return "It sent a request that can't be read.";
        }

        int size = (int)body.Length;
        if (!TryEnter(size))
        {
            return Reject(id, "Too many requests are in work; one more was turned away.");
        }

        Block block = _endpoint.CallPool.Open(size);
        body.CopyTo(block.Memory.Span);
        var request = new CallRequest(_outbox, id, _hello, _connection.PeerNames)
        {
            Method = method,
            Group = group,
            Hops = hops,
            Remaining = remaining,
            Body = block.Memory[CallCodec.RequestHeadBytes..],
        };
        var call = new ServedCall(id, _deadlines.After(remaining));
        bool isNew;
        lock (_gate)
        {
            isNew = _calls.TryAdd(id, call);
            _deadlines.Set(call.Deadline);
        }

        if (!isNew)
        {
            call.Cancellation.Dispose();
            block.Release();
            Leave(size);
            return $"It sent a second request {id} while the first is in work.";
        }

        call.Task = ServeAsync(call, request, block);
        return null;
    }

    private async Task ServeAsync(ServedCall call, CallRequest request, Block block)
    {
        CallReply reply;
        try
        {
            reply = await _endpoint.Host.ServeAsync(request, call.Cancellation.Token);
            if (reply.Body.Length > WireLimits.CallBodyBytesMax)
            {
                throw new InvalidOperationException(
                    $"An answer of {reply.Body.Length} bytes is longer than {WireLimits.CallBodyBytesMax}."
                );
            }
        }
        catch (OperationCanceledException) when (call.Cancellation.IsCancellationRequested)
        {
            reply = new CallReply(CallStatus.DeadlineExceeded, default);
        }
        // A handler's exception affects only its request. It is reported to the caller and the operator.
#pragma warning disable CA1031
        catch (Exception exception)
#pragma warning restore CA1031
        {
            reply = new CallReply(CallStatus.Failed, default);
            _endpoint.Host.Happened(
                new NetworkEvent(
                    NetworkEventKind.CallFailed,
                    _connection.RemoteName,
                    _hello.Node,
                    $"Method {request.Method}: {exception.GetType().Name}: {exception.Message}"
                )
            );
        }

        bool isWanted;
        lock (_gate)
        {
            _calls.Remove(call.Id);
            isWanted = !call.IsUnwanted && !_isEnded;
        }

        call.Cancellation.Dispose();
        int held = block.Length;
        block.Release();
        if (!isWanted || TryRespond(call.Id, reply, held))
        {
            Leave(held);
        }
    }

    private string? Reject(ulong id, string why)
    {
        ReportOverload(why);
        lock (_gate)
        {
            if (!TrySend(id, Overloaded))
            {
                // Rejections are queued outside the in-flight budgets. They are only a few bytes each, and a caller
                // that accumulates this many is not reading.
                if (_responses.Count >= _options.CallsMax)
                {
                    return "It asks and doesn't read the answers.";
                }

                _responses.Enqueue((id, Overloaded, Nothing));
            }
        }

        return null;
    }

    // Returns whether the request's budget can be released, which is when the response was sent, was discarded, or
    // holds its own reservation.
    private bool TryRespond(ulong id, CallReply reply, int held)
    {
        lock (_gate)
        {
            if (_isEnded || (_responses.Count == 0 && TrySend(id, reply)))
            {
                return true;
            }

            // A caller that is merely on a slow link must get its response, so queue it. The idle timeout disconnects a
            // caller that does not read at all. Until then, its queued responses count against the same budgets as its
            // requests.
            if (!reply.Body.IsEmpty && CanEverBeSent(reply) && TryEnter(reply.Body.Length))
            {
                _responses.Enqueue((id, reply, reply.Body.Length));
                return true;
            }

            // The replacement may fit right away, and there may be no write in progress whose completion would trigger
            // sending it.
            _responses.Enqueue((id, reply.Body.IsEmpty ? reply : InPlaceOf(reply), held));
            SendWaiting();
        }

        if (!reply.Body.IsEmpty)
        {
            ReportOverload(
                $"There was no room for an answer of {reply.Body.Length} bytes, and the caller was told so."
            );
        }

        return false;
    }

    // Overloaded promises that the request had no effect, which would be false for a write. The writer gets Failed and
    // can query the outcome.
    private CallReply InPlaceOf(CallReply reply) =>
        reply.ChangedNothing && CanEverBeSent(reply) ? Overloaded : new CallReply(CallStatus.Failed, default);

    // A response larger than the whole outbox would block the queue forever.
    private bool CanEverBeSent(CallReply reply) =>
        FrameHeader.Size + CallCodec.ResponseHeadBytes + reply.Body.Length <= _options.QueuedBytesMax;

    private void SendWaiting()
    {
        lock (_gate)
        {
            while (
                _responses.TryPeek(out (ulong Id, CallReply Reply, int Held) answer) && TrySend(answer.Id, answer.Reply)
            )
            {
                _responses.Dequeue();
                Leave(answer.Held);
            }
        }
    }

    private bool TrySend(ulong id, CallReply reply)
    {
        Span<byte> head = stackalloc byte[CallCodec.ResponseHeadBytes];
        CallCodec.WriteResponse(head, reply.Status, reply.RetryAfter);
        return _outbox.TryAdd(FrameType.Response, id, head, reply.Body.Span, out _);
    }

    private void ReportOverload(string why) =>
        _endpoint.Host.Happened(
            new NetworkEvent(NetworkEventKind.CallOverloaded, _connection.RemoteName, _hello.Node, why)
        );

    private void Cancel(ulong id)
    {
        ServedCall? call;
        lock (_gate)
        {
            if (_calls.TryGetValue(id, out call))
            {
                call.IsUnwanted = true;
            }
        }

        // Callbacks on the token may run application code.
        InlineWork.End();
        CancelQuietly(call);
    }

    private async Task EndCallsAsync()
    {
        ServedCall[] calls;
        lock (_gate)
        {
            _isEnded = true;
            calls = [.. _calls.Values.OrderBy(static call => call.Id)];
            foreach ((ulong _, CallReply _, int held) in _responses)
            {
                Leave(held);
            }

            _responses.Clear();
        }

        foreach (ServedCall call in calls)
        {
            CancelQuietly(call);
        }

        foreach (ServedCall call in calls)
        {
            await call.Task;
        }
    }

    private void ExpireCalls(long now)
    {
        List<ServedCall> late;
        lock (_gate)
        {
            late = _deadlines.FindExpired(_calls.Values, static call => call.Deadline, now);
        }

        late.ForEach(CancelQuietly);
    }

    // A call that is completing concurrently may already have disposed its token source.
    private static void CancelQuietly(ServedCall? call)
    {
        try
        {
            call?.Cancellation.Cancel();
        }
        catch (ObjectDisposedException) { }
    }

    private bool TryEnter(int bytes)
    {
        if (!_budget.TryEnter(bytes))
        {
            return false;
        }

        if (_own?.TryEnter(bytes) != false)
        {
            if (_shared.TryEnter(bytes))
            {
                return true;
            }

            _own?.Leave(bytes);
        }

        _budget.Leave(bytes);
        return false;
    }

    private void Leave(int bytes)
    {
        if (bytes != Nothing)
        {
            _budget.Leave(bytes);
            _own?.Leave(bytes);
            _shared.Leave(bytes);
        }
    }
}
