using Graft.Consensus;

namespace Graft.Server;

/// <summary>A member's state as seen from this node.</summary>
/// <param name="Member">The member.</param>
/// <param name="Called">The display name: the member's name, or else the address, or else the node ID.</param>
/// <param name="IsReachable">Whether the member responds.</param>
/// <param name="Lag">The replication lag in entries, if known.</param>
/// <param name="SilentFor">How long the member has been unresponsive. Null if responsive or unknown.</param>
/// <param name="IsLagging">Whether the member is a voter that responds, but hasn't caught up.</param>
internal sealed record SeenMember(
    Member Member,
    string Called,
    bool IsReachable,
    ulong? Lag,
    TimeSpan? SilentFor,
    bool IsLagging
);
