using System.Buffers;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// Accepts connections, performs the handshake, and starts the serving loop for the connection's kind: peer, call or
/// snapshot.
/// </summary>
internal sealed class Acceptor
{
    private static readonly TimeSpan AcceptPause = TimeSpan.FromSeconds(1);

    private readonly Endpoint _endpoint;
    private readonly EndpointOptions _options;
    private readonly AcceptedConnections _connections;
    private readonly CopyDetector _copies;
    private readonly ByteBudget _peerFrames;
    private readonly ByteBudget _callFrames;
    private IListener? _listener;
    private Task _accepting = Task.CompletedTask;
    private volatile bool _isDraining;

    internal Acceptor(Endpoint endpoint, AcceptedConnections connections)
    {
        (_endpoint, _options, _connections) = (endpoint, endpoint.Options, connections);
        _copies = new CopyDetector(endpoint, connections);
        _peerFrames = new ByteBudget(int.MaxValue, _options.UnfinishedBytesMax);
        _callFrames = new ByteBudget(int.MaxValue, _options.UnfinishedBytesMax);
    }

    /// <summary>The listen address with the actual port, or null if not listening.</summary>
    internal NodeAddress? Address => _listener?.Address;

    /// <summary>Starts rejecting new connections.</summary>
    internal void Drain() => _isDraining = true;

    /// <exception cref="IOException">Listening on the address failed.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    internal async ValueTask ListenAsync(NodeAddress address, CancellationToken cancellation)
    {
        _listener = await _endpoint.Network.ListenAsync(address, cancellation);
        _accepting = AcceptAllAsync(_listener);
    }

    /// <summary>Stops listening. Use <see cref="EndAsync"/> to wait for the accept loop.</summary>
    internal ValueTask StopListeningAsync() => _listener?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Waits for the accept loop to exit.</summary>
    internal Task EndAsync() => _accepting;

    /// <summary>Takes ownership of a connection and serves it until it closes.</summary>
    internal Task AcceptAsync(IConnection connection)
    {
        if (_connections.TryEnter(connection, out AcceptedConnection? displaced) is not { } served)
        {
            connection.Abort();
            return connection.DisposeAsync().AsTask();
        }

        if (displaced is not null)
        {
            _endpoint.Host.Happened(
                new NetworkEvent(
                    NetworkEventKind.TooManyConnections,
                    displaced.Connection.RemoteName,
                    null,
                    $"Reached the limit of {_options.UnheardConnectionsMax} connections with an incomplete "
                        + "handshake. Closed the oldest one from the address with the most, to accept a new connection."
                )
            );
            displaced.Connection.Abort();
        }

        return served.RunAsync(ServeAsync);
    }

    // Retries after errors, so that running out of file handles once does not permanently stop the node from accepting
    // connections.
    private async Task AcceptAllAsync(IListener listener)
    {
        CancellationToken stopping = _endpoint.Stopping;
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                while (await listener.AcceptAsync(stopping) is { } connection)
                {
                    // AcceptedConnections tracks the task, which the endpoint awaits on disposal.
                    _ = AcceptAsync(connection);
                }

                return;
            }
            catch (IOException exception)
            {
                _endpoint.Host.Happened(
                    new NetworkEvent(
                        NetworkEventKind.ListenerFailed,
                        listener.Address.ToString(),
                        null,
                        exception.Message
                    )
                );
            }
            catch (OperationCanceledException)
            {
                return;
            }

