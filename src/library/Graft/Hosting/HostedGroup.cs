using Graft.Consensus;

namespace Graft;

/// <summary>An additional group for which the host's application provides a state machine.</summary>
/// <param name="Id">The group.</param>
/// <param name="NewMachine">A factory for the group's state machine.</param>
internal sealed record HostedGroup(GroupId Id, Func<IServiceProvider, IStateMachine> NewMachine)
{
    /// <summary>The group that is reserved for the coordination package.</summary>
    internal static readonly GroupId Reserved = new(1_000_000_000);

    /// <summary>Creates the group's typed interface, given the node and the ID. Null for an untyped group.</summary>
    internal Func<HostedNode, GroupId, object>? NewNode { get; init; }

    /// <summary>Returns the registration of a group: its own, or else that of the first set that includes it.</summary>
    internal static HostedGroup? Find(GroupId id, IEnumerable<HostedGroup> groups, IEnumerable<HostedGroupSet> sets) =>
        groups.FirstOrDefault(group => group.Id == id)
        ?? (
            id == GraftNode.DefaultGroup || id == Reserved
                ? null
                : sets.FirstOrDefault(set => set.Includes(id))?.Describe(id)
        );
}
