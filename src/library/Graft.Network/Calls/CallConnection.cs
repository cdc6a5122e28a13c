using System.Buffers;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// A multiplexed RPC connection to one address. Does not reconnect: after the connection is lost, open a new one.
/// </summary>
/// <remarks>
/// Responses are matched to requests by ID, never by order (bug L04 in docs/internals/museum.md), so an unsent request
/// cannot shift later responses. A response to an abandoned call is dropped. Thread-safe.
/// </remarks>
internal sealed class CallConnection : IAsyncDisposable
{
    private static readonly TimeSpan TimeoutMax = TimeSpan.FromMilliseconds(uint.MaxValue - 1);

    private readonly CallConnectionOptions _options;
    private readonly TimeProvider _time;
    private readonly NodeAddress _address;
    private readonly Dialed _dialed;
    private readonly Outbox _outbox;
    private readonly ResponseBatcher _batcher;
    private readonly ITimer _timer;
    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, PendingCall> _pending = [];
    private readonly DeadlineTimer _deadlines;
    private readonly Action<object?, CancellationToken> _abandon;
    private readonly Task _loop;
    private readonly bool _isBlocking = BlockingContext.IsCurrent;
    private ulong _lastAnsweredPosition;
    private ulong _lastId;
    private ulong _lastPing;
    private long _lastReceivedAt;
    private bool _isSilent;
    private volatile string? _closeReason;

    private CallConnection(CallConnectionOptions options, NodeAddress address, Dialed dialed, TimeProvider time)
    {
        (_options, _address, _dialed, _time) = (options, address, dialed, time);
        _outbox = new Outbox(options.QueuedBytesMax, time);
        _batcher = new ResponseBatcher(_outbox, time);
        _lastReceivedAt = time.GetTimestamp();
        _timer = time.CreateTimer(
            static connection => ((CallConnection)connection!).OnTimer(),
            this,
            options.PingInterval,
            options.PingInterval
        );
        _deadlines = new DeadlineTimer(time, ExpireCalls);
        _abandon = (call, token) => Abandon(((PendingCall)call!).Id, new OperationCanceledException(token));
        _loop = RunAsync();
    }

    /// <summary>Gets the server's handshake response, which identifies the server.</summary>
    public Welcome Server => _dialed.Welcome;

    /// <summary>Gets the address that was dialed.</summary>
    public NodeAddress Address => _address;

    /// <summary>
    /// Gets the reason that the connection closed, as a sentence, or null while the connection is open.
    /// </summary>
    public string? WhyClosed => _closeReason;

    /// <summary>Connects and performs the handshake.</summary>
    /// <exception cref="HelloRefusedException">
    /// The server rejected the handshake or is not the expected one.
    /// </exception>
    /// <exception cref="IOException">The server is unreachable or did not respond in time.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled. Nothing is left open.</exception>
    public static async ValueTask<CallConnection> OpenAsync(
        CallConnectionOptions options,
        INetwork network,
        NodeAddress address,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(time);
        if (options.GroupName is { } name && !GroupNames.IsValid(name))
        {
            throw new ArgumentException($"'{name}' is not a valid name.", nameof(options));
        }

        var hello = new Hello
        {
            Kind = ConnectionKind.Call,
            Cluster = options.Cluster,
            Node = options.Node,
            Incarnation = options.Incarnation,
            Expected = options.Expected,
            Advertised = options.Advertised,
            Epoch = options.Epoch,
            Log = options.Log,
            GroupName = options.GroupName,
            Group = options.Group,
            Target = options is { BindsProofToAddress: true, Credential: not null } ? address : null,
        };
        Dialed dialed = await Dialer.DialAsync(
            network,
            address,
            hello,
            options.Credential,
            options.ConnectTimeout,
            options.HelloTimeout,
            time,
            cancellation
        );
        var connection = new CallConnection(options, address, dialed, time);
        if (options.GroupName is not null && connection.Server.Group is null)
        {
            // A node without named databases ignores the name, and would serve its default group.
            await connection.DisposeAsync();
            string text = $"Database '{options.GroupName}' was not found. Named databases require graft start.";
            throw new HelloRefusedException(address, new HelloRefusal(HelloRefusal.NoSuchGroup, 0, 0, text));
        }

        return connection;
    }

