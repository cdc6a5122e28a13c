using Graft.Network;

namespace Graft.Programs;

/// <summary>The facts that decide where a <c>graft exec</c> command runs.</summary>
/// <param name="IsLeader">Whether this node leads the page group.</param>
/// <param name="State">The leader's state, or <see cref="ProgramState.Standby"/> if that is unknown.</param>
/// <param name="Failures">The sum of all machines' consecutive failures.</param>
internal readonly record struct ExecSituation(bool IsLeader, ProgramState State, long Failures)
{
    internal bool HasLeader { get; init; } = true;

    /// <summary>Whether this machine has a run that accepts commands.</summary>
    internal bool HasRun { get; init; }

    /// <summary>Whether the command has waited for too long to wait again.</summary>
    internal bool IsOverdue { get; init; }

    /// <summary>Whether the command, on a standby, is needed because the application is down.</summary>
    internal bool IsDown => State != ProgramState.Up && (Failures > 0 || State == ProgramState.Maintenance);

    /// <remarks>
    /// A command must not run beside an application that is about to crash, which would kill the command. Nor may one
    /// crash let a long cron job keep the application down. So an unclear situation waits until it becomes clear.
    /// </remarks>
    internal ExecRoute Route =>
        State switch
        {
            _ when !IsLeader && !IsDown => HasLeader ? ExecRoute.Skip : ExecRoute.Refuse,
            ProgramState.Waiting => ExecRoute.Refuse,
            ProgramState.Maintenance when !IsLeader => ExecRoute.Refuse,
            ProgramState.Failing when Failures >= FailoverPolicy.AttemptsPerMachine || IsOverdue =>
                ExecRoute.Maintenance,
            ProgramState.Up or ProgramState.Maintenance when HasRun => ExecRoute.Here,
            ProgramState.Starting when IsLeader && HasRun && (Failures == 0 || IsOverdue) => ExecRoute.Here,
            _ => IsOverdue ? ExecRoute.Refuse : ExecRoute.Wait,
        };
}
