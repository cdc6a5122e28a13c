using Graft.Consensus;
using Graft.Network;
using Graft.Simulation.Disks;

namespace Graft.Simulation.Nodes;

/// <summary><content>Members that join, leave and change roles.</content></summary>
public sealed partial class NodeWorld
{
    private const int MachinesMax = 8;

    private static readonly MemberKind[] Kinds =
    [
        MemberKind.Voter,
        MemberKind.Voter,
        MemberKind.Voter,
        MemberKind.Learner,
        MemberKind.Witness,
    ];

    private SimulatedNode Join(MemberKind kind)
    {
        SimulatedNode node = NewNode(kind);
        Trace(node.Name, $"is a new node and joins as {node.Kind}");
        Start(node);
        return node;
    }

    private void ChangeMembers(NodeFault fault, SimulatedNode at, GraftNode running)
    {
        if ((_faults.Chance(300) ? Leading : Pick()) is not { Id: { } target } node)
        {
            return;
        }

        MembershipChange change = fault switch
        {
            NodeFault.Promote => MembershipChange.None.Promote(target),
            NodeFault.Demote => MembershipChange.None.Demote(target),
            _ => MembershipChange.None.Remove(target),
        };
        var request = new MembersRequest(change) { StopRemoved = _faults.Chance(500) };
        if (fault == NodeFault.Replace && _nodes.Count < MachinesMax)
        {
            Join(Kinds[_faults.Next(0, Kinds.Length - 1)]);
        }

        at.Process!.Start(() => ChangeMembersAsync(at, running, node, request));
    }

    private async Task ChangeMembersAsync(
        SimulatedNode at,
        GraftNode running,
        SimulatedNode node,
        MembersRequest request
    )
    {
        Trace(at.Name, $"requests membership change {request.Change} ({node.Name})");
        TimeSpan timeout = TimeSpan.FromSeconds(6);
        Call call = Begin(at.Process!, $"membership change {request.Change}", timeout);
        try
        {
            MembersChanged changed = await running.Group().Roster.ChangeAsync(request, timeout, CancellationToken.None);
            End(call, $"membership changed at index {changed.Index}");
        }
        catch (GraftException exception) when (exception is RejectedException or UnknownOutcomeException)
        {
            End(call, $"{exception.GetType().Name}: {exception.Message}");
        }
    }

    /// <summary>Waits until removed nodes learn of their removal, then shuts them down.</summary>
    private async Task RetireRemovedAsync()
    {
        // A change that was in progress when the faults stopped may complete later.
        await DelayAsync(TimeSpan.FromSeconds(8));
        MembersView? view = null;
        await UntilAsync(() => Leading is not null, "a leader must be elected");
        for (int i = 0; i < 100 && view is null or { IsChanging: true }; i++)
        {
            view = Leading is { } leader ? await InvokeOnAsync(leader, static running => ListAsync(running)) : null;
            await DelayAsync(TimeSpan.FromMilliseconds(200));
        }

        _history.Require(
            view is { IsChanging: false },
            $"a membership change must complete: {view?.Membership} ({Describe()})"
        );
        SimulatedNode[] removed = [.. Members.Where(node => node.Id is { } id && !view!.Membership.Contains(id))];
        foreach (SimulatedNode node in removed.Where(node => IsCutOff(node, view!.Membership)).ToArray())
        {
            await ShowClusterAsync(node);
        }

        foreach (SimulatedNode node in removed)
        {
            await UntilAsync(
                () => node.Running is not { } running || running.Removed.IsCompleted,
                $"{node.Name} must learn that it was removed from {view!.Membership}"
            );
        }

        SimulatedNode? misled = Members.FirstOrDefault(node =>
            !removed.Contains(node) && node.Running is { Removed.IsCompleted: true }
        );
        _history.Require(
            misled is null,
            $"a current member must not be notified of its removal: {misled?.Name} was notified, but belongs to "
                + $"{view!.Membership}"
        );
        if (removed.Length > 0 && Members.Any(node => !removed.Contains(node) && _callers.Seeds.Contains(node.Address)))
        {
            // The removed nodes are still up, and can mislead clients that keep contacting them.
            _callers.Served.Clear();
            await UntilAsync(
                () => _callers.Clients.TrueForAll(client => _callers.Served.Contains(client.Process.Name)),
                "every client's writes must reach the remaining members"
            );
        }

        foreach (SimulatedNode node in removed)
        {
            Retire(node, "was removed");
        }
    }

