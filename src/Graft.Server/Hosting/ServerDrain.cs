using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Moves clients off a stopping server without failing a request (docs/operations/restarts.md).</summary>
internal sealed class ServerDrain(
    ServerOptions options,
    RequestGate gate,
    ListenSocket socket,
    ConnectionLimiter connections
)
{
    // A queue for the write lock extends each wait up to this many drain timeouts after the shutdown began. At the
    // default, that fits into the 30 s that the CLI and the deployment files allow.
    private const int TransactionTimeoutsMax = 3;
    private const int RequestTimeoutsMax = 4;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    // After this long without a request, we no longer expect one from a connection or on the port.
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(1);

    private TimeProvider _time = TimeProvider.System;
    private long _began;

    /// <summary>Drains the server, and closes the gate.</summary>
    /// <param name="services">The API's services, or null if the server hasn't started.</param>
    /// <param name="time">The clock for the stop delay and the drain timeout.</param>
    internal async Task RunAsync(ApiServices? services, TimeProvider time)
    {
        (_time, _began) = (time, time.GetTimestamp());
        gate.BeginDraining();
        if (services?.Cluster.Node is { Failed.IsCompleted: false, Removed.IsCompleted: false })
        {
            await FinishTransactionsAsync(services);
            await ClosePortAsync(services.Cluster);
            await (
                _time.GetElapsedTime(_began) / RequestTimeoutsMax < options.DrainTimeout
                    ? WaitAsync(() => gate.Count().Late == 0, () => services.Relay.IsBusy, RequestTimeoutsMax)
                    : PollAsync(() => gate.Count().Late == 0, QuietTime, _time)
            );
            gate.Close();
            return;
        }

        gate.Close();
        services?.Database.Machine?.Remote.Drain.Begin();
        services?.Sockets.AbandonTransactions();
        await gate.EndStreamsAsync();
        await WaitAsync(() => gate.Count() == default, static () => false, timeoutsMax: 0);
    }

    // The port stays open, because a transaction's requests can arrive on new connections.
    private async Task FinishTransactionsAsync(ApiServices services)
    {
        services.Relay.IsDraining = true;

        // Kubernetes removes an endpoint while the node is stopping, not before, so requests keep arriving.
        await Task.Delay(options.StopDelay, _time, CancellationToken.None);
        SqliteStateMachine? machine = services.Database.Machine;
        machine?.Remote.Drain.Begin();
        await gate.EndStreamsAsync();
        await WaitAsync(
            () => gate.Count().Early == 0 && !services.Streams.HasTransactions && machine?.Remote.Drain.IsIdle != false,
            () => HasPeers(services.Cluster) && machine?.Transactions.HasWaiters == true,
            TransactionTimeoutsMax
        );
        services.Sockets.AbandonTransactions();
    }

    private async Task ClosePortAsync(ClusterView cluster)
    {
        // Clients must be able to connect to the leader while the last requests finish. An idle node keeps leading
        // until it stops, so that it uploads its last entries to the archive.
        if (gate.Count().Late > 0)
        {
            await cluster.Node.StepDownAsync();
        }

        bool expectsRequests = HasPeers(cluster) && gate.IdleFor < QuietTime;
        if (expectsRequests && socket.TryStopHandshakes())
        {
            await Task.Delay(ListenSocket.HandshakeTime, TimeProvider.System, CancellationToken.None);
            await PollAsync(() => !socket.HasBacklog, QuietTime, TimeProvider.System);
        }

        socket.Close();
        if (expectsRequests)
        {
            await Task.Delay(PollInterval, TimeProvider.System, CancellationToken.None);
            await PollAsync(
                () => Array.TrueForAll(connections.List(), static each => each.Requests + each.Settled > 0),
                QuietTime,
                TimeProvider.System
            );
        }

        Array.ForEach(connections.List(), static each => each.RequestClose());
    }

    private static bool HasPeers(ClusterView cluster) => cluster.Group.Members.Members.Length > 1;

    // Waits for one drain timeout, and for another one whenever work was queued during the last one.
    private async Task WaitAsync(Func<bool> isDone, Func<bool> isQueued, int timeoutsMax)
    {
        TimeSpan timeout = options.DrainTimeout;
        bool wasQueued = false;
        while (timeout > TimeSpan.Zero && !await PollAsync(Check, timeout, _time) && wasQueued)
        {
            TimeSpan left = (options.DrainTimeout * timeoutsMax) - _time.GetElapsedTime(_began);
            (timeout, wasQueued) = (left < timeout ? left : timeout, false);
        }

        bool Check()
        {
            wasQueued |= isQueued();
            return isDone();
        }
    }

    // Returns false after the timeout.
    private static async Task<bool> PollAsync(Func<bool> isDone, TimeSpan timeout, TimeProvider time)
    {
        if (isDone())
        {
            return true;
        }

        using var expired = new CancellationTokenSource(WaitTime.Clamp(timeout), time);
        while (!expired.IsCancellationRequested)
        {
            await Task.Delay(PollInterval, TimeProvider.System, CancellationToken.None);
            if (isDone())
            {
                return true;
            }
        }

        return false;
    }
}