    /// <summary>Sends a request and waits for its response.</summary>
    /// <param name="method">The method number, as defined by the host.</param>
    /// <param name="group">The target group.</param>
    /// <param name="body">
    /// The request body, at most <see cref="WireLimits.CallBodyBytesMax"/> bytes. The caller may reuse the buffer as
    /// soon as this method returns, without awaiting the task.
    /// </param>
    /// <param name="timeout">
    /// The timeout for the whole call. Must be positive and at most 49 days. The remaining time is sent to the server.
    /// </param>
    /// <param name="cancellation">Cancels the wait and notifies the server. Does not undo the call's effects.</param>
    /// <exception cref="ArgumentException">
    /// The body is too long or the timeout is out of range. Nothing was sent.
    /// </exception>
    /// <exception cref="CallNotSentException">The request was never sent and had no effect.</exception>
    /// <exception cref="CallUnansweredException">
    /// The call timed out or the connection was lost. The outcome is unknown.
    /// </exception>
    /// <exception cref="OperationCanceledException">The call was canceled. The outcome is unknown.</exception>
    public ValueTask<CallReply> CallAsync(
        ushort method,
        GroupId group,
        ReadOnlyMemory<byte> body,
        TimeSpan timeout,
        CancellationToken cancellation
    ) => CallAsync(method, group, body, timeout, hops: 0, onItem: null, cancellation);

    /// <inheritdoc cref="CallAsync(ushort, GroupId, ReadOnlyMemory{byte}, TimeSpan, CancellationToken)"
    /// path="/*[not(self::param)]"/>
    /// <param name="method">The method number, as defined by the host.</param>
    /// <param name="group">The target group.</param>
    /// <param name="body">
    /// The request body, at most <see cref="WireLimits.CallBodyBytesMax"/> bytes. The caller may reuse the buffer as
    /// soon as this method returns, without awaiting the task.
    /// </param>
    /// <param name="timeout">The timeout for the whole call. The remaining time is sent to the server.</param>
    /// <param name="hops">The number of times the request has been forwarded, including this time.</param>
    /// <param name="onItem">
    /// Receives items that the server pushes before the response. The callback runs on the connection's read loop, and
    /// must be fast and not throw. The bytes are valid during the callback.
    /// </param>
    /// <param name="cancellation">Cancels the wait and notifies the server. Does not undo the call's effects.</param>
    public async ValueTask<CallReply> CallAsync(
        ushort method,
        GroupId group,
        ReadOnlyMemory<byte> body,
        TimeSpan timeout,
        byte hops,
        Action<ReadOnlyMemory<byte>>? onItem,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        return await CallWithExtensionAsync(method, group, body, timeout, TimeSpan.Zero, hops, onItem, cancellation);
    }

    /// <summary>
    /// Sends a request that keeps running for <paramref name="extension"/> after the call has timed out. The caller
    /// gets a late response from <see cref="CallUnansweredException.KeepWaiting"/>, and so needs no timer or
    /// cancellation source of its own for a call that completes in time. Throws synchronously if nothing is sent.
    /// </summary>
    internal ValueTask<CallReply> CallWithExtensionAsync(
        ushort method,
        GroupId group,
        ReadOnlyMemory<byte> body,
        TimeSpan timeout,
        TimeSpan extension,
        byte hops,
        Action<ReadOnlyMemory<byte>>? onItem,
        CancellationToken cancellation
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, TimeoutMax);
        if (body.Length > WireLimits.CallBodyBytesMax)
        {
            throw new ArgumentException(
                $"The request body must be at most {WireLimits.CallBodyBytesMax} bytes, but was {body.Length}.",
                nameof(body)
            );
        }

