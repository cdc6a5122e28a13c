namespace Graft;

/// <summary>A warning for the operator about a planned membership change.</summary>
/// <param name="Kind">The kind of warning.</param>
/// <param name="Text">A message that includes the relevant nodes and numbers.</param>
public readonly record struct PlanWarning(PlanWarningKind Kind, string Text);

/// <summary>The kind of warning about a permitted membership change. The values are part of the wire format.</summary>
public enum PlanWarningKind : byte
{
    /// <summary>
    /// The number of voters would be even, which enlarges the quorum without tolerating an additional failure.
    /// </summary>
    EvenVoters = 1,

    /// <summary>The failure of any voter would stop all writes.</summary>
    ToleratesNothing = 2,

    /// <summary>
    /// The leader would stop being a voter, and so first transfers leadership, which takes about as long as an
    /// election.
    /// </summary>
    LeaderLeaves = 3,

    /// <summary>
    /// The reachable voters are not a quorum of the new configuration. The change is forced and may never complete.
    /// </summary>
    QuorumUnreachable = 4,

    /// <summary>A quorum is reachable, but only if every reachable voter participates.</summary>
    NoVoterToSpare = 5,

    /// <summary>A remaining voter is unreachable.</summary>
    VoterUnreachable = 6,

    /// <summary>
    /// A node to be removed is unreachable and cannot be notified. The node learns of the removal when it reconnects.
    /// </summary>
    RemovedUnreachable = 7,

    /// <summary>The address of a node to be added is unknown.</summary>
    NoAddress = 8,
}
