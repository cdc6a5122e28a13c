namespace Graft.Network;

/// <summary>The protocol's features, one bit each (docs/internals/wire-format.md, section 3).</summary>
internal static class WireFeatures
{
    /// <summary>
    /// The dialing side of a peer connection reports its last durable log batch (<see cref="LogExtent.Durable"/>)
    /// whenever that changes.
    /// </summary>
    internal const ulong ReportsDurable = 1;

    /// <summary>The dialing side of a peer connection may send a batch in fragment frames.</summary>
    internal const ulong Fragments = 2;

    /// <summary>
    /// The dialing node is still waiting for its peers to check its data directory. The acceptor must not remember the
    /// hello until the node sends more than pings. This bit is not negotiated.
    /// </summary>
    internal const ulong Provisional = 8;

    /// <summary>The node can apply entries that open a session with an owner.</summary>
    internal const ulong BoundSessions = 4;

    /// <summary>The node can read entries and snapshots that record the members' command contracts.</summary>
    internal const ulong CommandContracts = 32;

    /// <summary>The node compares its log with the history of terms in a leader's messages.</summary>
    internal const ulong Histories = 64;

    /// <summary>After losing its vote, the node waits out a campaign of <see cref="CampaignSecondsMax"/>.</summary>
    internal const ulong LongCampaigns = 128;

    /// <summary>
    /// The cap that <see cref="LongCampaigns"/> stands for, whatever a node's election timeout. It lets a vote wait for
    /// four fsyncs of two seconds. Another value would need another bit.
    /// </summary>
    internal const int CampaignSecondsMax = 9;

    /// <summary>
    /// The node can read entries and snapshots with the history of what typed commands have used, and forwarded writes
    /// with the writer's contract.
    /// </summary>
    internal const ulong CommandHistory = 256;

    /// <summary>The node serves the method <c>CallMethod.Sql</c>.</summary>
    internal const ulong SqlCalls = 512;

    /// <summary>The features of <see cref="OldestRelease"/>. A peer that lacks any of them is refused.</summary>
    internal const ulong Required =
        ReportsDurable | Fragments | BoundSessions | CommandContracts | Histories | LongCampaigns;

    /// <summary>All features that this build supports. It announces the required ones too, for 0.6.0.</summary>
    internal const ulong All = Required | CommandHistory | SqlCalls;
}
