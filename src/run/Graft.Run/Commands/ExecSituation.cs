using Graft.Network;

namespace Graft.Run;

/// <summary>The facts that decide where a <c>graft exec</c> command runs.</summary>
/// <param name="IsLeader">Whether this node leads the page group.</param>
/// <param name="State">The leader's state, or <see cref="ProgramState.Standby"/> if that is unknown.</param>
/// <param name="Failures">The sum of all machines' consecutive failures.</param>
internal readonly record struct ExecSituation(bool IsLeader, ProgramState State, long Failures)
{
    internal bool HasLeader { get; init; } = true;

    /// <summary>
    /// Whether the leader is another machine that doesn't respond, and so may not run the command either.
    /// </summary>
    internal bool IsLeaderSilent { get; init; }

    /// <summary>Whether the leader has a run that accepts commands.</summary>
    internal bool HasRun { get; init; }

    /// <summary>Whether the command has waited for too long to wait again.</summary>
    internal bool IsOverdue { get; init; }

    /// <summary>Whether the command was started with <c>-q</c>, as by cron, and so must not delay a recovery.</summary>
    internal bool IsUnattended { get; init; }

    /// <summary>Whether this machine's run has changes that the cluster lacks the disk space for.</summary>
    /// <remarks>A deletion would wait for those changes, so the run must end before a command frees space.</remarks>
    internal bool IsDiskFull { get; init; }

    /// <summary>Whether the command was started with <c>--stop-if-full</c>.</summary>
    internal bool StopsIfFull { get; init; }

    /// <summary>Whether the application may be down. Only then does <see cref="IsUnattended"/> matter.</summary>
    internal bool IsDown =>
        State != ProgramState.Up && (Failures > 0 || State is ProgramState.Maintenance or ProgramState.Waiting);

    /// <remarks>
    /// A command must not run alongside an application that is about to crash, which would kill the command. Nor may a
    /// command stop an application that is merely slow to start. So an unclear situation waits until it becomes clear,
    /// and a maintenance run begins only between two attempts, or if the user has asked for one on full disks.
    /// </remarks>
    internal ExecRoute Route =>
        State switch
        {
            _ when !IsLeader && (!IsDown || IsUnattended) => HasLeader && !IsLeaderSilent
                ? ExecRoute.Skip
                : ExecRoute.Refuse,
            ProgramState.Waiting => ExecRoute.Refuse,
            not ProgramState.Maintenance when IsDiskFull && HasRun && StopsIfFull => ExecRoute.Maintenance,
            ProgramState.Maintenance when !IsLeader || IsUnattended => ExecRoute.Refuse,
            ProgramState.Failing
                when !HasRun && !IsUnattended && (Failures >= FailoverPolicy.AttemptsPerMachine || IsOverdue) =>
                ExecRoute.Maintenance,
            _ when IsLeader && HasRun && (!IsDown || IsOverdue || State == ProgramState.Maintenance) => ExecRoute.Here,
            _ => IsOverdue ? ExecRoute.Refuse : ExecRoute.Wait,
        };
}
