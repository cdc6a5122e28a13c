using System.ComponentModel;
using Graft.Consensus;
using Graft.DatabasePages;
using Graft.Network;
using Microsoft.Extensions.Logging;

namespace Graft.Programs;

/// <summary>Runs the program while this node leads.</summary>
/// <remarks>
/// Two groups lead here: the one of the pages, and the node's first one, which people see and hand over
/// (<c>graft leader</c>). The program follows the first one. Before the pages' leadership is given away, the program
/// has ended, and the log says so.
/// </remarks>
/// <param name="options">The program.</param>
/// <param name="node">The node.</param>
/// <param name="pages">The group of the pages.</param>
/// <param name="files">The program's files on this machine.</param>
/// <param name="machines">The other ones.</param>
/// <param name="logger">The node's.</param>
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

    // How long another node must be the first group's leader before the application moves.
    private static readonly TimeSpan MoveDelay = TimeSpan.FromMilliseconds(300);

    private static readonly TimeSpan EndRunTimeout = TimeSpan.FromSeconds(3);

    private readonly PageLog _log = new(new GroupPageWriter(pages), TimeProvider.System);
    private readonly GroupPageWriter _writer = new(pages);
    private readonly GraftGroup _main = node.Group();
    private volatile SupervisedProgram? _running;

    internal FileWarnings Findings { get; } = new(logger);

    /// <summary>The application's last exit code, or null if it has not exited yet.</summary>
    internal int? ExitCode { get; private set; }

    /// <summary>Why the application cannot start here although this node is the leader. Empty if it can.</summary>
    internal string StartError { get; private set; } = "";

    /// <summary>Called when the application starts or exits on this machine.</summary>
    internal Action? Changed { get; init; }

    /// <summary>The application, while it runs on this machine.</summary>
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
            catch (RejectedException over) when (over.Reason is RejectReason.Stopping or RejectReason.NoSuchGroup)
            {
                return;
            }
            catch (Exception trouble)
                when (trouble
                        is GraftException
                            or IOException
                            or Storage.DiskException
                            or UnauthorizedAccessException
                            or Win32Exception
                )
            {
                string said = $"The program can't be started on this machine yet. {trouble.Message}";
                if (StartError != said)
                {
                    StartError = said;
                    Log.Warns(logger, said);
                }

                await PauseAsync(PauseMin, stop);
            }
        }
    }

    private static async Task PauseAsync(TimeSpan pause, CancellationToken stop) =>
        await Task.Delay(pause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task LeadAsync(CancellationToken leading, CancellationToken stop)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(leading, stop);
        await Task.Run(() => Supervisor.LastRun.End(options.Home), CancellationToken.None);
        await EndLastRunAsync(either.Token);
        TimeSpan pause = PauseMin;
        while (!either.IsCancellationRequested)
        {
            (NodeId? elsewhere, ProgramDatabase[] toAdopt) = await FindPlaceAsync(either.Token);
            if (elsewhere is { } other && toAdopt.Length == 0)
            {
                StartError = "";
                await pages.TransferLeadershipAsync(other, cancellation: either.Token);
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

            if (either.IsCancellationRequested || (elsewhere is null && IsLedElsewhere()))
            {
                continue;
            }

            pause = TimeProvider.System.GetElapsedTime(began) > PauseMax ? PauseMin : pause;
            await PauseAsync(pause, either.Token);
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

    // Returns the machine that has to lead next (null for this one), and the new databases whose files are here.
    private async Task<(NodeId? Elsewhere, ProgramDatabase[] ToAdopt)> FindPlaceAsync(CancellationToken cancellation)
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
        Array.ForEach(toAdopt, database => TellAdoption(database, all));
        MachineFiles? next = holders.Values.FirstOrDefault(holder => holder is not null && holder.Node != node.Id)
            ?? FindMachineNaming(unnamed, named, all);
        if (next is null && added.Length == 0)
        {
            // The first group will have a leader soon, because both groups have the same members.
            await _main.WaitAsync(ReadConsistency.Linearizable, cancellation: cancellation);
            if (IsLedElsewhere() && _main.Leader is { } other && await pages.IsMemberHaltedAsync(other))
            {
                // The program can't run on a node that has stopped applying its pages, so the leadership comes here.
                await _main.TransferLeadershipAsync(node.Id, cancellation: cancellation);
            }

            return (IsLedElsewhere() ? _main.Leader : null, []);
        }

        // The program follows the leader of the first group.
        NodeId leader = next is null || toAdopt.Length > 0 ? node.Id : next.Node;
        if (leader != _main.Leader)
        {
            await _main.TransferLeadershipAsync(leader, cancellation: cancellation);
        }

        return (next?.Node, toAdopt);
    }

    // Here the program would start without a database that the cluster has. If no machine names that database any
    // more, it was removed on purpose.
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
                $"This machine was started without --database for {lacking}, so the program moves to {other.Address}. "
                    + "Start all machines with the same databases."
            );
        }

        return other;
    }

    private void TellAdoption(ProgramDatabase database, MachineFiles[] all)
    {
        Log.Tells(logger, $"The cluster adopts {database.Name} from this machine.");
        foreach (MachineFiles other in all.Where(machine => machine.Node != node.Id && machine.Has(database.Name)))
        {
            Log.Warns(
                logger,
                $"{other.Address} has a file {database.Name} too, which isn't used. If it differs, it will be moved "
                    + "aside when the program starts there."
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

    // Returns whether the log lacks a file, or null if the run is already over.
    private async Task<bool?> MakeFilesAsync(
        PageRun run,
        IReadOnlyList<ProgramDatabase> databases,
        CancellationToken leading
    )
    {
        using PageSource? source = await _writer.OpenSourceAsync(run, leading);
        return source is null ? null : await Task.Run(() => files.Make(databases, source, leading), leading);
    }

    // Replicates files without starting the program, which needs a file from another machine too. The supervisor sends
    // all pages before it starts its command, so that command needn't do anything.
    private async Task AdoptAsync(ProgramDatabase[] databases, CancellationToken leading, CancellationToken stop)
    {
        PageRun run = await _log.BeginRunAsync(leading);
        if (await MakeFilesAsync(run, databases, leading) is not { } isWhole)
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
            isWhole,
            pages,
            Findings,
            files.ObserverOf,
            logger
        );
        await idle.RunAsync(leading, stop);
        using var patience = new CancellationTokenSource(EndRunTimeout);
        await run.EndAsync(patience.Token);
    }

    private async Task RunOnceAsync(CancellationToken leading, CancellationToken stop)
    {
        PageRun run = await _log.BeginRunAsync(leading);
        if (await MakeFilesAsync(run, options.Databases, leading) is not { } isWhole)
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
            isWhole,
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
            string why =
                leading.IsCancellationRequested ? "This machine doesn't lead any more."
                : stop.IsCancellationRequested ? "This machine stops."
                : moved.IsCancellationRequested ? "Another machine leads."
                : "It's started again.";
            ExitCode = exitCode ?? ExitCode;
            await moved.CancelAsync();
            await watching;
            if (exitCode is { } code)
            {
                Log.Ended(logger, code, why);
            }
            else
            {
                Log.Lost(logger, why);
            }

            // The new leader is waiting for this entry. Without a majority there is no such leader, so don't try for
            // long.
            using var patience = new CancellationTokenSource(EndRunTimeout);
            await run.EndAsync(patience.Token);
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
