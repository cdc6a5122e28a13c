using Graft.Consensus;

namespace Graft;

/// <summary>Groups that the host's application may create at run time.</summary>
/// <param name="Includes">Whether an ID belongs to the set.</param>
/// <param name="Describe">Returns the registration of one of the groups.</param>
internal sealed record HostedGroupSet(Func<GroupId, bool> Includes, Func<GroupId, HostedGroup> Describe);
