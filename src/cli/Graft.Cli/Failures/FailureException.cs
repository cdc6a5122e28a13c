namespace Graft.Cli;

/// <summary>Ends a command with a fully described failure.</summary>
internal sealed class FailureException(Failure failure) : Exception(failure.Message)
{
    internal Failure Failure { get; } = failure;

    /// <summary>
    /// The members' view of the cluster, if the command failed for lack of a leader and a member responded.
    /// </summary>
    internal LeaderlessView? Seen { get; init; }
}
