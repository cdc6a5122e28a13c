using System.Net.Sockets;
using Graft.Consensus;
using Graft.Network;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Serves <c>graft exec</c>: runs each command with or without the application, or skips it.</summary>
/// <param name="self">This node.</param>
/// <param name="pages">The page group.</param>
/// <param name="host">Runs the application.</param>
/// <param name="machines">Queries the other machines.</param>
/// <param name="health">The application's state on this machine.</param>
internal sealed class ExecRouter(
    NodeId self,
    GraftGroup pages,
    ProgramHost host,
    ProgramMachines machines,
    ProgramHealth health
)
{
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    // How long a standby keeps asking a leader that is only slow.
    private static readonly TimeSpan LeaderWaitMax = TimeSpan.FromSeconds(10);

    /// <summary>Serves a connection until the command has an outcome.</summary>
    internal async Task ServeAsync(Socket caller, CancellationToken cancellation)
    {
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task watching = WatchCallerAsync(caller, abandoned);
        try
        {
            await RouteAsync(caller, abandoned.Token);
        }
        catch (OperationCanceledException)
        {
            RunCommands.Reply(caller, ExecOutcome.Failed, "This node lost leadership or is shutting down.");
        }
        catch (Exception failure)
            when (failure is GraftException or SocketException || ProgramHost.IsLocalFailure(failure))
        {
            RunCommands.Reply(caller, ExecOutcome.Failed, failure.Message);
        }
        finally
        {
            await abandoned.CancelAsync();
            await watching;
        }
    }

    /// <summary>Keeps a command that was started on all machines at once from running on one after another.</summary>
    /// <param name="others">The other machines' reports.</param>
    /// <param name="waited">The time since the command arrived.</param>
    /// <exception cref="IOException">A maintenance run has begun on another machine within that time.</exception>
    internal static void RefuseIfPreceded(MachineFiles[] others, TimeSpan waited)
    {
        if (Array.Find(others, each => each.Vitals?.ProgramMaintainedAgo < waited) is { } first)
        {
            throw new IOException(
                $"A restore or another command started on {first.Address} while this one was waiting. "
                    + "Try again if this one is still needed."
            );
        }
    }

    // A user who gives up must not cause a takeover later.
    private static async Task WatchCallerAsync(Socket caller, CancellationTokenSource abandoned)
    {
        while (!abandoned.IsCancellationRequested && !SocketHangUp.HasOccurred((int)caller.Handle))
        {
            await Task.Delay(PollInterval, abandoned.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await abandoned.CancelAsync();
    }

    private static async Task<ExecConsent> OfferRepairAsync(Socket caller, CancellationToken cancellation)
    {
        caller.Send([(byte)ExecOutcome.Offered]);
        while (!caller.Poll(TimeSpan.Zero, SelectMode.SelectRead))
        {
            await Task.Delay(PollInterval / 10, cancellation);
        }

        return ReadAnswer(caller);
    }

    // Doesn't block, because the socket is readable. An asynchronous read would make the socket non-blocking.
    private static ExecConsent ReadAnswer(Socket caller)
    {
        Span<byte> answer = stackalloc byte[1];
        return caller.Receive(answer) == 1 ? (ExecConsent)answer[0] : ExecConsent.None;
    }

    private async Task RouteAsync(Socket caller, CancellationToken cancellation)
    {
        long began = TimeProvider.System.GetTimestamp();
        ExecConsent? consent = null;
        while (true)
        {
            (ExecSituation situation, string leader) = await ObserveAsync(cancellation);
            RunCommands? commands = host.Runner.Commands;
            situation = situation with { IsDiskFull = situation.IsLeader && host.Runner.IsDiskFull };
            consent ??= situation.IsDown || situation.IsDiskFull ? await OfferRepairAsync(caller, cancellation) : null;
            bool mayRepair = consent?.HasFlag(ExecConsent.Repair) == true;
            situation = situation with
            {
                HasRun = situation.IsLeader ? commands is not null : situation.HasRun,
                IsOverdue = TimeProvider.System.GetElapsedTime(began) > WaitMax,
                IsUnattended = situation.IsDown && !mayRepair,
                StopsIfFull = consent?.HasFlag(ExecConsent.StopIfFull) == true,
            };
            if (mayRepair && situation.Route is (ExecRoute.Here or ExecRoute.Maintenance))
            {
                await RefuseIfPrecededAsync(cancellation);
            }

            switch (situation.Route)
            {
                case ExecRoute.Here when await commands!.TryRunAsync(caller):
                    return;
                case ExecRoute.Skip:
                    RunCommands.Reply(caller, ExecOutcome.Elsewhere, leader);
                    return;
                case ExecRoute.Maintenance:
                    if (situation.IsDiskFull)
                    {
                        host.Runner.CheckAsideSpace();
                    }

                    await host.RunCommandAsync(caller, RefuseIfPrecededAsync, cancellation);
                    return;
                case ExecRoute.Refuse:
                    throw new IOException(Explain(situation, leader));
            }

            await Task.Delay(PollInterval, cancellation);
        }

        async Task RefuseIfPrecededAsync(CancellationToken token)
        {
            TimeSpan waited = TimeProvider.System.GetElapsedTime(began);
            RefuseIfPreceded(await machines.AskOthersAsync(token), waited);
        }
    }

    private async Task<(ExecSituation Situation, string Leader)> ObserveAsync(CancellationToken cancellation)
    {
        if (health.State is (ProgramState.Up or ProgramState.Maintenance) and var state)
        {
            return (new ExecSituation(IsLeader: true, state, health.Failures), "");
        }

        MachineFiles[] others = await machines.AskOthersAsync(cancellation);
        NodeId? leader = pages.Leader;

        // Keep to this leader even if it is replaced meanwhile, because it may have run the same cron job already.
        long began = TimeProvider.System.GetTimestamp();
        while (IsSilent() && pages.Leader == leader && TimeProvider.System.GetElapsedTime(began) < LeaderWaitMax)
        {
            await Task.Delay(PollInterval, cancellation);
            others = await machines.AskOthersAsync(cancellation);
        }

        long failures = health.Failures + others.Sum(static machine => machine.Vitals?.ProgramFailures ?? 0);
        if (leader == self)
        {
            return (new ExecSituation(IsLeader: true, health.State, failures), "");
        }

        MachineFiles? active = Array.Find(others, machine => machine.Node == leader);
        ProgramState remote = active?.Vitals is { } vitals ? ProgramVerdict.StateOf(vitals) : ProgramState.Standby;
        return (
            new ExecSituation(IsLeader: false, remote, failures)
            {
                HasLeader = leader is not null,
                IsLeaderSilent = IsSilent(),
                HasRun = active?.Vitals?.IsProgramUp == true,
            },
            active?.Address ?? leader?.ToString() ?? "another machine"
        );

        bool IsSilent() =>
            leader is not null
            && leader != self
            && !Array.Exists(others, machine => machine.Node == leader && machine.HasResponded);
    }

    private string Explain(ExecSituation situation, string leader) =>
        situation switch
        {
            { HasLeader: false } => "The application is not running, because the cluster has no leader.",
            { IsLeaderSilent: true } => $"The application may be down, because {leader} doesn't respond.",
            { IsLeader: false, State: ProgramState.Maintenance } =>
                $"A restore or another command is running on {leader}. Try again when it has finished.",
            { IsLeader: false, State: ProgramState.Waiting } =>
                $"The application can't start yet on {leader}. Run graft doctor for the reason.",
            { IsLeader: false } => $"The application is not up yet on {leader}. Run the command on that machine.",
            { State: ProgramState.Failing, IsUnattended: true } =>
                "The application keeps failing. To run the command while it is stopped, omit -q.",
            { State: ProgramState.Maintenance } => "A restore or a repair is running. Try again when it has finished.",
            _ => $"The application is not running right now. {health.Note}".Trim(),
        };
}
