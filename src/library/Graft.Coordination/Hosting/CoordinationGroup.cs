using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft.Coordination;

/// <summary>The Raft group that stores the state of all coordination primitives.</summary>
internal static class CoordinationGroup
{
    /// <summary>The group ID. Applications must use other IDs for their own groups.</summary>
    internal static readonly GroupId Id = HostedGroup.Reserved;

    /// <summary>Creates the group's state machine.</summary>
    internal static CoordinationMachine NewMachine() => new(NewParts);

    // Every node hosts all parts, even those that the local application doesn't use, because applications on other
    // nodes may use them.
    private static ImmutableArray<ICoordinationPart> NewParts() => [new LockPart(), new MapPart(), new SchedulePart()];
}
