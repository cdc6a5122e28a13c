using System.Collections.Concurrent;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Announces this node's address to the groups, and learns other nodes' addresses from them.</summary>
internal sealed class NodeAddresses(
    NodeRuntime runtime,
    NodeNetwork network,
    NodeOptions options,
    LeaderRequests requests
)
{
    private const int ConcurrentGroupsMax = 32;

    // The groups that have this node's address, whether announced since this start or already known.
    private readonly ConcurrentDictionary<GroupId, bool> _announced = [];

    /// <summary>The address at which other nodes reach this one.</summary>
    internal NodeAddress Own => options.Advertised ?? network.Endpoint.ListenAddress;

    /// <summary>The name to announce if none is configured and the log has none either.</summary>
    internal string? DefaultName { private get; init; }

    /// <summary>This node's configured, recorded or default name. Null if the node has none.</summary>
    internal string? Name => options.Name ?? runtime.Names.Find(Self) ?? DefaultName;

    /// <summary>The string to record in the log for this node: the address, prefixed with the name if any.</summary>
    internal string Announced => Name is { } name ? $"{name}@{Own}" : Own.ToString();

    private NodeId Self => runtime.Identity.Node;

    internal void Forget(GroupId deleted) => _announced.TryRemove(deleted, out _);

    /// <summary>
    /// Handles a node's address from a group's log. An empty address means that the node was removed.
    /// </summary>
    internal void Learn(NodeId node, string text)
    {
        // A node that has left only another group is still a member of the cluster.
        if (text.Length > 0 || runtime.Find(GroupRegistry.First)?.View.Membership.Contains(node) != true)
        {
            runtime.Names.Learn(node, text);
        }

        if (NodeAddress.TryParse(text, out NodeAddress address, out _))
        {
            network.Learn(node, address);

            // The leader records a joining node's address before the node announces its name.
            runtime.Events?.SetName(node, node == Self && Name is { } name ? $"{name}@{address}" : text);
        }
        else if (
            text.Length == 0
            && !requests.IsRemoving(node)
            && !Array.Exists(runtime.AllGroups(), group => group.View.Membership.Contains(node))
        )
        {
            network.Forget(node);
        }
    }

    /// <summary>Whether the group's other members still have this node's previous address. Thread-safe.</summary>
    /// <remarks>If the node lost its disk now, its successor could not recognize it by the address.</remarks>
    internal bool IsOutdatedIn(GroupActor group) =>
        group.View is { IsWitness: false, Membership.Members.Length: > 1 }
        && !_announced.ContainsKey(group.Id)
        && NodeAddress.TryParse(group.OwnAddress, out NodeAddress recorded, out _)
        && recorded != Own;

    /// <summary>Writes this node's address into a group's log.</summary>
    internal async Task AnnounceAsync(GroupActor group, TimeSpan timeout, CancellationToken cancellation)
    {
        await group.WriteAsync(
            WriteForm.Announce,
            AddressBook.Encode(Self, Announced),
            new WriteOptions { Timeout = timeout },
            cancellation
        );
    }

    /// <summary>
    /// Announces this node to each group that has recorded a different address or name, so that the next leader can
    /// reach the node. Does so only once per start, because a later change is deliberate.
    /// </summary>
    /// <remarks>
    /// A missing address or name is announced again: a removal deletes both, and a node that was re-added immediately
    /// may not notice the removal.
    /// </remarks>
    /// <returns>Whether all groups now have the address.</returns>
    internal async Task<bool> IsAnnouncedAsync(CancellationToken stopping)
    {
        bool isComplete = true;
        await ContextTasks.ForEachAsync(runtime.AllGroups(), ConcurrentGroupsMax, async group =>
        {
            if (!await TryAnnounceAsync(group, stopping))
            {
                isComplete = false;
            }
        });
        return isComplete;
    }

    private async Task<bool> TryAnnounceAsync(GroupActor group, CancellationToken stopping)
    {
        GroupView view = group.View;
        if (view.Removed is not null || view.IsWitness || view.Membership.Members.IsEmpty)
        {
            return true;
        }

        bool isRepeated = _announced.ContainsKey(group.Id);
        if (!IsAnnounced(group.OwnAddress, isRepeated))
        {
            if (view.Leader is null || !view.Membership.Contains(Self))
            {
                return false;
            }

            try
            {
                await group.ReadAsync(
                    ReadConsistency.Linearizable,
                    query: null,
                    NodeMaintenance.QueryTimeout,
                    stopping
                );
                GroupInfo info = await group.DescribeAsync();
                if (!info.Addresses.Any(row => row.Node == Self && IsAnnounced(row.Address, isRepeated)))
                {
                    await AnnounceAsync(group, options.DefaultTimeout, stopping);
                }
            }
            catch (GraftException)
            {
                return false;
            }
        }

        _announced[group.Id] = true;
        return true;
    }

    // A node without a configured name keeps the name that is already recorded.
    private bool IsAnnounced(string recorded, bool isRepeated)
    {
        (string name, string address) = NodeAddress.Divide(recorded);
        bool lacksName = name.Length == 0 && (options.Name ?? DefaultName) is not null;
        return !lacksName
            && (isRepeated ? address.Length > 0 : address == Own.ToString() && (options.Name ?? name) == name);
    }
}
