using Graft.Consensus;
using Graft.Server;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>
/// A driver that follows the retry loop of docs/reference/driver-protocol.md. Its frames go to the nodes' handler over
/// a model of a network that loses, delays and repeats them.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="servicesOf">Returns the services of a running node.</param>
internal sealed class SimulatedDriver(DiskCluster cluster, Func<DiskNode, DriverDatabase> servicesOf) : IDriverOutput
{
    private static readonly TimeSpan Bound = TimeSpan.FromMinutes(3);
    private static readonly HranaClient Client = new(Caller.Anybody, ("anybody", "driver"), "driver");

    private readonly SeededRandom _random = cluster.Random.Fork();
    private readonly List<Task> _abandoned = [];
    private readonly bool _hasProxy = cluster.Random.Chance(500);
    private DiskNode _node = cluster.DrawNode();
    private Socket? _socket;
    private ulong _session;
    private ulong _number;
    private ReadOnlyMemory<byte> _state;
    private TransactionToken _transaction;

    internal bool IsInTransaction => _transaction.IsOpen;

    public ValueTask SendRowsAsync(SqlRows rows, CancellationToken cancellationToken) =>
        throw new InvalidOperationException("No result of this workload needs a second frame.");

    /// <summary>Sends a request until its outcome is known.</summary>
    internal async Task<ResponseFrame> RunAsync(RequestFrame request)
    {
        TimeSpan deadline = cluster.Loop.Elapsed + Bound;
        request = request with { Session = _session, Number = ++_number, State = _state, Transaction = _transaction };
        RequestOptions resent = RequestOptions.None;
        while (cluster.Loop.Elapsed < deadline)
        {
            ResponseFrame? response = await SendAsync(request with { Options = request.Options | resent });
            cluster.Record($"Driver{(response is null ? "NoResponse" : Describe(response, resent))}", _node.Name);
            if (response is null or { Action: DriverAction.Resend })
            {
                bool mayHaveRun = response?.Status.HasFlag(ResponseStatus.MayHaveRun) != false;
                resent |= mayHaveRun ? RequestOptions.Resent : RequestOptions.None;
                Disconnect(Task.CompletedTask, afterMilliseconds: 0);
                await cluster.DelayAsync(_random.Next(0, 100));
                continue;
            }

            (_transaction, _session) = (response.Transaction, response.Session ?? _session);
            _state = response.State.IsEmpty ? _state : response.State;
            if (response.Action != DriverAction.NewKey)
            {
                return response;
            }

            request = request with { Session = _session, Number = ++_number, Transaction = _transaction };
            resent = RequestOptions.None;
        }

        return ResponseFrame.Error(DriverAction.Unknown, ResultCode.Busy, "no definite response arrived in time");
    }

    /// <summary>Closes the socket, and waits until no copy of a request is under way.</summary>
    internal async Task CloseAsync()
    {
        Disconnect(Task.CompletedTask, afterMilliseconds: 0);
        foreach (Task task in _abandoned)
        {
            await task;
        }
    }

    private static string Describe(ResponseFrame response, RequestOptions resent) =>
        response.Failure is not null ? $"{response.Action}"
        : resent == RequestOptions.Resent ? "DoneAfterResend"
        : "Done";

    private Socket? Connect(DiskNode node) =>
        node.Database is { } database
            ? new Socket(node, database, new DriverConnection(servicesOf(node), Client) { UsesPost = _hasProxy })
            : null;

    // Returns null if no response arrives.
    private async Task<ResponseFrame?> SendAsync(RequestFrame request)
    {
        if ((_socket ??= Connect(_node)) is not { } socket)
        {
            return null;
        }

        byte[] frame = request.Encode();
        switch (_random.Next(0, 24))
        {
            case 0:
                // The request arrives late, perhaps after its resend.
                int delay = _random.Next(0, 1500);
                Disconnect(DeliverAsync(socket, frame, delay), delay + _random.Next(0, 50));
                return null;
            case 1:
                // The socket closes while the request runs.
                Disconnect(DeliverAsync(socket, frame, 0), _random.Next(0, 10));
                return null;
            case 2:
                // The response is lost, and the node doesn't notice for a while.
                Disconnect(DeliverAsync(socket, frame, 0), _random.Next(0, 3000));
                await cluster.DelayAsync(_random.Next(0, 50));
                return null;
            case 3 when _hasProxy && !request.Transaction.IsOpen && Connect(cluster.DrawNode()) is { } other:
                // A proxy sends a second copy.
                _abandoned.Add(CloseAsync(other, DeliverAsync(other, frame, _random.Next(0, 10)), 200));
                return await DeliverAsync(socket, frame, _random.Next(0, 10));
            default:
                return await DeliverAsync(socket, frame, 0);
        }
    }

    private async Task<ResponseFrame?> DeliverAsync(Socket socket, byte[] frame, int afterMilliseconds)
    {
        await cluster.DelayAsync(afterMilliseconds);
        ResponseFrame? response = null;
        await RunOnNodeAsync(socket, async connection =>
        {
            try
            {
                connection.Aborted.ThrowIfCancellationRequested();
                ResponseFrame last = await DriverHandler.HandleAsync(connection, RequestFrame.Decode(frame), this);
                response = ResponseFrame.Decode((byte[])[.. last.Encode(out ReadOnlyMemory<byte> rest), .. rest.Span]);
            }
#pragma warning disable CA1031 // Like a real socket, this one ignores every failure after it was closed.
            catch (Exception) when (connection.Aborted.IsCancellationRequested)
#pragma warning restore CA1031
            {
                // The socket was closed.
            }
        });
        return response;
    }

    private void Disconnect(Task delivery, int afterMilliseconds)
    {
        if (_socket is not null)
        {
            _abandoned.Add(CloseAsync(_socket, delivery, afterMilliseconds));
        }

        (_socket, _node) = (null, _random.Chance(500) ? cluster.Leader : cluster.DrawNode());
    }

    private async Task CloseAsync(Socket socket, Task delivery, int afterMilliseconds)
    {
        const int Step = 5;
        for (int left = afterMilliseconds; left > 0 && !socket.Connection.Aborted.IsCancellationRequested; left -= Step)
        {
            await cluster.DelayAsync(Math.Min(left, Step));
        }

        await RunOnNodeAsync(socket, static connection =>
        {
            connection.Abort();
            return Task.CompletedTask;
        });
        await delivery;
        await RunOnNodeAsync(socket, static connection => connection.DisposeAsync().AsTask());
    }

    // Does nothing if the socket's process has died.
    private async Task RunOnNodeAsync(Socket socket, Func<DriverConnection, Task> work)
    {
        if (
            socket.Node.Database == socket.Database
            && await cluster.CallAsync(socket.Node, _ => work(socket.Connection)) is { } failure and not IOException
        )
        {
            cluster.Loop.Fail($"invariant violated: the handler responds to errors: {failure.Message}", $"{failure}");
        }
    }

    private sealed record Socket(DiskNode Node, SqliteDatabase Database, DriverConnection Connection);
}
