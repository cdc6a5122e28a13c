using System.Buffers;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// The server side of an RPC connection. Runs requests concurrently and sends each response as soon as it is ready.
/// </summary>
#pragma warning disable CA1001 // RunAsync disposes the timer, and _disconnected needs no disposal.
internal sealed class CallServer
#pragma warning restore CA1001
{
    // The reservation size of a queued rejection, whose request was never admitted to the budgets. A real request never
    // has size zero, because the request header counts.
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

    // A node forwards the calls of all databases over one connection, so its limits apply to each named group.
    private readonly GroupBudgets? _named;
    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, ServedCall> _calls = [];
    private readonly Queue<(ulong Id, CallReply Reply, GroupId Group, int Held)> _responses = [];
    private readonly DeadlineTimer _deadlines;
    private readonly CancellationTokenSource _disconnected = new();
    private bool _isEnded;

    internal CallServer(Endpoint endpoint, IConnection connection, Hello hello)
    {
        (_endpoint, _options, _connection, _hello) = (endpoint, endpoint.Options, connection, hello);
        _outbox = new Outbox(_options.QueuedBytesMax, endpoint.Time) { OnSpaceFreed = SendWaiting };
        _budget = new ByteBudget(_options.CallsPerConnectionMax, _options.CallBytesPerConnectionMax);
        _shared = hello.Node is null ? endpoint.Calls : endpoint.NodeCalls;
        _owner = SharedCallLimits.OwnerOf(hello);
        _own = hello.Node is null ? endpoint.Shares.Enter(_owner) : null;
        _named = hello.Node is null
            ? null
            : new(_options.CallsPerConnectionMax, _options.CallBytesPerConnectionMax, endpoint.Shares.NamedGroups);
        _deadlines = new DeadlineTimer(endpoint.Time, ExpireCalls);
    }

    private CallReply Overloaded => new(CallStatus.Overloaded, default, _options.OverloadedRetryAfter);

    /// <returns>The error that closed the connection, or null if the caller disconnected normally.</returns>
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
                InlineWork.MarkOwnEvent();
                using (InlineWork.GatherInEvent())
                {
                    error = HandleFrame(reader);
                }
            }

            isSilent = watch.HasExpired;
        }

        // Stop gathering inline work, because callbacks on the calls' cancellation tokens may run application code.
        InlineWork.End();
        _outbox.Close();
        _connection.Abort();
        ReportDisconnect();
        await EndCallsAsync();
        if (_own is not null)
        {
            _endpoint.Shares.Leave(_owner);
        }

        await writing;
        await _deadlines.DisposeAsync();

        // A caller disconnects after receiving the last response, and the OS may report that as a reset, so a lost
        // connection is not an error.
        return isSilent
            ? "The connection timed out: the caller sent no data, or read no data, for "
                + $"{_options.SilenceMax.TotalSeconds:0.###} s."
            : error ?? (reader.IsLost ? null : reader.Error);
    }

    // Cancels synchronously, so that the callbacks stay on a simulation's thread.
    private void ReportDisconnect() => _disconnected.Cancel();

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
                return Reject(id, "A request was rejected because too many large requests are being received at once.");
            case FrameType.Request:
                return Begin(id, reader.Body);
            case FrameType.Cancel:
                Cancel(id);
                return null;
            default:
                return $"The caller sent an unexpected frame of type {reader.Header.Type} on a call connection.";
        }
    }

    private string? Begin(ulong id, in ReadOnlySequence<byte> body)
    {
        if (
            !CallCodec.TryReadRequest(body, out ushort method, out GroupId group, out byte hops, out TimeSpan remaining)
        )
        {
            return "The caller sent a malformed request.";
        }

        int size = (int)body.Length;
        if (!TryEnter(group, size))
        {
            return Reject(id, "A request was rejected because too many requests are in flight.");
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
            Disconnected = _disconnected.Token,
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
            Leave(group, size);
            return $"The caller reused request ID {id} while the first request with that ID was still in flight.";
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
            if (reply.CancelsWork)
            {
                // Stop gathering inline work, because callbacks on the token may run application code.
                InlineWork.End();
                CancelQuietly(call);
            }

            if (reply.Body.Length > WireLimits.CallBodyBytesMax)
            {
                throw new InvalidOperationException(
                    $"The response is {reply.Body.Length} bytes long, which exceeds the limit of "
                        + $"{WireLimits.CallBodyBytesMax} bytes."
                );
            }
        }
        catch (OperationCanceledException) when (call.Cancellation.IsCancellationRequested)
        {
            reply = new CallReply(CallStatus.DeadlineExceeded, default);
        }
        // An exception from a handler fails only that request. The failure is reported to the caller and logged.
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
            isWanted = !call.IsCanceledByCaller && !_isEnded;
        }

        call.Cancellation.Dispose();
        int held = block.Length;
        block.Release();
        using InlineWork.Gathering sending = reply.SendsAtOnce ? InlineWork.Gather() : default;
        if (!isWanted || TryRespond(call.Id, reply, request.Group, held))
        {
            Leave(request.Group, held);
        }
    }

    private string? Reject(ulong id, string reason)
    {
        ReportOverload(reason);
        lock (_gate)
        {
            if (!TrySend(id, Overloaded))
            {
                // Rejections are queued outside the in-flight budgets. They are only a few bytes each, and a caller
                // that accumulates this many is not reading.
                if (_responses.Count >= _options.CallsMax)
                {
                    return "The caller keeps sending requests without reading the responses.";
                }

                _responses.Enqueue((id, Overloaded, default, Nothing));
            }
        }

        return null;
    }

    // Returns whether the request's reservation can be released now. That is the case if the response was sent, was
    // discarded, or was queued under a separate reservation.
    private bool TryRespond(ulong id, CallReply reply, GroupId group, int held)
    {
        lock (_gate)
        {
            if (_isEnded || (_responses.Count == 0 && TrySend(id, reply)))
            {
                return true;
            }

            // Queue the response, because the caller may merely be on a slow link. The idle timeout disconnects a
            // caller that does not read at all. Until then, queued responses count against the same budgets as
            // requests.
            if (!reply.Body.IsEmpty && CanEverBeSent(reply) && TryEnter(group, reply.Body.Length))
            {
                _responses.Enqueue((id, reply, group, reply.Body.Length));
                return true;
            }

            // The response can't be queued, so send a reply without a body instead. Try to send right away: that small
            // reply may fit now, and there may be no write in progress whose completion would send it later.
            _responses.Enqueue((id, reply.Body.IsEmpty ? reply : ErrorReplyFor(reply), group, held));
            SendWaiting();
        }

        if (!reply.Body.IsEmpty)
        {
            ReportOverload(
                $"A response of {reply.Body.Length} bytes could not be queued for sending, so the caller received "
                    + "an error instead."
            );
        }

        return false;
    }

    // Returns the error that replaces a response that can't be queued. Overloaded promises that the request had no
    // effect, which would be false for a write. A write therefore gets Failed, and the caller can query the outcome.
    private CallReply ErrorReplyFor(CallReply reply) =>
        reply.ChangedNothing && CanEverBeSent(reply) ? Overloaded : new CallReply(CallStatus.Failed, default);

    // A response larger than the whole outbox would block the queue forever.
    private bool CanEverBeSent(CallReply reply) =>
        FrameHeader.Size + CallCodec.ResponseHeadBytes + reply.Body.Length <= _options.QueuedBytesMax;

    private void SendWaiting()
    {
        lock (_gate)
        {
            while (
                _responses.TryPeek(out (ulong Id, CallReply Reply, GroupId Group, int Held) response)
                && TrySend(response.Id, response.Reply)
            )
            {
                _responses.Dequeue();
                Leave(response.Group, response.Held);
            }
        }
    }

    private bool TrySend(ulong id, CallReply reply)
    {
        Span<byte> head = stackalloc byte[CallCodec.ResponseHeadBytes];
        CallCodec.WriteResponse(head, reply.Status, reply.RetryAfter);
        return _outbox.TryAdd(FrameType.Response, id, head, reply.Body.Span, out _);
    }

    private void ReportOverload(string reason) =>
        _endpoint.Host.Happened(
            new NetworkEvent(NetworkEventKind.CallOverloaded, _connection.RemoteName, _hello.Node, reason)
        );

    private void Cancel(ulong id)
    {
        ServedCall? call;
        lock (_gate)
        {
            if (_calls.TryGetValue(id, out call))
            {
                call.IsCanceledByCaller = true;
            }
        }

        // Stop gathering inline work, because callbacks on the token may run application code.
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
            foreach ((ulong _, CallReply _, GroupId group, int held) in _responses)
            {
                Leave(group, held);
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
        List<ServedCall> expired;
        lock (_gate)
        {
            expired = _deadlines.FindExpired(_calls.Values, static call => call.Deadline, now);
        }

        expired.ForEach(CancelQuietly);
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

    private bool TryEnter(GroupId group, int bytes)
    {
        if (!(FindBudgets(group)?.TryEnter(group, bytes) ?? _budget.TryEnter(bytes)))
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

        LeaveConnection(group, bytes);
        return false;
    }

    private void Leave(GroupId group, int bytes)
    {
        if (bytes != Nothing)
        {
            LeaveConnection(group, bytes);
            _own?.Leave(bytes);
            _shared.Leave(bytes);
        }
    }

    private void LeaveConnection(GroupId group, int bytes)
    {
        if (FindBudgets(group) is { } named)
        {
            named.Leave(group, bytes);
        }
        else
        {
            _budget.Leave(bytes);
        }
    }

    private GroupBudgets? FindBudgets(GroupId group) => GroupNames.IsAssigned(group) ? _named : null;
}