        cancellation.ThrowIfCancellationRequested();
        PendingCall call = Enqueue(method, group, body.Span, timeout, extension, hops, onItem);
        if (_isBlocking)
        {
            // The caller is about to wait, so waking the write loop would only delay the request.
            _ = _outbox.FlushHereAsync(_dialed.Connection.Output, Volatile.Read(ref _lastAnsweredPosition));
        }

        call.Cancellation = cancellation.UnsafeRegister(_abandon, call);
        return call.Task;
    }

    /// <summary>Closes the connection. Pending calls fail as if the connection had been lost.</summary>
    public async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        _outbox.Close();
        _dialed.Connection.Abort();
        await _loop;
        await _timer.DisposeAsync();
        await _deadlines.DisposeAsync();
    }

    private PendingCall Enqueue(
        ushort method,
        GroupId group,
        ReadOnlySpan<byte> body,
        TimeSpan timeout,
        TimeSpan extension,
        byte hops,
        Action<ReadOnlyMemory<byte>>? onItem
    )
    {
        Span<byte> head = stackalloc byte[CallCodec.RequestHeadBytes];
        CallCodec.WriteRequest(head, method, group, hops, timeout + extension);

        // If no other request is likely to share the write, this thread sends the request instead of waking another.
        // The count is only a hint, and so needs no lock.
        bool isAlone = _pending.Count == 0 || ResponseBatcher.IsResumedAlone;
        using InlineWork.Gathering sending =
            isAlone && body.Length <= ResponseBatcher.DeferredBytesMax ? InlineWork.Gather() : default;
        lock (_gate)
        {
            if (_closeReason is not null)
            {
                throw new CallNotSentException($"The connection to {_address} is closed. {_closeReason}");
            }

            ulong id = ++_lastId;
            bool isQueued = _isBlocking
                ? _outbox.TryAdd(FrameType.Request, id, head, body, out ulong position, isDeferred: true)
                : _batcher.TryAddRequest(id, head, body, out position);
            if (!isQueued)
            {
                throw new CallNotSentException(
                    $"Cannot send the request to {_address}: the send queue is full, or the connection is closing."
                );
            }

            // Register under the same lock as the send, because the response may arrive before the next line runs.
            var call = new PendingCall(id, position, timeout, _deadlines.After(timeout), onItem)
            {
                Extension = extension,
            };
            _pending.Add(id, call);
            _deadlines.Set(call.Deadline);
            return call;
        }
    }

    private void ExpireCalls(long now)
    {
        List<KeyValuePair<ulong, PendingCall>> late;
        lock (_gate)
        {
            late = _deadlines.FindExpired(_pending, static pending => pending.Value.Deadline, now);
        }

        foreach ((ulong id, PendingCall call) in late)
        {
            string message = $"{_address} did not respond within {call.Timeout.TotalSeconds:0.###} s.";
            if (call.Extension > TimeSpan.Zero)
            {
                Extend(id, call, message);
                continue;
            }

            Abandon(
                id,
                Planted.TimeoutMeansNotSent ? new CallNotSentException("") : new CallUnansweredException(message)
            );
        }
    }

    private void Extend(ulong id, PendingCall call, string message)
    {
        long deadline = call.Deadline + (long)(call.Extension.TotalSeconds * _time.TimestampFrequency);
        var extended = new PendingCall(id, call.Position, call.Timeout + call.Extension, deadline, call.OnItem);
        lock (_gate)
        {
            if (_pending.GetValueOrDefault(id) != call)
            {
                return;
            }

            _pending[id] = extended;
            _deadlines.Set(deadline);
        }

        call.Fail(new CallUnansweredException(message) { KeepWaiting = WaitAsync });

        async Task<CallReply> WaitAsync(CancellationToken cancellation)
        {
            using CancellationTokenRegistration cancelled = cancellation.UnsafeRegister(_abandon, extended);
            return await extended.Task;
        }
    }

    private void Abandon(ulong id, Exception exception)
    {
        if (TryTake(id, out PendingCall? call))
        {
            // If the outbox has no space for the cancellation, the server finishes the call and we drop its response.
            _outbox.TryAdd(FrameType.Cancel, id);
            call.Fail(exception);
        }
    }

    private bool TryTake(ulong id, [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out PendingCall? call)
    {
        lock (_gate)
        {
            return _pending.Remove(id, out call);
        }
    }

    private async Task RunAsync()
    {
        Task<string?> reading = ReadAllAsync(_dialed.Reader);
        string? writeError = await _outbox.RunAsync(_dialed.Connection.Output);
        _dialed.Connection.Abort();
        string? readError = await reading;
        await _dialed.Connection.DisposeAsync();
        FailAll(
            _isSilent
                ? $"The connection timed out: the server sent no data for {_options.SilenceMax.TotalSeconds:0.###} s."
                : writeError ?? readError ?? "The connection was closed."
        );
    }

    private void FailAll(string reason)
    {
        PendingCall[] calls;
        ulong taken = _outbox.TakenPosition;
        lock (_gate)
        {
            _closeReason = reason;
            calls = [.. _pending.OrderBy(static pending => pending.Key).Select(static pending => pending.Value)];
            _pending.Clear();
        }

        foreach (PendingCall call in calls)
        {
            call.Fail(
                call.Position > taken || Planted.LostMeansNotSent
                    ? new CallNotSentException(
                        $"The connection to {_address} was lost before the request was sent. {reason}"
                    )
                    : new CallUnansweredException(
                        $"The connection to {_address} was lost before the response arrived. {reason}"
                    )
            );
        }
    }

    private async Task<string?> ReadAllAsync(FrameReader reader)
    {
        if (_isBlocking)
        {
            // The socket's reads block, so the loop needs a thread of its own.
            await Task.Yield();
        }

        string? error = null;
        reader.OnBytes = () => Volatile.Write(ref _lastReceivedAt, _time.GetTimestamp());
        while (error is null && await reader.MoveNextAsync())
        {
            using (InlineWork.GatherInEvent())
            {
                error = HandleFrame(reader);
            }
        }

        InlineWork.End();
        _outbox.Close();
        return error ?? reader.Error;
    }

    private string? HandleFrame(FrameReader reader)
    {
        ulong id = reader.Header.Id;
        switch (reader.Header.Type)
        {
            case FrameType.Pong:
                return null;
            case FrameType.Response:
                return HandleResponse(id, reader.Body);
            case FrameType.Item:
                PendingCall? call;
                lock (_gate)
                {
                    _pending.TryGetValue(id, out call);
                }

                call?.OnItem?.Invoke(reader.Body.ToArray());
                return null;
            default:
                return $"The server sent an unexpected frame of type {reader.Header.Type}.";
        }
    }

    private string? HandleResponse(ulong id, in ReadOnlySequence<byte> body)
    {
        if (!CallCodec.TryReadResponse(body, out ushort status, out TimeSpan retryAfter))
        {
            return "The server sent a malformed response.";
        }

        if (TryTake(Planted.AnswersShifted && _pending.Count > 0 ? _pending.Keys.Min() : id, out PendingCall? call))
        {
            Volatile.Write(ref _lastAnsweredPosition, Math.Max(_lastAnsweredPosition, call.Position));
            byte[] payload = body.Slice(CallCodec.ResponseHeadBytes).ToArray();
            _batcher.Complete(call, new CallReply(status, payload, retryAfter));
        }

        return null;
    }

    private void OnTimer()
    {
        if (WhyClosed is not null)
        {
            // A channel replaces a lost connection without disposing it.
            _timer.Dispose();
            _deadlines.Stop();
        }
        else if (
            _time.GetElapsedTime(Volatile.Read(ref _lastReceivedAt)) >= _options.SilenceMax
            && !_outbox.IsWritingLong(_options.SilenceMax)
        )
        {
            _isSilent = true;
            _dialed.Connection.Abort();
        }
        else
        {
            _outbox.TryAdd(FrameType.Ping, ++_lastPing);
        }
    }
}
