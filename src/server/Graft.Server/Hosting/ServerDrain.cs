namespace Graft.Server;

/// <summary>Moves clients off a stopping server without failing a request (docs/operations/restarts.md).</summary>
internal sealed class ServerDrain(
    ServerOptions options,
    RequestGate gate,
    ListenSocket socket,
    ConnectionLimiter connections
)
{
    // A queue for the write lock extends each wait up to this many drain timeouts after the shutdown began.
    private const int TransactionTimeoutsMax = 3;
    private const int RequestTimeoutsMax = 4;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    // After this long without a request, we no longer expect one from a connection or on the port.
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(1);

    private TimeProvider _time = TimeProvider.System;

    /// <summary>Drains the server, and closes the gate.</summary>
    /// <param name="services">The API's services, or null if the server hasn't started.</param>
    /// <param name="time">The clock for the stop delay and the drain timeout.</param>
    /// <param name="deadline">Limits all waits.</param>
    internal async Task RunAsync(ApiServices? services, TimeProvider time, ShutdownDeadline deadline)
    {
        _time = time;
        gate.BeginDraining();
        if (services?.Cluster.Node is { Failed.IsCompleted: false, Removed.IsCompleted: false })
        {
            await FinishTransactionsAsync(services, deadline);
            await ClosePortAsync(services, deadline);
            await WaitAsync(() => gate.Count().Late == 0, () => services.Relay.IsBusy, RequestTimeoutsMax, deadline);
            await PollAsync(() => gate.Count().Late == 0, deadline.Limit(QuietTime), _time);
            gate.Close();
            return;
        }

        gate.Close();
        ForEach(services, static each => each.Database.Machine?.Remote.Drain.Begin());
        ForEach(services, static each => each.AbandonTransactions());
        await gate.EndStreamsAsync();
        await WaitAsync(() => gate.Count() == default, static () => false, timeoutsMax: 0, deadline);
    }

    // The port stays open, because a transaction's requests can arrive on new connections.
    private async Task FinishTransactionsAsync(ApiServices services, ShutdownDeadline deadline)
    {
        services.Relay.IsDraining = true;

        // Kubernetes removes an endpoint while the node is stopping, not before, so requests keep arriving.
        await Task.Delay(deadline.LimitTransactions(options.StopDelay), _time, CancellationToken.None);
        ForEach(services, static each => each.Database.Machine?.Remote.Drain.Begin());
        await gate.EndStreamsAsync();
        await WaitAsync(
            () => gate.Count().Early == 0 && services.Databases.All(IsIdle),
            () =>
                HasPeers(services.Cluster)
                && services.Databases.Any(static each => each.Database.Machine?.Transactions.HasWaiters == true),
            TransactionTimeoutsMax,
            deadline
        );
        ForEach(services, static each => each.AbandonTransactions());
    }

    private async Task ClosePortAsync(ApiServices services, ShutdownDeadline deadline)
    {
        // Clients must be able to connect to the leader while the last requests finish. An idle node keeps leading
        // until it stops, so that it uploads its last entries to the archive.
        if (gate.Count().Late > 0)
        {
            TimeSpan timeout = deadline.LimitTransactions(options.DrainTimeout);
            ForEach(services, each => each.Database.Machine?.Remote.Drain.Timeout = timeout);
            Task transfer = services.Cluster.Node.StepDownAsync();
            if (await PollAsync(() => transfer.IsCompleted, deadline.Limit(TimeSpan.MaxValue), _time))
            {
                await transfer;
            }
        }

        bool expectsRequests = HasPeers(services.Cluster) && gate.IdleFor < QuietTime;
        if (expectsRequests && socket.TryStopHandshakes())
        {
            await Task.Delay(ListenSocket.HandshakeTime, TimeProvider.System, CancellationToken.None);
            await PollAsync(() => !socket.HasBacklog, deadline.Limit(QuietTime), TimeProvider.System);
        }

        socket.Close();
        if (expectsRequests)
        {
            await Task.Delay(PollInterval, TimeProvider.System, CancellationToken.None);
            await PollAsync(
                () => Array.TrueForAll(connections.List(), static each => each.Requests + each.Settled > 0),
                deadline.Limit(QuietTime),
                TimeProvider.System
            );
        }

        Array.ForEach(connections.List(), static each => each.RequestClose());
    }

    private static void ForEach(ApiServices? services, Action<DatabaseServices> action) =>
        Array.ForEach([.. services?.Databases ?? []], action);

    private static bool IsIdle(DatabaseServices services) =>
        !services.Streams.HasTransactions
        && !services.Drivers.HasTransactions
        && services.Database.Machine?.Remote.Drain.IsIdle != false;

    private static bool HasPeers(ClusterView cluster) => cluster.Group.Members.Members.Length > 1;

    // Waits for one drain timeout, and for another one whenever work was queued during the last one.
    private async Task WaitAsync(Func<bool> isDone, Func<bool> isQueued, int timeoutsMax, ShutdownDeadline deadline)
    {
        TimeSpan timeout = deadline.LimitTransactions(options.DrainTimeout);
        bool wasQueued = false;
        while (timeout > TimeSpan.Zero && !await PollAsync(Check, timeout, _time) && wasQueued)
        {
            TimeSpan left = (options.DrainTimeout * timeoutsMax) - deadline.Elapsed;
            (timeout, wasQueued) = (deadline.LimitTransactions(left < timeout ? left : timeout), false);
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