    // Whether a running node knows no current member, directly or transitively. Such a node can't learn that it was
    // removed.
    private bool IsCutOff(SimulatedNode node, Membership members)
    {
        List<SimulatedNode> found = [node];
        for (int i = 0; i < found.Count; i++)
        {
            found.AddRange(Members.Where(other => !found.Contains(other) && Knows(found[i], other)).ToArray());
        }

        return node.Running is { Removed.IsCompleted: false }
            && !found.Exists(other => other.Id is { } id && members.Contains(id));
    }

    private static bool Knows(SimulatedNode node, SimulatedNode other) =>
        node.Join.Contains(other.Address)
        || (other.Id is { } id && node.Running is { } running && running.Group().Members.Contains(id));

    /// <summary>Restarts a node with the addresses of the remaining members, as an operator would.</summary>
    private async Task ShowClusterAsync(SimulatedNode node)
    {
        Trace(node.Name, "knows none of the remaining members, and restarts with their addresses");
        Mark(NodeMark.ClusterShown);
        UpdateJoinAddresses(node);
        int incarnation = node.StartCount;
        node.Process!.Start(() => StopAsync(node, () => StartAgain(node, incarnation)));
        await UntilAsync(() => node.StartCount > incarnation && node.Running is not null, $"{node.Name} must restart");
    }

    private void UpdateJoinAddresses(SimulatedNode node)
    {
        node.Join.Clear();
        node.Join.AddRange(Members.Where(other => other != node).Select(static other => other.Address));
    }

    // A node that has recorded its removal must remember the removal after a restart, even if no other node is
    // reachable.
    private async Task CheckRemovalAsync(SimulatedNode node, GraftNode started)
    {
        bool isDiskHealthy = !node.IsCorrupted && node.Disk.Count(DiskFault.Fail) == 0;
        if (node.KnowsRemoval && isDiskHealthy)
        {
            _history.Require(
                started.Origin == NodeOrigin.Removed,
                "a node that was notified of its removal must remember the removal after a restart: "
                    + $"{node.Name} started as {started.Origin}"
            );
        }

        await started.Removed;
        bool isFull = node.Disk.QuotaBytes is not null;
        Mark(
            started.Origin == NodeOrigin.Removed && !node.KnowsRemoval ? NodeMark.RemovalLearned : NodeMark.RemovalTold
        );
        await Task.Delay(TimeSpan.FromSeconds(2), node.Process!.Time, CancellationToken.None);
        bool isRecorded = !isFull && node.Disk.QuotaBytes is null;
        while (node.Node == started)
        {
            // A configuration that includes the node again overrides its recorded removal.
            node.KnowsRemoval = isRecorded && (await started.StatusAsync()).Groups[0].Removed is not null;
            await Task.Delay(TimeSpan.FromMilliseconds(200), node.Process!.Time, CancellationToken.None);
        }
    }

    private static async Task<MembersView?> ListAsync(GraftNode running)
    {
        try
        {
            return await running.Group().Roster.ListAsync(TimeSpan.FromSeconds(5), CancellationToken.None);
        }
        catch (RejectedException)
        {
            return null;
        }
    }

    private void Retire(SimulatedNode node, string reason)
    {
        if (!node.IsRetired)
        {
            Trace(node.Name, $"{reason}, and is shut down permanently");
            node.IsRetired = true;
            KillProcess(node);
            _network.Lose(node.Name, isDark: false);
        }
    }
}
