namespace Graft.Sqlite;

/// <summary>Finishes interrupted creations and drops, while this node leads the default group.</summary>
/// <remarks>An interrupted copy is dropped, by the node that began it or, in its absence, by the leader.</remarks>
internal sealed class DatabaseFinisher(DatabaseHost host) : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(5);

    // Sealing may have to upload a whole database.
    private static readonly TimeSpan DropTimeout = TimeSpan.FromHours(1);

    private readonly CancellationTokenSource _stopping = new();
    private Task _running = Task.CompletedTask;

    private TimeProvider Time => host.Node.Runtime.Clock.Time;

    public async ValueTask DisposeAsync()
    {
        Stop();
        await _running;
        _stopping.Dispose();
    }

    internal void Start() => _running = host.Node.Runtime.RunUntilStopAsync(() => RunAsync(_stopping.Token));

    // WaitAsync on the signal itself would complete on the thread pool, outside of a simulation.
    private static async Task InContextAsync(Task signal) => await signal;

    private void Stop() => _stopping.Cancel();

    private async Task RunAsync(CancellationToken stopping)
    {
        CallerContext.Leave();

        // Each database has its own task, so that one without a quorum delays no other.
        List<(HostedDatabase Database, Task Work)> finishing = [];
        try
        {
            while (true)
            {
                Task changed = host.Node.NamedGroups.Changed;
                bool hasNone = host.Machines.Count == 1 && host.Node.NamedGroups.List().Count == 0;
                await (hasNone ? InContextAsync(changed).WaitAsync(stopping) : Task.Delay(Interval, Time, stopping));
                finishing.RemoveAll(static each => each.Work.IsCompleted);
                bool isLeader = host.Find(GraftNode.DefaultGroup)!.Group.HasLeaderRole;
                foreach (HostedDatabase database in host.All)
                {
                    if (
                        !database.IsOpen
                        && (isLeader || database.IsCopying)
                        && !finishing.Exists(each => each.Database == database)
                    )
                    {
                        finishing.Add((database, FinishAsync(database)));
                    }
                }
            }
        }
        catch (OperationCanceledException)
        {
            foreach ((_, Task work) in finishing)
            {
                await work;
            }
        }
    }

    private async Task FinishAsync(HostedDatabase database)
    {
        try
        {
            // The node that received the request usually finishes it.
            await Task.Delay(Interval, Time, database.Closed);
            if (database.IsRetired)
            {
                await host.Lifecycle.DropAsync(database.Id, force: false, DropTimeout, database.Closed);
            }
            else if (database.IsCopying)
            {
                await host.Copier.AbandonIfInterruptedAsync(database);
            }
            else if (database.Name.Length > 0)
            {
                var attempts = new Attempts(host.Node.Runtime.Clock, timeout: default, database.Closed);
                await new DatabaseSteps(host, database.Id, attempts).OpenAsync();
            }
        }
        catch (Exception failure) when (failure is GraftException or DatabaseException or OperationCanceledException)
        {
            // The list of databases shows the phase, and the health report shows the cause.
            await Time.PauseAsync(RetryPause, database.Closed);
        }
    }
}
