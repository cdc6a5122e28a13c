using Graft.Consensus;
using Microsoft.Extensions.DependencyInjection;

namespace Graft;

/// <summary>Creates the state machines of a host's node.</summary>
/// <param name="services">The host's service provider.</param>
/// <param name="first">
/// The factory for the default group and for the groups in <see cref="NodeOptions.Groups"/>.
/// </param>
/// <param name="groups">The groups that have their own state machine factories.</param>
internal sealed class HostedMachines(
    IServiceProvider services,
    Func<IServiceProvider, GroupId, IStateMachine> first,
    IEnumerable<HostedGroup> groups
)
{
    private readonly HostedGroup[] _groups = [.. groups];
    private readonly HostedGroupSet[] _sets = [.. services.GetServices<HostedGroupSet>()];

    /// <summary>
    /// The groups that the cluster must create because this application has a state machine for them.
    /// </summary>
    internal IEnumerable<GroupId> Groups => _groups.Select(static group => group.Id);

    /// <summary>Creates a group's state machine.</summary>
    /// <param name="id">The group.</param>
    /// <param name="configured">The groups listed in the options.</param>
    /// <returns>The state machine, or null if the application has none for the group.</returns>
    internal IStateMachine? New(GroupId id, IList<GroupId> configured) =>
        HostedGroup.Find(id, _groups, _sets) is { } known ? known.NewMachine(services)
        : id == GraftNode.DefaultGroup || configured.Contains(id) ? first(services, id)
        : null;
}
