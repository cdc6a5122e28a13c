using Graft.Consensus;
using Graft.Network;

namespace Graft.Simulation.Nodes;

/// <summary>Members that join, leave and change roles while faults are injected.</summary>
internal sealed class MembershipFaults(
    WorldLoop loop,
    NodeWorldOptions options,
    RunPhase phase,
    RandomStreams streams,
    RunLog log,
    SimulatedCluster cluster,
    CallTracker calls,
    NodeLifecycle lifecycle
)
{
    private static readonly MemberKind[] Kinds =
    [
        MemberKind.Voter,
        MemberKind.Voter,
        MemberKind.Voter,
        MemberKind.Learner,
        MemberKind.Witness,
    ];

    internal void AddMember() => lifecycle.Join(options.HasRot ? MemberKind.Voter : DrawKind());

    internal void ChangeMembers(NodeFault fault, SimulatedNode at, GraftNode running)
    {
        if (
            (streams.Faults.Chance(300) ? cluster.Leading : cluster.Pick(streams.Faults)) is not { Id: { } target } node
        )
        {
            return;
        }

        MembershipChange change = fault switch
        {
            NodeFault.Promote => MembershipChange.None.Promote(target),
            NodeFault.Demote => MembershipChange.None.Demote(target),
            _ => MembershipChange.None.Remove(target),
        };
        var request = new MembersRequest(change) { StopRemoved = streams.Faults.Chance(500) };
        if (fault == NodeFault.Replace && cluster.Nodes.Count < SimulatedCluster.MachinesMax)
        {
            lifecycle.Join(DrawKind());
        }

        at.Process!.Start(() => ChangeMembersAsync(at, running, node, request));
    }

    // Replaces the membership while some nodes are down. When they return, almost none of the members that they knew
    // remain.
    internal void TurnOver()
    {
        SeededRandom random = streams.Faults;
        List<SimulatedNode> old = [.. cluster.Nodes.Where(static node => node is { IsRetired: false, Id: not null })];
        int away = random.Next(1, Math.Max(1, (old.Count - 1) / 2));
        TimeSpan length = random.Next(TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(30));
        foreach (
            SimulatedNode node in old.Where(static node => node.State != NodeState.Down)
                .OrderBy(_ => random.Next(0, 1000))
                .Take(away)
                .ToArray()
        )
        {
            lifecycle.End(node, isPowerLost: random.Chance(500), length);
        }

        SimulatedNode[] incoming = [lifecycle.Join(MemberKind.Voter), lifecycle.Join(MemberKind.Voter)];
        loop.Root.Start(async () =>
        {
            MembershipChange change = old.Aggregate(MembershipChange.None, static (all, node) =>
                all.Remove(node.Id!.Value)
            );
            for (int i = 0; i < 6 && !phase.IsCalm; i++)
            {
                await loop.DelayAsync(TimeSpan.FromSeconds(1));
                if (
                    Array.Find(incoming, static node => node.Running is not null) is { Running: { } running } at
                    && Array.TrueForAll(incoming, static node => node.Running is not null)
                )
                {
                    var request = new MembersRequest(change) { StopRemoved = random.Chance(300) };
                    at.Process!.Start(() => ChangeMembersAsync(at, running, old[0], request));
                    await loop.DelayAsync(TimeSpan.FromSeconds(2));
                }
            }
        });
    }

    private MemberKind DrawKind() => Kinds[streams.Faults.Next(0, Kinds.Length - 1)];

    private async Task ChangeMembersAsync(
        SimulatedNode at,
        GraftNode running,
        SimulatedNode node,
        MembersRequest request
    )
    {
        log.Trace(at.Name, $"requests membership change {request.Change} ({node.Name})");
        TimeSpan timeout = TimeSpan.FromSeconds(6);
        Call call = calls.Begin(at.Process!, $"membership change {request.Change}", timeout);
        try
        {
            MembersChanged changed = await running.Group().Roster.ChangeAsync(request, timeout, CancellationToken.None);
            calls.End(call, $"membership changed at index {changed.Index}");
        }
        catch (GraftException exception) when (exception is RejectedException or UnknownOutcomeException)
        {
            calls.End(call, $"{exception.GetType().Name}: {exception.Message}");
        }
    }
}
