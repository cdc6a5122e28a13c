using System.ComponentModel;
using System.Net.Sockets;
using Graft.Consensus;
using Graft.Run.Files;
using Microsoft.Extensions.Logging;

namespace Graft.Run;

/// <summary>Runs the application while this node is the leader, and hands over if it keeps failing here.</summary>
/// <remarks>
/// Two Raft groups are involved: the page group, and the default group, whose leader users see and can change with
/// <c>graft leader</c>. The application follows the leader of the default group. Leadership of the page group is
/// transferred only after the application has exited and the log records the end of the run.
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="pages">The page group.</param>
/// <param name="placement">Decides which machine has the right files.</param>
/// <param name="runner">Performs the runs.</param>
/// <param name="machines">Queries the other machines.</param>
/// <param name="health">The application's state on this machine.</param>
/// <param name="logger">The node's logger.</param>
internal sealed class ProgramHost(
    GraftNode node,
    GraftGroup pages,
    ProgramPlacement placement,
    ProgramRunner runner,
    ProgramMachines machines,
    ProgramHealth health,
    ILogger logger
) : IProgramMaintenance
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    // How long another node must be the default group's leader before the application moves.
    private static readonly TimeSpan MoveDelay = TimeSpan.FromMilliseconds(300);

    private readonly GraftGroup _main = node.Group();
    private readonly FailoverPolicy _failover = new(TimeProvider.System);
    private readonly MaintenanceQueue _maintenance = new(node, machines, health, runner);
    private NodeId? _failoverTarget;

    internal ProgramPlacement Placement => placement;

    internal ProgramRunner Runner => runner;

    /// <summary>Called each time this node becomes the leader, before it starts any run. Throws to wait.</summary>
    internal required Func<CancellationToken, Task> Preparing { get; init; }

    /// <summary>Runs while this node waits to become the leader, and never during a run. Exits when canceled.</summary>
    internal required Func<CancellationToken, Task> StandingBy { get; init; }

    /// <summary>Runs the application whenever this node is the leader, until stopped.</summary>
    /// <param name="stop">Stops the application and this loop.</param>
    internal async Task RunAsync(CancellationToken stop)
    {
        try
        {
            while (!stop.IsCancellationRequested && await TryLeadAsync(stop))
            {
                health.SetLeader(pages.IsElected);
            }
        }
        finally
        {
            health.SetLeader(false);
            _maintenance.Close();
        }
    }

    public Task MaintainAsync(Func<PageRun, CancellationToken, Task> work, CancellationToken cancellationToken) =>
        _maintenance.RunAsync(
            async (leading, stop) =>
            {
                using var linked = CancellationTokenSource.CreateLinkedTokenSource(leading, stop, cancellationToken);
                Log.Tells(logger, "The application is stopped for a restore.");
                try
                {
                    await runner.RunWithoutFilesAsync(work, linked.Token);
                }
                catch (OperationCanceledException canceled) when (!cancellationToken.IsCancellationRequested)
                {
                    throw new IOException("This node lost leadership or stopped during the maintenance.", canceled);
                }
            },
            needsFiles: false,
            cancellationToken
        );

    /// <summary>Runs the command of a <c>graft exec</c> process on this machine, without the application.</summary>
    /// <param name="caller">The connection to that process.</param>
    /// <param name="check">Called last before the command, when no other machine can run one. Throws to refuse.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="IOException">The command could not be started.</exception>
    internal Task RunCommandAsync(Socket caller, Func<CancellationToken, Task> check, CancellationToken cancellation) =>
        _maintenance.RunAsync(
            async (leading, stop) =>
            {
                await check(leading);
                Log.Tells(logger, "The application stays stopped while graft exec runs a command.");
                await runner.RunCommandsAsync(caller, leading, stop);
            },
            needsFiles: true,
            cancellation
        );

    /// <summary>Whether an exception means that this machine can't provide the files or start a process.</summary>
    internal static bool IsLocalFailure(Exception exception) =>
        exception
            is IOException
                or Storage.DiskException
                or Graft.Pages.PageStoreException
                or UnauthorizedAccessException
                or Win32Exception;

    private static async Task PauseAsync(TimeSpan pause, CancellationToken stop) =>
        await Task.Delay(pause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    // Returns false if the node has stopped.
    private async Task<bool> TryLeadAsync(CancellationToken stop)
    {
        try
        {
            CancellationToken leading = await StandByAsync(stop);
            health.SetLeader(true);
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(leading, stop);
            Task members = node.Members.FollowAsync(pages.Id, ended.Token);
            try
            {
                await Preparing(ended.Token);
                await LeadAsync(leading, stop);
            }
            finally
            {
                await ended.CancelAsync();
                await members;
            }
        }
        catch (OperationCanceledException)
        {
            // This node lost leadership or was asked to stop.
        }
        catch (RejectedException rejected) when (rejected.Reason is RejectReason.Stopping or RejectReason.NoSuchGroup)
        {
            return false;
        }
        catch (Exception exception) when (exception is GraftException || IsLocalFailure(exception))
        {
            string message = $"The application can't start on this machine yet. {exception.Message}";
            if (health.SetWaiting(message))
            {
                Log.Warns(logger, message);
            }

            await PauseAsync(RetryDelay, stop);
        }

        return true;
    }

    // Returns a token that is canceled when this node loses the leadership again.
    private async Task<CancellationToken> StandByAsync(CancellationToken stop)
    {
        using var elected = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task standingBy = StandingBy(elected.Token);
        try
        {
            return await pages.LeadAsync(stop);
        }
        finally
        {
            await elected.CancelAsync();
            await standingBy;
        }
    }

    private async Task LeadAsync(CancellationToken leading, CancellationToken stop)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(leading, stop);
        while (!linked.IsCancellationRequested)
        {
            if (await EndLastRunAsync(linked.Token) is { } stuck)
            {
                await RecoverAsync(stuck, mayMove: true, linked.Token);
                NodeId? successor = placement.IsLedElsewhere()
                    ? _main.Leader
                    : await placement.FindReplacementAsync(linked.Token);
                if (successor is { } next)
                {
                    await HandOverAsync(next, linked.Token);
                    return;
                }

                continue;
            }

            // A restore precedes the placement, because it may be what the placement is waiting for.
            if (await _maintenance.TryRunNextAsync(needsFiles: false, leading, stop))
            {
                continue;
            }

            (NodeId? elsewhere, string[] toAdopt) = await placement.ChooseAsync(linked.Token);
            if (toAdopt.Length > 0 && elsewhere is not null)
            {
                // Only this machine has these files, so a failure is a reason to wait, not to fail over.
                await runner.AdoptAsync(toAdopt, leading, stop);
                await PauseAsync(RetryDelay, linked.Token);
                continue;
            }

            health.SetWaiting("");
            if (elsewhere is { } other)
            {
                await HandOverAsync(other, linked.Token);
                return;
            }

            if (
                !await _maintenance.TryRunNextAsync(needsFiles: true, leading, stop)
                && await AttemptAsync(leading, stop) is { } failure
            )
            {
                await RecoverAsync(failure, mayMove: toAdopt.Length == 0, linked.Token);
            }
        }
    }

    // A process in uninterruptible I/O survives SIGKILL for as long as the I/O hangs. It can't execute anything more,
    // so another machine may take over, although the application can't start here.
    private async Task<RunFailure?> EndLastRunAsync(CancellationToken cancellation)
    {
        try
        {
            await runner.EndLastRunAsync(cancellation);
            return null;
        }
        catch (IOException survivor)
        {
            return new RunFailure(survivor.Message, IsUnhealthy: true);
        }
    }

    // A failover target that lags in the page group can't take over. Undo that choice, so that another is made.
    private async Task HandOverAsync(NodeId target, CancellationToken cancellation)
    {
        bool isFailover = target == _failoverTarget;
        _failoverTarget = null;
        try
        {
            await pages.TransferLeadershipAsync(target, cancellation: cancellation);
        }
        catch (RejectedException refusal) when (isFailover)
        {
            Log.Warns(logger, $"The leadership transfer failed. {refusal.Message}");
        }

        if (isFailover && pages.IsElected)
        {
            await _main.TransferLeadershipAsync(node.Id, cancellation: cancellation);
        }
    }

    private async Task<RunFailure?> AttemptAsync(CancellationToken leading, CancellationToken stop)
    {
        _failoverTarget = null;
        using var interrupted = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task watching = WatchAsync(interrupted);
        try
        {
            return await runner.RunApplicationAsync(DescribeStop, leading, interrupted.Token);
        }
        catch (Exception exception) when (IsLocalFailure(exception))
        {
            // Preparing the files also fails when the run is cut short, which isn't this machine's fault.
            return leading.IsCancellationRequested || stop.IsCancellationRequested
                ? null
                : new RunFailure($"The application could not be started. {exception.Message}");
        }
        finally
        {
            await interrupted.CancelAsync();
            await watching;
        }

        string DescribeStop() =>
            stop.IsCancellationRequested ? "This node is shutting down."
            : _maintenance.HasRequests ? "The application was stopped for maintenance."
            : "Leadership has moved to another machine.";
    }

    // Waits for the back-off, and then hands over if another machine should try.
    private async Task RecoverAsync(RunFailure failure, bool mayMove, CancellationToken cancellation)
    {
        int failures = health.Failed(failure.Reason);
        Log.Failed(logger, failures, failure.Reason);
        MachineFiles[] candidates =
            mayMove && FailoverPolicy.ShouldMove(failures, failure) ? await FindCandidatesAsync(cancellation) : [];
        (NodeId? target, TimeSpan delay) = _failover.Choose(
            failures,
            [.. candidates.Select(static machine => (machine.Node, machine.Vitals!))]
        );
        using var interrupted = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task watching = WatchAsync(interrupted);
        await PauseAsync(delay, interrupted.Token);
        await interrupted.CancelAsync();
        await watching;
        if (target is null || cancellation.IsCancellationRequested || IsInterrupted())
        {
            return;
        }

        Log.Moves(logger, candidates.First(machine => machine.Node == target).Address);
        try
        {
            await _main.TransferLeadershipAsync(target, cancellation: cancellation);
            _failoverTarget = target;
        }
        catch (GraftException refusal)
        {
            // The application gets another attempt here, and then another machine is chosen.
            Log.Warns(logger, $"The leadership transfer failed. {refusal.Message}");
        }
    }

    private async Task<MachineFiles[]> FindCandidatesAsync(CancellationToken cancellation)
    {
        var candidates = new List<MachineFiles>();
        foreach (MachineFiles machine in await machines.AskOthersAsync(cancellation))
        {
            if (
                machine is { HasResponded: true, Vitals.IsHalted: false }
                && _main.Members.IsVoter(machine.Node)
                && pages.Members.IsVoter(machine.Node)
                && !await pages.IsMemberHaltedAsync(machine.Node)
            )
            {
                candidates.Add(machine);
            }
        }

        return [.. candidates];
    }

    private bool IsInterrupted() => _maintenance.HasRequests || placement.IsLedElsewhere();

    // Cancels the source once the application must move or make way for maintenance.
    private async Task WatchAsync(CancellationTokenSource interrupted)
    {
        bool hadToMove = false;
        while (!interrupted.IsCancellationRequested)
        {
            await PauseAsync(MoveDelay, interrupted.Token);
            bool mustMove =
                placement.IsLedElsewhere() || await placement.FindReplacementAsync(interrupted.Token) is not null;
            if (_maintenance.HasRequests || (hadToMove && mustMove))
            {
                await interrupted.CancelAsync();
            }

            hadToMove = mustMove;
        }
    }
}
