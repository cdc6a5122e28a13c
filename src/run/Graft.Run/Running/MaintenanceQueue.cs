using Graft.Network;

namespace Graft.Run;

/// <summary>The maintenance runs that are waiting for this node to lead the page group. Thread-safe.</summary>
/// <param name="node">This node.</param>
/// <param name="machines">Queries the other machines.</param>
/// <param name="health">The application's state on this machine.</param>
/// <param name="runner">Runs the application on this machine.</param>
internal sealed class MaintenanceQueue(
    GraftNode node,
    ProgramMachines machines,
    ProgramHealth health,
    ProgramRunner runner
)
{
    // Enough for another machine to hand over. The time in which the application is stopping doesn't count.
    private static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly List<Request> _waiting = [];
    private volatile bool _isClosed;

    internal bool HasRequests
    {
        get
        {
            lock (_gate)
            {
                return _waiting.Count > 0;
            }
        }
    }

    /// <summary>Fails all current and future requests, because the node is stopping.</summary>
    internal void Close() => _isClosed = true;

    /// <summary>Makes this node the leader, and waits until <see cref="TryRunNextAsync"/> has run the job.</summary>
    /// <param name="job">
    /// The job. The first token is canceled when this node loses leadership, and the second when the node stops.
    /// </param>
    /// <param name="needsFiles">Whether the job may only run where the application itself could start.</param>
    /// <param name="cancellation">Cancels the wait, but not a job that has started.</param>
    /// <exception cref="IOException">The job could not start.</exception>
    internal async Task RunAsync(
        Func<CancellationToken, CancellationToken, Task> job,
        bool needsFiles,
        CancellationToken cancellation
    )
    {
        var request = new Request(job, needsFiles);
        await RefuseIfBusyElsewhereAsync(cancellation);
        lock (_gate)
        {
            _waiting.Add(request);
        }

        try
        {
            await LeadUntilStartedAsync(request, cancellation);
        }
        catch (Exception failure) when (failure is IOException or OperationCanceledException && !Withdraw(request))
        {
            // The job has just started.
        }
        finally
        {
            Withdraw(request);
        }

        await await request.Started.Task;
    }

    /// <summary>Runs the oldest job of a kind, if there is one. The job's exceptions go to its requester.</summary>
    internal async Task<bool> TryRunNextAsync(bool needsFiles, CancellationToken leading, CancellationToken stop)
    {
        Request? request;
        lock (_gate)
        {
            request = _waiting.Find(each => each.NeedsFiles == needsFiles);
            if (request is null)
            {
                return false;
            }

            _waiting.Remove(request);
        }

        health.SetMaintenance(true);
        Task running = Task.Run(() => request.Job(leading, stop), CancellationToken.None);
        request.Started.SetResult(running);
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        health.SetMaintenance(false);
        return true;
    }

    // The application follows the leader of the default group. Failover may move that leadership again, so repeat.
    private async Task LeadUntilStartedAsync(Request request, CancellationToken cancellation)
    {
        long began = TimeProvider.System.GetTimestamp();
        long waitingSince = began;
        string obstacle = "";
        while (!request.Started.Task.IsCompleted)
        {
            if (_isClosed)
            {
                throw new IOException("This node is shutting down.");
            }

            if (TimeProvider.System.GetElapsedTime(waitingSince) > WaitMax)
            {
                obstacle = health.State switch
                {
                    ProgramState.Maintenance => "Another restore or graft exec command is still running.",
                    ProgramState.Waiting => health.Note,
                    _ => obstacle,
                };
                throw new IOException(
                    $"Maintenance could not start on this machine within a minute. {obstacle}".Trim()
                );
            }

            try
            {
                MachineFiles[] others = await RefuseIfBusyElsewhereAsync(cancellation);
                if (
                    IsApplicationStopping(others)
                    && TimeProvider.System.GetElapsedTime(began) < runner.Stop.ShutdownMax
                )
                {
                    waitingSince = TimeProvider.System.GetTimestamp();
                }

                if (!node.Group().IsElected && !request.Started.Task.IsCompleted)
                {
                    await node.Group().TransferLeadershipAsync(node.Id, cancellation: cancellation);
                }
            }
            catch (GraftException failure)
            {
                obstacle = failure.Message;
            }

            await Task.WhenAny(request.Started.Task, Task.Delay(RetryDelay, cancellation));
            cancellation.ThrowIfCancellationRequested();
        }
    }

    // Once this node is the leader and has a request, the application is asked to exit wherever it runs.
    private bool IsApplicationStopping(MachineFiles[] others) =>
        node.Group().IsElected
        && (runner.Running is not null || Array.Exists(others, static each => each.Vitals is { IsProgramUp: true }));

    // Returns the reports of the other machines.
    private async Task<MachineFiles[]> RefuseIfBusyElsewhereAsync(CancellationToken cancellation)
    {
        MachineFiles[] others = await machines.AskOthersAsync(cancellation);
        if (Array.Find(others, static each => each.Vitals?.ProgramState == ProgramState.Maintenance) is { } busy)
        {
            throw new IOException(
                $"A restore or a graft exec command is running on {busy.Address}. Try again when it has finished."
            );
        }

        return others;
    }

    private bool Withdraw(Request request)
    {
        lock (_gate)
        {
            return _waiting.Remove(request);
        }
    }

    private sealed class Request(Func<CancellationToken, CancellationToken, Task> job, bool needsFiles)
    {
        internal Func<CancellationToken, CancellationToken, Task> Job => job;

        internal bool NeedsFiles => needsFiles;

        /// <summary>Completes with the running job.</summary>
        internal TaskCompletionSource<Task> Started { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
