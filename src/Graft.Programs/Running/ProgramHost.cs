using System.ComponentModel;
using Graft.Consensus;
using Graft.DatabasePages;
using Graft.Network;
using Microsoft.Extensions.Logging;

namespace Graft.Programs;

/// <summary>Runs the application while this node is the leader.</summary>
/// <remarks>
/// Two Raft groups are involved: the page group, and the default group, whose leader users see and can change with
/// <c>graft leader</c>. The application follows the leader of the default group. Leadership of the page group is
/// transferred only after the application has exited and the log records the end of the run.
/// </remarks>
/// <param name="options">The application's options.</param>
/// <param name="node">This node.</param>
/// <param name="pages">The page group.</param>
/// <param name="files">The application's files on this machine.</param>
/// <param name="machines">Queries the other machines about their files.</param>
/// <param name="logger">The node's logger.</param>
internal sealed class ProgramHost(
    ProgramOptions options,
    GraftNode node,
    GraftGroup pages,
    ProgramFiles files,
    ProgramMachines machines,
    ILogger logger
)
{
    // The restart delay doubles each time, and resets once the application has run for longer than the maximum delay.
    private static readonly TimeSpan PauseMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseMax = TimeSpan.FromMinutes(1);

    // How long another node must be the default group's leader before the application moves.
    private static readonly TimeSpan MoveDelay = TimeSpan.FromMilliseconds(300);

    private static readonly TimeSpan EndRunTimeout = TimeSpan.FromSeconds(3);

    private readonly PageLog _log = new(new GroupPageWriter(pages), TimeProvider.System);
    private readonly GroupPageWriter _writer = new(pages);
    private readonly GraftGroup _main = node.Group();
    private volatile SupervisedProgram? _running;

    internal FileWarnings Findings { get; } = new(logger);

    /// <summary>The application's last exit code, or null if there is none yet.</summary>
    internal int? ExitCode { get; private set; }

    /// <summary>The reason why the application cannot start although this node is the leader, or empty.</summary>
    internal string StartError { get; private set; } = "";

    /// <summary>Called when the application starts or exits on this machine.</summary>
    internal Action? Changed { get; init; }

    /// <summary>The application, or null if it isn't running on this machine.</summary>
    internal SupervisedProgram? Running => _running;

    /// <summary>Adds this machine's database files to a report.</summary>
    internal NodeVitals DescribeFiles(NodeVitals vitals) =>
        vitals with
        {
            Program = Path.GetFileName(options.Command[0]),
            HasProgramFile = files.HasOwn,
            ProgramDatabases = MachineFiles.Format(options.Databases),
            ProgramLastRun = files.LastRun,
        };

    /// <summary>Runs the application whenever this node is the leader, until stopped.</summary>
    /// <param name="stop">Stops the application and this loop.</param>
    internal async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                StartError = pages.Leader == node.Id ? StartError : "";
                CancellationToken leading = await pages.LeadAsync(stop);
                using var ended = CancellationTokenSource.CreateLinkedTokenSource(leading, stop);
                Task members = PageMembers.FollowAsync(_main, pages, ended.Token);
                try
                {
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
                StartError = "";
            }
            catch (RejectedException rejected)
                when (rejected.Reason is RejectReason.Stopping or RejectReason.NoSuchGroup)
            {
                return;
            }
            catch (Exception exception)
                when (exception
                        is GraftException
                            or IOException
                            or Storage.DiskException
                            or UnauthorizedAccessException
                            or Win32Exception
                )
            {
                string message = $"The application can't start on this machine yet. {exception.Message}";
                if (StartError != message)
                {
                    StartError = message;
                    Log.Warns(logger, message);
                }

                await PauseAsync(PauseMin, stop);
            }
        }
    }

    private static async Task PauseAsync(TimeSpan pause, CancellationToken stop) =>
        await Task.Delay(pause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task LeadAsync(CancellationToken leading, CancellationToken stop)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(leading, stop);
        await Task.Run(() => Supervisor.LastRun.End(options.Home), CancellationToken.None);
        await EndLastRunAsync(linked.Token);
        TimeSpan pause = PauseMin;
        while (!linked.IsCancellationRequested)
        {
            (NodeId? elsewhere, ProgramDatabase[] toAdopt) = await ChoosePlacementAsync(linked.Token);
            if (elsewhere is { } other && toAdopt.Length == 0)
            {
                StartError = "";
                await pages.TransferLeadershipAsync(other, cancellation: linked.Token);
                return;
            }

            long began = TimeProvider.System.GetTimestamp();
            try
            {
                await (elsewhere is null ? RunOnceAsync(leading, stop) : AdoptAsync(toAdopt, leading, stop));
            }
            finally
            {
                files.EndRun();
            }

            if (linked.IsCancellationRequested || (elsewhere is null && IsLedElsewhere()))
            {
                continue;
            }

            pause = TimeProvider.System.GetElapsedTime(began) > PauseMax ? PauseMin : pause;
            await PauseAsync(pause, linked.Token);
            pause = pause * 2 < PauseMax ? pause * 2 : PauseMax;
        }
    }

    /// <summary>Waits until no process of the previous run can still be alive on any machine.</summary>
    /// <remarks>
    /// If this leader was elected because the previous one went silent, the voters have already waited longer than any
    /// lease lasts. After a leadership transfer there has been no such wait.
    /// </remarks>
    private async Task EndLastRunAsync(CancellationToken cancellation)
    {
        (ulong run, bool hasEnded) = await _writer.FindRunAsync(cancellation);
        if (hasEnded)
        {
            return;
        }

        TimeSpan lease = (await pages.StatusAsync()).ElectionTimeout;
        for (TimeSpan silence; (silence = (await pages.AskSilenceAsync()).Leader) < lease; )
        {
            await Task.Delay(lease - silence, cancellation);
        }

        await _log.EndRunAsync(run, cancellation);
    }

    // Returns the node that must lead next (null for this node), and the new databases to adopt from this machine.
    private async Task<(NodeId? Elsewhere, ProgramDatabase[] ToAdopt)> ChoosePlacementAsync(
        CancellationToken cancellation
    )
    {
        (string[] replicated, long lastRun) = await ReadCatalogAsync(cancellation);
        string[] named = [.. options.Databases.Select(static database => database.Name)];
        string[] added = [.. named.Except(replicated, StringComparer.Ordinal)];
        string[] unnamed = [.. replicated.Except(named, StringComparer.Ordinal)];
        bool isFirstStart = replicated.Length == 0;
        if (isFirstStart)
        {
            await PageMembers.UntilJoinedAsync(pages, options.Machines.Count, cancellation);
        }

        MachineFiles[] all =
            added.Length + unnamed.Length == 0
                ? []
                : await machines.AskAsync(DescribeFiles(new NodeVitals()), isFirstStart, cancellation);
        Dictionary<string, MachineFiles?> holders = added.ToDictionary(
            static name => name,
            name =>
                isFirstStart
                    ? DatabaseAdoption.ChooseAtFirstStart(name, all)
                    : DatabaseAdoption.ChooseLater(name, all, lastRun),
            StringComparer.Ordinal
        );
        ProgramDatabase[] toAdopt =
        [
            .. options.Databases.Where(database => holders.GetValueOrDefault(database.Name)?.Node == node.Id),
        ];
        Array.ForEach(toAdopt, database => LogAdoption(database, all));
        MachineFiles? next = holders.Values.FirstOrDefault(holder => holder is not null && holder.Node != node.Id)
            ?? FindMachineNaming(unnamed, named, all);
        if (next is null && added.Length == 0)
        {
            // The default group will have a leader soon, because both groups normally have the same members.
            await _main.WaitAsync(ReadConsistency.Linearizable, cancellation: cancellation);
            if (IsLedElsewhere() && _main.Leader is { } other && await pages.IsMemberHaltedAsync(other))
            {
                // The application can't run on a node that has stopped applying pages, so transfer leadership to this
                // node.
                await _main.TransferLeadershipAsync(node.Id, cancellation: cancellation);
            }

            return (IsLedElsewhere() ? _main.Leader : null, []);
        }

        // The application follows the leader of the default group.
        NodeId leader = next is null || toAdopt.Length > 0 ? node.Id : next.Node;
        if (leader != _main.Leader)
        {
            await _main.TransferLeadershipAsync(leader, cancellation: cancellation);
        }

        return (next?.Node, toAdopt);
    }

    // Finds a machine that is configured with a replicated database that this machine's --database options omit. The
    // application would start without that database here. If no machine is configured with the database anymore, the
    // operator removed it on purpose.
    private MachineFiles? FindMachineNaming(string[] unnamed, string[] named, MachineFiles[] all)
    {
        MachineFiles? other = Array.Find(all, machine =>
            pages.Members.IsVoter(machine.Node)
            && Array.TrueForAll(named, machine.Names)
            && Array.Exists(unnamed, machine.Names)
        );
        if (other is not null)
        {
            string lacking = string.Join(", ", unnamed.Where(other.Names));
            Log.Warns(
                logger,
                $"This machine was started without --database for {lacking}, so the application is moving to "
                    + $"{other.Address}. Start all machines with the same --database options."
            );
        }

        return other;
    }

    private void LogAdoption(ProgramDatabase database, MachineFiles[] all)
    {
        Log.Tells(logger, $"Adopting this machine's {database.Name} as the cluster's database.");
        foreach (MachineFiles other in all.Where(machine => machine.Node != node.Id && machine.Has(database.Name)))
        {
            Log.Warns(
                logger,
                $"{other.Address} also has a file named {database.Name}, which will not be used. If the contents "
                    + "differ, that file will be moved aside when the application starts on that machine."
            );
        }
    }

    private async Task<(string[] Databases, long LastRun)> ReadCatalogAsync(CancellationToken cancellation)
    {
        (string[], long) catalog = ([], 0);
        await pages.VisitAsync(
            machine =>
            {
                using PageSource source = ((PageStateMachine)machine).OpenSource();
                catalog = ([.. source.Databases.Select(static database => database.Name)], (long)source.Run);
            },
            cancellation: cancellation
        );
        return catalog;
    }

    // Returns whether the application starts with an existing file that the log doesn't have yet, or null if the run is
    // already over.
    private async Task<bool?> MakeFilesAsync(
        PageRun run,
        IReadOnlyList<ProgramDatabase> databases,
        CancellationToken leading
    )
    {
        using PageSource? source = await _writer.OpenSourceAsync(run, leading);
        return source is null ? null : await Task.Run(() => files.Make(databases, source, leading), leading);
    }

    // Replicates this machine's files without starting the application, which also needs a file from another machine.
    // The supervisor sends all pages before starting the command, so a no-op command is enough.
    private async Task AdoptAsync(ProgramDatabase[] databases, CancellationToken leading, CancellationToken stop)
    {
        PageRun run = await _log.BeginRunAsync(leading);
        if (await MakeFilesAsync(run, databases, leading) is not { } hasUnreplicatedFile)
        {
            return;
        }

        await using SupervisedProgram idle = await SupervisedProgram.StartAsync(
            options with
            {
                Databases = databases,
                Command = ["true"],
            },
            run,
            hasUnreplicatedFile,
            pages,
            Findings,
            files.ObserverOf,
            logger
        );
        await idle.RunAsync(leading, stop);
        using var timeout = new CancellationTokenSource(EndRunTimeout);
        await run.EndAsync(timeout.Token);
    }

    private async Task RunOnceAsync(CancellationToken leading, CancellationToken stop)
    {
        PageRun run = await _log.BeginRunAsync(leading);
        if (await MakeFilesAsync(run, options.Databases, leading) is not { } hasUnreplicatedFile)
        {
            return;
        }

        files.LastRun = (long)run.Number;
        StartError = "";
        Log.Starts(logger, run.Number);
        using var moved = CancellationTokenSource.CreateLinkedTokenSource(stop);
        await using SupervisedProgram program = await SupervisedProgram.StartAsync(
            options,
            run,
            hasUnreplicatedFile,
            pages,
            Findings,
            files.ObserverOf,
            logger
        );
        program.Over = () => SetRunning(null);
        SetRunning(program);
        try
        {
            Task watching = WatchLeaderAsync(moved);
            int? exitCode = await program.RunAsync(leading, moved.Token);
            string reason =
                leading.IsCancellationRequested ? "This machine is no longer the leader."
                : stop.IsCancellationRequested ? "This node is shutting down."
                : moved.IsCancellationRequested ? "Leadership has moved to another machine."
                : "The application will be restarted.";
            ExitCode = exitCode ?? ExitCode;
            await moved.CancelAsync();
            await watching;
            if (exitCode is { } code)
            {
                Log.Ended(logger, code, reason);
            }
            else
            {
                Log.Lost(logger, reason);
            }

            // The new leader is waiting for the entry that ends this run. Without a quorum there is no new leader, so
            // use a short timeout.
            using var timeout = new CancellationTokenSource(EndRunTimeout);
            await run.EndAsync(timeout.Token);
        }
        finally
        {
            SetRunning(null);
        }
    }

    private void SetRunning(SupervisedProgram? program)
    {
        _running = program;
        Changed?.Invoke();
    }

    private async Task WatchLeaderAsync(CancellationTokenSource moved)
    {
        while (!moved.IsCancellationRequested)
        {
            await PauseAsync(MoveDelay, moved.Token);
            if (IsLedElsewhere())
            {
                await PauseAsync(MoveDelay, moved.Token);
                if (IsLedElsewhere())
                {
                    await moved.CancelAsync();
                }
            }
        }
    }

    // A node started with graft start cannot run the application and is not a voter in the page group.
    private bool IsLedElsewhere() => _main.Leader is { } leader && leader != node.Id && pages.Members.IsVoter(leader);
}
