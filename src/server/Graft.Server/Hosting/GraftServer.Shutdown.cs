using System.Runtime.ExceptionServices;

namespace Graft.Server;

/// <summary><content>The order in which the server's components stop.</content></summary>
public sealed partial class GraftServer
{
    private static readonly TimeSpan LastBytesTimeout = TimeSpan.FromSeconds(1);

    private ShutdownDeadline? _deadline;

    /// <summary>Makes the node unready. The time until disposal counts toward the shutdown's deadline.</summary>
    internal ShutdownDeadline BeginStopping()
    {
        _node?.BeginDraining();
        return _deadline ??= new ShutdownDeadline(_options, _archive is not null, _time);
    }

    // Stop the web server last: other nodes connect through the shared port, and a leader must transfer leadership
    // first.
    private async Task StopAsync()
    {
        Exception? failure = null;
        _timeline.Add("stopped", "the node is shutting down");
        ShutdownDeadline deadline = BeginStopping();
        await AttemptAsync(() => _drain.RunAsync(_api?.Services, _time, deadline));
        await _ended.CancelAsync();
        await AttemptAsync(() => _reauthorizing);
        await AttemptAsync(() => _agreeing);
        await AttemptAsync(() => _trackingMembers);
        await AttemptAsync(async () => await (_api?.DisposeAsync() ?? ValueTask.CompletedTask));
        await AttemptAsync(() => _export?.BeginEndAsync() ?? Task.CompletedTask);
        await AttemptAsync(async () => await (_archive?.DisposeAsync() ?? ValueTask.CompletedTask));
        await AttemptAsync(async () => await (Databases?.DisposeAsync() ?? ValueTask.CompletedTask));
        foreach (Sqlite.SqliteStateMachine machine in Databases?.Machines ?? [])
        {
            machine.Remote.Drain.Timeout = deadline.LimitTransactions(_options.DrainTimeout);
        }

        await AttemptAsync(async () => await (_node?.DisposeAsync() ?? ValueTask.CompletedTask));
        _timeline.Close();
        await AttemptAsync(async () =>
        {
            // A client that hasn't read a response by now never will. Wait only for the last bytes of the other
            // responses.
            TimeSpan left = deadline.Limit(_options.DrainTimeout);
            using var timeout = new CancellationTokenSource(
                _gate.Count() == default && left > LastBytesTimeout ? left : LastBytesTimeout,
                _time
            );
            await _web.StopAsync(timeout.Token);
        });
        await AttemptAsync(async () => await _web.DisposeAsync());
        await AttemptAsync(() => _export?.EndAsync() ?? Task.CompletedTask);
        await AttemptAsync(async () => await (Databases?.Default.DisposeAsync() ?? ValueTask.CompletedTask));
        _ended.Dispose();
        _gate.Dispose();
        if (failure is not null)
        {
            ExceptionDispatchInfo.Throw(failure);
        }

        // Stop every component, even if another one failed to stop.
        async Task AttemptAsync(Func<Task> stop)
        {
            try
            {
                await stop();
            }
            catch (TimeoutException)
            {
                // Requests that are still waiting are aborted.
            }
#pragma warning disable CA1031 // Rethrown once everything has stopped.
            catch (Exception thrown)
#pragma warning restore CA1031
            {
                failure ??= thrown;
            }
        }
    }
}
