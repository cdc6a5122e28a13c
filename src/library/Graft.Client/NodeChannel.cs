using Graft.Consensus;
using Graft.Network;

namespace Graft.Client;

/// <summary>A connection to one node, which reconnects with back-off.</summary>
/// <remarks>
/// A connection to a seed address accepts whichever node responds there, and is bound to that node from then on.
/// </remarks>
internal sealed class NodeChannel : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly Nodes _nodes;
    private readonly PerCallMode<CallLine> _lines;
    private readonly BackOff _backOff;
    private readonly BackOff _loginBackOff;
    private readonly TimeProvider _time;
    private NodeId? _node;
    private NodeAddress _address;
    private NodeAddress? _alternativeAddress;
    private long _failedAt;
    private TimeSpan _pause;
    private IOException? _lastError;
    private RefusalCode? _refusal;
    private string _name = "";

    internal NodeChannel(Nodes nodes, NodeId? node, NodeAddress address, BackOff backOff, TimeProvider time)
    {
        (_nodes, _node, _address, _backOff, _time) = (nodes, node, address, backOff, time);
        _loginBackOff = nodes.NewLoginBackOff();
        _lines = new(() => new CallLine(OpenAsync, address.ToString(), time));
    }

    /// <summary>The node's ID, or null for a seed that hasn't responded yet.</summary>
    internal NodeId? Node
    {
        get
        {
            lock (_gate)
            {
                return _node;
            }
        }
    }

    internal NodeAddress Address
    {
        get
        {
            lock (_gate)
            {
                return _address;
            }
        }
    }

    /// <summary>
    /// Why the node refused the last connection attempt, or null if it didn't, or if that refusal may be outdated.
    /// </summary>
    internal (RefusalCode Code, string Message)? Refusal
    {
        get
        {
            lock (_gate)
            {
                return _refusal is { } code ? (code, _lastError!.Message) : null;
            }
        }
    }

    /// <summary>The node's name for error messages, or else the address.</summary>
    internal string Name => Volatile.Read(ref _name) is { Length: > 0 } name ? name : Address.ToString();

    /// <summary>Whether the connection that the current call would use is open.</summary>
    internal bool IsOpen => _lines.Current.IsOpen;

    internal bool IsAnyOpen => _lines.Synchronous.IsOpen || _lines.Asynchronous.IsOpen;

    /// <summary>
    /// The remaining back-off after failed connection attempts, or zero if the node may be tried now.
    /// </summary>
    internal TimeSpan NotBefore
    {
        get
        {
            lock (_gate)
            {
                TimeSpan left = _pause - _time.GetElapsedTime(_failedAt);
                return left > TimeSpan.Zero ? left : TimeSpan.Zero;
            }
        }
    }

    /// <summary>Whether the last connection attempt failed.</summary>
    internal bool HasFailed
    {
        get
        {
            lock (_gate)
            {
                return _pause > TimeSpan.Zero;
            }
        }
    }

    /// <summary>The error of the last connection attempt, or null if that attempt didn't fail.</summary>
    internal IOException? LastConnectError
    {
        get
        {
            lock (_gate)
            {
                return _pause > TimeSpan.Zero ? _lastError : null;
            }
        }
    }

    internal bool IsUsable => IsOpen || NotBefore == TimeSpan.Zero;

    /// <summary>Ends the back-off after a rejected login, because another node has accepted the login.</summary>
    internal void ForgetRejectedLogin()
    {
        lock (_gate)
        {
            if (_refusal == RefusalCode.Unauthorized)
            {
                (_refusal, _pause) = (null, TimeSpan.Zero);
            }
        }
    }

    /// <summary>Records the node's name, which is empty if the node has none.</summary>
    internal void SetName(string name) => Volatile.Write(ref _name, name);

    /// <summary>Records an alternative address for the node, to try after the current address fails.</summary>
    internal void Suggest(NodeAddress address)
    {
        lock (_gate)
        {
            if (address != _address)
            {
                _alternativeAddress = address;
            }
        }
    }

    internal ValueTask<CallReply> CallAsync(
        ushort method,
        ReadOnlyMemory<byte> body,
        TimeSpan timeout,
        CancellationToken cancellation
    ) => _lines.Current.CallAsync(method, _nodes.Group.Id, body, timeout, hops: 0, cancellation);

    /// <inheritdoc cref="CallConnection.CallWithExtensionAsync"/>
    internal ValueTask<CallReply> ReadAsync(
        bool isSql,
        ReadOnlyMemory<byte> body,
        TimeSpan timeout,
        TimeSpan extension,
        CancellationToken cancellation
    ) =>
        _lines.Current.CallWithExtensionAsync(
            isSql
                ? static node => (node.Features & WireFeatures.SqlCalls) != 0 ? CallMethod.Sql : CallMethod.Read
                : static _ => CallMethod.Read,
            _nodes.Group.Id,
            body,
            timeout,
            extension,
            cancellation
        );

    public ValueTask DisposeAsync() => _lines.ForBothAsync(static line => line.DisposeAsync());

    private async Task<CallConnection> OpenAsync()
    {
        CallerContext.Leave();

        // Yield so that the code below, which takes other locks, doesn't run under the lock of CallLine.
        await Task.Yield();
        lock (_gate)
        {
            // The node may delay this login, and callers should wait for its outcome.
            _refusal = null;
        }

        try
        {
            CallConnection connection = await ReleaseCheck.OpenAsync(
                _nodes.Group.Select(
                    new CallConnectionOptions
                    {
                        Cluster = _nodes.Cluster,
                        Expected = Node,
                        Credential = _nodes.Credential,
                    }
                ),
                _nodes.Network,
                Address,
                _time,
                _nodes.Closed
            );
            NodeId? expected;
            lock (_gate)
            {
                (expected, _node) = (_node, connection.Server.Node);
            }

            if (_nodes.OnConnected(this, connection.Server) is { } foreign)
            {
                lock (_gate)
                {
                    // A seed must accept a node of our own cluster later.
                    _node = expected;
                }

                await connection.DisposeAsync();
                throw new HelloRefusedException(connection.Address, foreign);
            }

            lock (_gate)
            {
                (_refusal, _pause) = (null, TimeSpan.Zero);
                _backOff.Reset();
                _loginBackOff.Reset();
            }

            return connection;
        }
        catch (IOException failure)
        {
            Failed(failure);
            throw;
        }
    }

    private void Failed(IOException failure)
    {
        lock (_gate)
        {
            _refusal = (failure as HelloRefusedException)?.Refusal.Code;
            if (_refusal == HelloRefusal.NoSuchGroup)
            {
                // The node works, and the database may exist by the next call.
                (_pause, _lastError) = (TimeSpan.Zero, failure);
                return;
            }

            BackOff backOff = _refusal == RefusalCode.Unauthorized ? _loginBackOff : _backOff;
            (_failedAt, _pause, _lastError) = (_time.GetTimestamp(), _nodes.NextDelay(backOff), failure);
            if (_alternativeAddress is { } other)
            {
                (_address, _alternativeAddress) = (other, _address);
            }
        }
    }
}
