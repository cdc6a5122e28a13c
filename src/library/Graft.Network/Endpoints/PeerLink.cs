using Graft.Consensus;

namespace Graft.Network;

/// <summary>The outbound link to one peer. Keeps a connection open until the link is closed.</summary>
/// <remarks>
/// <para>
/// Messages sent while the link is neither connected nor connecting are dropped and counted, as are messages that were
/// still queued when a connection attempt failed. Messages that are still queued when a connection is lost are dropped
/// too. The Raft core retransmits dropped messages.
/// </para>
/// <para>This connection receives only pongs. The peer's messages arrive on the connection that the peer opens.</para>
/// </remarks>
#pragma warning disable CA1001 // The token source has no timer or wait handle, and Close may run after the loop exits.
internal sealed class PeerLink
#pragma warning restore CA1001
{
    private readonly Endpoint _endpoint;
    private readonly EndpointOptions _options;
    private readonly TimeProvider _time;
    private readonly SeededRandom _random;
    private readonly AsyncSignal _signal = new();
    private readonly CancellationTokenSource _closing = new();
    private readonly Lock _gate = new();
    private readonly ITimer _timer;
    private readonly PingTimes _pings;

    private PeerSender? _sender;
    private IConnection? _connection;
    private NodeAddress? _address;
    private NodeAddress? _dialed;
    private DateTimeOffset _since;
    private string _lastError = "";
    private NodeInstance _instance;
    private long? _routineSince;
    private long _drops;
    private long _unsent;
    private bool _isConnected;
    private bool _isSilent;
    private bool _isPauseOver;
    private volatile bool _isPeerTooOld;

    internal PeerLink(Endpoint endpoint, NodeId node, SeededRandom random)
    {
        (_endpoint, Node, _random) = (endpoint, node, random);
        (_options, _time) = (endpoint.Options, endpoint.Time);
        _since = _time.GetUtcNow();
        _pings = new PingTimes(_time, _options.PingInterval);
        _timer = NodeTimer.Create(_time, static link => ((PeerLink)link!).OnTimer(), this);
        Loop = Task.CompletedTask;
    }

    /// <summary>Gets the peer's node id.</summary>
    public NodeId Node { get; }

    /// <summary>Gets the current status. Thread-safe.</summary>
    public LinkStatus Status
    {
        get
        {
            lock (_gate)
            {
                return new LinkStatus(
                    _isConnected,
                    _since,
                    _address,
                    _instance.Incarnation,
                    _lastError,
                    _sender?.QueuedBytes ?? 0,
                    _pings.RoundTrip,
                    Interlocked.Read(ref _drops),
                    _pings.ClockOffset
                );
            }
        }
    }

    /// <inheritdoc cref="PingTimes.AnsweredFrom"/>
    internal long? AnsweredFrom
    {
        get
        {
            lock (_gate)
            {
                return _pings.AnsweredFrom;
            }
        }
    }

    internal Task Loop { get; private set; }

    /// <summary>
    /// Whether the peer has been rejecting this link as it starts or stops, for less than
    /// <see cref="NetworkEvent.StartupGrace"/>. Thread-safe.
    /// </summary>
    internal bool IsPeerRestarting => _routineSince.HasValue;

    /// <summary>Whether the last attempt found a release before <see cref="OldestRelease"/>. Thread-safe.</summary>
    internal bool IsPeerTooOld => _isPeerTooOld;

    internal NodeAddress? Address
    {
        get
        {
            lock (_gate)
            {
                return _address;
            }
        }
    }

    /// <summary>The address for the next connection, if the link is connected to a different one.</summary>
    internal NodeAddress? UntriedAddress
    {
        get
        {
            lock (_gate)
            {
                return _isConnected && _address != _dialed ? _address : null;
            }
        }
    }

    /// <summary>
    /// Encodes a message into the send queue. Payloads are copied, so the caller may reuse them immediately. Never
    /// blocks. Thread-safe.
    /// </summary>
    /// <param name="group">The group that the message belongs to.</param>
    /// <param name="message">The message. Must be from this node to the link's peer.</param>
    /// <param name="entries">
    /// The <see cref="Message.EntryCount"/> entries of an append. Empty for other messages.
    /// </param>
    /// <returns>
    /// False if the message was dropped and counted: the peer is unreachable, the queue is full, or the message exceeds
    /// <see cref="WireLimits.BatchBytesMax"/> or <see cref="WireLimits.EntriesMax"/>.
    /// </returns>
    /// <exception cref="InvariantViolationException">
    /// The message is not for this link, or <see cref="Message.EntryCount"/> does not match the number of entries.
    /// </exception>
    public bool Send(GroupId group, in Message message, ReadOnlySpan<WireEntry> entries)
    {
        Invariant.Check(message.To == Node, message.To, Node);
        Invariant.Check(message.From == _options.Node, message.From, _options.Node);
        Invariant.Check(message.Kind is > MessageKind.None and <= MessageKind.ReadIndexReply);
        ulong count = message.Kind == MessageKind.AppendEntries ? message.EntryCount : 0;
        Invariant.Check(count == (ulong)entries.Length, count, entries.Length);

        bool isQueued;
        lock (_gate)
        {
            // A message queued before the connection is established may still be lost; see EndAttempt.
            isQueued = _sender is not null && _sender.TrySend(group, message, entries);
            _unsent += isQueued && !_isConnected ? 1 : 0;
        }

        if (!isQueued)
        {
            Interlocked.Increment(ref _drops);
        }

        return isQueued;
    }

    /// <summary>Returns whether appends of a group had to wait for bandwidth, and haven't all arrived yet.</summary>
    internal bool IsSending(GroupId group)
    {
        lock (_gate)
        {
            return _sender?.IsSending(group) == true;
        }
    }

    /// <summary>Returns the peer's process if a ping that was sent after a timestamp has been acknowledged.</summary>
    internal NodeInstance? FindResponderAfter(long timestamp)
    {
        lock (_gate)
        {
            return _pings.AnsweredFrom > timestamp ? _instance : null;
        }
    }

    internal void Start() => Loop = RunAsync();

    /// <summary>
    /// Sets the peer's address. The latest address is used from the next connection attempt on, and any backoff delay
    /// is cut short. Thread-safe.
    /// </summary>
    public void SetAddress(NodeAddress address)
    {
        lock (_gate)
        {
            if (_address == address)
            {
                return;
            }

            _address = address;
        }

        TryAtOnce();
    }

    /// <summary>Sets the address for the next attempt without shortening the backoff delay.</summary>
    internal void SetNextAddress(NodeAddress address)
    {
        lock (_gate)
        {
            _address = address;
        }
    }

    /// <summary>
    /// Cuts the backoff delay short. Use this when the next attempt is likely to succeed or is urgent. Thread-safe.
    /// </summary>
    public void TryAtOnce()
    {
        lock (_gate)
        {
            _isPauseOver = true;
        }

        _signal.Set();
    }

    /// <summary>Aborts the current connection, if any, so that the link reconnects.</summary>
    internal void Redial()
    {
        lock (_gate)
        {
            _connection?.Abort();
        }
    }

    /// <summary>Closes the link. <see cref="Loop"/> completes shortly afterwards.</summary>
    internal void Close()
    {
        _closing.Cancel();
        lock (_gate)
        {
            _sender?.Outbox.Close();
            _connection?.Abort();
        }

        _signal.Set();
    }

    private async Task RunAsync()
    {
        CallerContext.Leave();
        try
        {
            var pause = new BackOff(_options.BackOffMin, _options.BackOffMax, _random);
            while (!_closing.IsCancellationRequested)
            {
                if (BeginAttempt() is not { } address)
                {
                    await _signal.WaitAsync();
                    continue;
                }

                if (await AttemptAsync(address))
                {
                    pause.Reset();
                }

                // A restarted server connects to us before it accepts connections, and gives no signal once it does.
                TimeSpan delay = pause.Next();
                await PauseAsync(IsPeerRestarting && delay > _options.PingInterval ? _options.PingInterval : delay);
            }
        }
        catch (Exception exception) when (_endpoint.Report(exception))
        {
            // Unreachable: Report notifies the host and returns false, so the exception terminates the loop.
            throw;
        }
        finally
        {
            await _timer.DisposeAsync();
        }
    }

    private NodeAddress? BeginAttempt()
    {
        lock (_gate)
        {
            (_isPauseOver, _dialed) = (false, _address);
            if (_address is not null)
            {
                var ends = new MessageEnds(_endpoint.Host.Cluster, _options.Node, Node, _options.Incarnation);
                _sender = new PeerSender(_options, ends, _time, () => _endpoint.PeerCount);
                _unsent = 0;
            }

            return _address;
        }
    }

    // Returns whether a connection was established.
    private async Task<bool> AttemptAsync(NodeAddress address)
    {
        Outbox outbox = _sender!.Outbox;
        Dialed dialed;
        try
        {
            var hello = new Hello
            {
                Kind = ConnectionKind.Peer,
                Cluster = _sender.Ends.Cluster,
                Node = _options.Node,
                Incarnation = _options.Incarnation,
                Expected = Node,
                Advertised = _endpoint.Advertised,
                Epoch = _endpoint.Host.Epoch,
                Features = WireFeatures.All | (_endpoint.IsProvisional() ? WireFeatures.Provisional : 0),
                Log = _endpoint.Host.Log,
            };
            dialed = await Dialer.DialAsync(
                _endpoint.Network,
                address,
                hello,
                _endpoint.Host.Credential,
                _options.ConnectTimeout,
                _options.HelloTimeout,
                _time,
                _closing.Token
            );
        }
        catch (Exception exception) when (ConnectionFaults.Is(exception))
        {
            _isPeerTooOld = exception is HelloRefusedException { Refusal.Code: HelloRefusal.OlderRelease };
            if (exception is HelloRefusedException rejection)
            {
                _endpoint.Host.PeerRefused(Node, rejection.Refusal);
            }

            bool isNewError = _lastError != exception.Message;
            EndAttempt(outbox, exception.Message);

            // A peer that is starting or stopping is reported again, as a problem, if it stays in that state.
            bool isRoutine = isNewError && exception is HelloRefusedException { Refusal.IsRoutine: true };
            bool isOverdue = _routineSince is { } since && _time.GetElapsedTime(since) >= NetworkEvent.StartupGrace;
            if ((isNewError || isOverdue) && !_closing.IsCancellationRequested)
            {
                _routineSince = isRoutine ? _time.GetTimestamp() : null;
                _endpoint.Host.Happened(
                    new NetworkEvent(NetworkEventKind.LinkFailed, address.ToString(), Node, exception.Message)
                    {
                        IsRoutine = isRoutine,
                        Refusal = (exception as HelloRefusedException)?.Refusal.Code,
                    }
                );
            }

            return false;
        }

        _isPeerTooOld = false;
        string reason = await RunConnectionAsync(dialed, outbox);
        EndAttempt(outbox, reason);
        _endpoint.Host.PeerLost(Node, reason);
        return true;
    }

    private async Task<string> RunConnectionAsync(Dialed dialed, Outbox outbox)
    {
        OnConnected(dialed);
        outbox.Durable = () => _endpoint.IsProvisional() ? 0 : _endpoint.Host.Log.Durable;
        try
        {
            _endpoint.Host.PeerConnected(Node, dialed.Welcome);
            _timer.Change(_options.PingInterval, _options.PingInterval);
            Ping();
            Task<string?> reading = ReadPongsAsync(dialed.Reader, outbox);
            string? writeError = await outbox.RunAsync(dialed.Connection.Output);
            dialed.Connection.Abort();
            string? readError = await reading;
            return _closing.IsCancellationRequested ? "The link was closed."
                : _isSilent
                    ? "The connection timed out: the peer did not respond for "
                        + $"{_options.SilenceMax.TotalSeconds:0.###} s."
                : writeError ?? readError ?? "The remote side closed the connection.";
        }
        finally
        {
            _timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            dialed.Connection.Abort();
            await dialed.Connection.DisposeAsync();
        }
    }

    private void OnConnected(Dialed dialed)
    {
        lock (_gate)
        {
            (_isConnected, _isSilent, _routineSince) = (true, false, null);
            (_connection, _instance, _since) = (dialed.Connection, NodeInstance.Of(dialed.Welcome), _time.GetUtcNow());
            _pings.Begin();
            _sender!.OnConnected();
            if (_closing.IsCancellationRequested)
            {
                dialed.Connection.Abort();
            }
        }
    }

    private void EndAttempt(Outbox outbox, string reason)
    {
        lock (_gate)
        {
            if (_isConnected)
            {
                _since = _time.GetUtcNow();
            }
            else
            {
                Interlocked.Add(ref _drops, _unsent);
            }

            (_isConnected, _connection, _sender, _lastError) = (false, null, null, reason);
            _pings.End();
        }

        outbox.Close();
    }

    private async Task<string?> ReadPongsAsync(FrameReader reader, Outbox outbox)
    {
        string? error = null;
        while (error is null && await reader.MoveNextAsync())
        {
            error =
                reader.Header.Type == FrameType.Pong
                    ? null
                    : $"The peer sent an unexpected frame of type {reader.Header.Type} on an outbound peer connection.";
            OnPong(reader.Header.Id, PongBody.TryRead(reader.Body));
        }

        outbox.Close();
        return error ?? reader.Error;
    }

    private void OnPong(ulong ping, DateTimeOffset? wall)
    {
        lock (_gate)
        {
            _pings.OnPong(ping, wall);
            _sender!.OnPong();
        }
    }

    private void Ping()
    {
        lock (_gate)
        {
            if (_isConnected)
            {
                _sender!.Ping(_pings.Next());
            }
        }
    }

    private void OnTimer()
    {
        Outbox? outbox;
        lock (_gate)
        {
            outbox = _isConnected ? _sender!.Outbox : null;
            if (outbox is not null && IsSilent_NeedsLock(outbox))
            {
                _isSilent = true;
                _connection?.Abort();
                return;
            }

            _isPauseOver |= outbox is null;
        }

        if (outbox is null)
        {
            _signal.Set();
        }
        else
        {
            Ping();
        }
    }

    private bool IsSilent_NeedsLock(Outbox outbox) =>
        _pings.Silence >= _options.SilenceMax && !outbox.IsWritingLong(_options.SilenceMax);

    private async Task PauseAsync(TimeSpan pause)
    {
        _timer.Change(pause, Timeout.InfiniteTimeSpan);
        while (!IsPauseOver() && !_closing.IsCancellationRequested)
        {
            await _signal.WaitAsync();
        }

        _timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    private bool IsPauseOver()
    {
        lock (_gate)
        {
            return _isPauseOver;
        }
    }
}