            await PauseAsync(stopping);
        }
    }

    private async Task PauseAsync(CancellationToken stopping)
    {
        try
        {
            await Task.Delay(AcceptPause, _endpoint.Time, stopping);
        }
        catch (OperationCanceledException)
        {
            // The endpoint is stopping. The accept loop checks the token.
        }
    }

    private async Task ServeAsync(AcceptedConnection served)
    {
        IConnection connection = served.Connection;
        FrameReader? begun = null;
        try
        {
            if (await HandshakeAsync(served) is var (hello, reader))
            {
                begun = reader;
                string? error = await ServeAsync(served, reader, hello);
                if (error is not null && !_endpoint.Stopping.IsCancellationRequested)
                {
                    _endpoint.Host.Happened(
                        new NetworkEvent(NetworkEventKind.ConnectionBroken, connection.RemoteName, hello.Node, error)
                    );
                }
            }
        }
        catch (Exception exception) when (_endpoint.Report(exception))
        {
            // Unreachable: the filter notifies the host and returns false. Disposing the endpoint rethrows the
            // exception.
            throw;
        }
        finally
        {
            begun?.ReleaseBudget();
            connection.Abort();
            await connection.DisposeAsync();
            _connections.Leave(served);
        }
    }

    private async Task<string?> ServeAsync(AcceptedConnection served, FrameReader reader, Hello hello)
    {
        switch (hello.Kind)
        {
            case ConnectionKind.Peer:
                reader.SetLimits(int.MaxValue, _peerFrames);
                return await ReceiveAsync(served, reader, hello);
            case ConnectionKind.Call:
                reader.SetLimits(int.MaxValue, hello.Node is null ? _callFrames : _peerFrames);
                return await new CallServer(_endpoint, served.Connection, hello).RunAsync(reader);
            default:
                reader.SetLimits(WireLimits.FetchBytesMax, budget: null);
                return await new SnapshotServer(_endpoint, served.Connection, hello).RunAsync(reader);
        }
    }

    // Returns null if the connection was rejected, closed or timed out, in which case there is nothing to serve.
    private async Task<(Hello, FrameReader)?> HandshakeAsync(AcceptedConnection served)
    {
        IConnection connection = served.Connection;
        using var watch = new ConnectionWatch(_endpoint.Time, connection, _options.HelloTimeout);
        try
        {
            await ConnectionFaults.OpenAsync(connection, _endpoint.Stopping);
            var reader = new FrameReader(connection.Input, WireLimits.HelloBytesMax);
            ConnectionKind? kind = await reader.ReadPreambleAsync();
            bool hasFrame = kind is not null && await reader.MoveNextAsync();
            if (!hasFrame)
            {
                string reason =
                    watch.HasExpired ? $"The handshake timed out after {_options.HelloTimeout.TotalSeconds:0.###} s."
                    : kind is null && reader.HasReceivedTls ? "The remote side uses TLS, but this node does not."
                    : kind is null ? "The remote side did not use the Graft protocol."
                    : reader.Error ?? "The connection was closed before the handshake.";
                ReportIncomplete(served, reason);
                if (kind is null && reader.HasReceivedTls)
                {
                    // Any plaintext shows the dialer that this side has no TLS, which a closed connection doesn't.
                    await connection.Output.WriteAsync("This node does not use TLS.\n"u8.ToArray(), _endpoint.Stopping);
                }

                return null;
            }

            byte[] helloBytes = reader.Body.ToArray();
            Hello? hello =
                reader.Header.Type == FrameType.Hello ? HelloCodec.TryReadHello(kind!.Value, helloBytes) : null;
            HelloRefusal? refusal =
                hello is null ? new HelloRefusal(RefusalCode.Malformed, 0, 0, "The handshake is malformed.")
                : _isDraining ? new HelloRefusal(RefusalCode.Draining, 0, 0, $"{_options.Node} is shutting down.")
                : HelloRules.Check(hello, _endpoint.Host.Cluster, _options.Node, _options.Incarnation)
                    ?? HelloRules.CheckTarget(hello, _endpoint.Advertised);
            byte[] proof = [];
            if (refusal is null)
            {
                (hello, refusal, proof) = await AuthenticateAsync(connection, reader, hello!, helloBytes);
            }

            hello = hello is null ? null : hello with { RemoteName = connection.RemoteName };
            _connections.RecordHello(served, hello);
            refusal ??= _endpoint.Host.Judge(hello!, connection.PeerNames) ?? await _copies.CheckAsync(hello!);
            refusal = _copies.LimitVerdict(hello!, refusal ?? _connections.Admit(served, hello!));
            await ReplyAsync(connection, hello, refusal, proof);
            if (refusal is null)
            {
                return (hello!, reader);
            }

            // Closing immediately could lose the rejection that we just wrote, so wait for the other side to close or
            // for the timeout.
            while (await reader.MoveNextAsync()) { }

            return null;
        }
        catch (Exception exception) when (ConnectionFaults.Is(exception))
        {
            ReportIncomplete(served, exception.Message);
            return null;
        }
    }

    private void ReportIncomplete(AcceptedConnection served, string reason)
    {
        if (!served.IsEvicted)
        {
            _endpoint.Host.Happened(
                new NetworkEvent(NetworkEventKind.HelloIncomplete, served.Connection.RemoteName, null, reason)
            );
        }
    }

    // The host must never see a group ID that only the sender has vouched for.
    private async ValueTask<(Hello, ILogins?)> SelectGroupAsync(Hello hello)
    {
        ILogins? logins = _endpoint.Host.Logins;
        if (hello is not { SelectsGroup: true, Node: null } || logins is not IGroupLogins groups)
        {
            return (hello with { Group = null, GroupName = null }, logins);
        }

        (GroupId group, ILogins selected) = await groups.SelectAsync(hello, _endpoint.Stopping);
        return (hello with { Group = group }, selected);
    }

    // Runs challenge-response authentication. On success, also returns this side's proof for mutual authentication.
    private async Task<(Hello, HelloRefusal?, byte[])> AuthenticateAsync(
        IConnection connection,
        FrameReader reader,
        Hello hello,
        byte[] helloBytes
    )
    {
        Verifier? verifier;
        Login? login = hello.Login;
        ILogins? logins;
        try
        {
            (hello, logins) = await SelectGroupAsync(hello);
            if (login is null || logins?.Asks(login) != true)
            {
                return (hello, null, []);
            }

            verifier = await logins.FindAsync(login, connection.RemoteName, _endpoint.Stopping);
        }
        catch (OverloadedException exception)
        {
            return (hello, new HelloRefusal(RefusalCode.NotReady, 0, 0, exception.Message), []);
        }

        if (verifier is null)
        {
            return (
                hello,
                new HelloRefusal(
                    RefusalCode.Busy,
                    0,
                    0,
                    "Too many failed authentication attempts from this address. Retry later."
                ),
                []
            );
        }

        byte[] challenge = Challenge.Of(verifier).Encode();
        await Dialer.WriteFrameAsync(connection.Output, FrameType.Challenge, 0, challenge);
        byte[] transcript = Challenge.Transcript(hello.Kind, helloBytes, challenge, hello.Target);
        if (!await reader.MoveNextAsync())
        {
            // No proof arrived, so this is an incomplete handshake and not a failed login.
            throw new IOException(reader.Error ?? "The connection was closed or timed out during authentication.");
        }

        bool isProved = reader.Header.Type == FrameType.Proof && verifier.Accepts(reader.Body.ToArray(), transcript);
        logins.Tell(login, connection.RemoteName, isProved);
        return isProved
            ? (hello with { ProvedBy = verifier }, null, verifier.ComputeServerProof(transcript))
            : (
                hello,
                new HelloRefusal(
                    RefusalCode.Unauthorized,
                    0,
                    0,
                    login.Kind == LoginKind.Secret
                        ? "The cluster secret doesn't match."
                        : "Invalid username, password or token."
                ),
                []
            );
    }

    private async Task ReplyAsync(IConnection connection, Hello? hello, HelloRefusal? refusal, byte[] proof)
    {
        byte[] body = new byte[WireLimits.HelloBytesMax];
        if (refusal is not null)
        {
            if (refusal.Code == HelloRefusal.OlderRelease)
            {
                _endpoint.HasRefusedOlderPeer = true;
            }

            _endpoint.Host.Happened(
                new NetworkEvent(NetworkEventKind.HelloRefused, connection.RemoteName, hello?.Node, refusal.ToString())
                {
                    Hello = hello,

                    // A node without data uses this refusal to distinguish a member from another waiting node.
                    IsRoutine =
                        refusal.IsRoutine
                        || (refusal.Code == RefusalCode.OtherNode && hello?.Expected == WaitingCall.Expected),
                }
            );
            await Dialer.WriteFrameAsync(
                connection.Output,
                FrameType.Refused,
                0,
                body.AsMemory(0, HelloCodec.Write(refusal, body))
            );
            return;
        }

        var welcome = new Welcome
        {
            Version = hello!.Versions.NewestInCommon(VersionRange.Spoken)!.Value,
            Features =
                hello.Kind == ConnectionKind.Peer
                    ? hello.Features & WireFeatures.All
                    : WireFeatures.All | (_endpoint.IsProvisional() ? WireFeatures.Provisional : 0),
            Cluster = _endpoint.Host.Cluster,
            Node = _options.Node,
            Incarnation = _options.Incarnation,
            Advertised = _endpoint.Advertised,
            ElectionTimeout = _options.ElectionTimeout,
            Proof = proof,
            Start = _endpoint.Host.Log.Start,
            Group = hello.Group,
        };
        await Dialer.WriteFrameAsync(
            connection.Output,
            FrameType.Welcome,
            0,
            body.AsMemory(0, HelloCodec.Write(welcome, body))
        );
    }

    private async Task<string?> ReceiveAsync(AcceptedConnection served, FrameReader reader, Hello hello)
    {
        PeerReceiver receiver = served.Receiver!;
        if (receiver.IsRetired || _connections.IsExpelled(served))
        {
            // While we wrote the handshake response, a newer connection arrived or the host revoked this connection's
            // authorization.
            return null;
        }

        // A provisional sender may be a copy, whose address must not replace the original's.
        bool isProvisional = CopyDetector.IsProvisional(hello.Features);
        if (!isProvisional)
        {
            _endpoint.Host.PeerHeard(receiver.Node, hello.Incarnation, hello.Advertised);
        }

        _endpoint.FindPeer(receiver.Node)?.TryAtOnce();
        string? error = await receiver.RunAsync(reader, _peerFrames, Confirm);
        _connections.Unregister(receiver);
        return receiver.IsRetired ? null : error;

        bool Confirm(PeerReceiver sender)
        {
            bool isConfirmed = _connections.TryConfirm(sender);
            if (isConfirmed && isProvisional)
            {
                _endpoint.Host.PeerHeard(sender.Node, hello.Incarnation, hello.Advertised);
            }

            return isConfirmed;
        }
    }
}
