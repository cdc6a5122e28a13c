using Graft.Consensus;
using Graft.Network;

namespace Graft.Simulation.Nodes;

/// <summary>
/// The third phase: machines lose their data one at a time and recover from the other nodes. Then a minority goes down.
/// </summary>
internal sealed class DataLossPhase(
    WorldLoop loop,
    NodeRunSettings settings,
    RandomStreams streams,
    RunLog log,
    CommandHistory history,
    SimulatedCluster cluster,
    ClusterWaiter waiter,
    NodeLifecycle lifecycle,
    LeaderRequests leaderRequests,
    OtherGroups groups,
    DiskFaults diskFaults,
    MinorityDownScenario minorityDown
)
{
    private static readonly NodeLoss[] Losses = Enum.GetValues<NodeLoss>();

    internal async Task PlayAsync()
    {
        if (!settings.HasLosses || settings.Subject is not null || !streams.Losses.Chance(500))
        {
            return;
        }

        log.Trace("world", "phase 3: machines lose data one at a time");
        streams.Faults = streams.Losses;
        foreach (SimulatedNode node in cluster.Members.Where(_ => streams.Losses.Chance(500)))
        {
            node.Copy = (node.Disk.Fork(), node.Stored?.Copy(streams.Losses.Fork()), history.Floor);
        }

        for (int rounds = streams.Losses.Next(1, 2); rounds > 0; rounds--)
        {
            foreach (
                SimulatedNode node in streams.Losses.Shuffle(cluster.Members).Take(streams.Losses.Next(0, 3)).ToArray()
            )
            {
                NodeLoss loss = Losses[streams.Losses.Next(0, Losses.Length - 1)];
                SimulatedNode[] others = [.. cluster.Members.Where(other => other != node)];
                if (cluster.Suffice(others) && groups.SufficeInOtherGroups(others))
                {
                    await LoseAsync(node, loss);
                }
            }

            if (streams.Losses.Chance(300))
            {
                await groups.BeginGroupAsync();
            }

            await minorityDown.PlayAsync();
        }
    }

    /// <summary>Whether witnesses alone would still not form a quorum after removing one full voter.</summary>
    private bool CanSpareVoter() =>
        cluster.Leading?.Running?.Group().Members is { } members
        && members.Members.ToArray().Count(static member => member is { Role: MemberRole.Voter, IsWitness: true })
            <= (members.IncomingVoters.Length - 1) / 2;

    /// <summary>
    /// Takes a machine down, destroys some of its data, restarts the machine and waits for full recovery.
    /// </summary>
    private async Task LoseAsync(SimulatedNode node, NodeLoss loss)
    {
        loss = loss == NodeLoss.Present && node.Copy is null ? NodeLoss.Log : loss;
        bool isOutdated =
            loss == NodeLoss.Present && node.Kind != MemberKind.Witness && history.Floor > node.Copy!.Value.Confirmed;
        NodeId before = node.Id!.Value;
        lifecycle.GoDown(node, isPowerLost: streams.Losses.Chance(500));
        log.CountFault($"Lose{loss}");
        diskFaults.Damage(node, loss);
        await loop.DelayAsync(streams.Losses.Around(TimeSpan.FromSeconds(1)));

        // A cluster may reject a new witness until the lost witness is removed. Conversely, a new voter may have to
        // join before the lost voter can be removed.
        bool isRemovedFirst =
            node.Id is null && (node.Kind == MemberKind.Witness || (streams.Losses.Chance(500) && CanSpareVoter()));
        if (isRemovedFirst)
        {
            await RemoveLostAsync(before);
        }

        lifecycle.StartAgain(node, node.StartCount);
        if (!isRemovedFirst && node.Kind == MemberKind.Witness)
        {
            // The node may not discover until startup that the data directory is unusable.
            await waiter.UntilAsync(
                () => node.Id is null || HasRecovered(),
                $"{node.Name} must recover all data or get a new disk"
            );
            isRemovedFirst = node.Id is null;
            await (isRemovedFirst ? RemoveLostAsync(before) : Task.CompletedTask);
        }

        await waiter.UntilAsync(HasRecovered, $"{node.Name} must recover all data");
        loop.Require(
            !isOutdated || node.Id != before,
            $"a node must reject an outdated copy of its data directory: {node.Name}"
        );
        if (node.Id != before && !isRemovedFirst)
        {
            await RemoveLostAsync(before);
        }

        if (streams.Losses.Chance(500))
        {
            await leaderRequests.WriteAtLeaderAsync();
        }

        // The repair must become permanent even without further writes.
        await loop.DelayAsync(TimeSpan.FromSeconds(2) + streams.Losses.Around(TimeSpan.FromSeconds(20)));
        node.IsCorrupted = false;
        log.Trace(node.Name, "has fully recovered");
        log.Mark(NodeMark.LossHealed);

        bool HasRecovered() => node.Running is not null && cluster.HasLeader() && groups.HasConvergedInAll();
    }

    // Removes a lost node from every group, including groups whose creation was never confirmed. Each group has a
    // separate membership, and would otherwise count the lost node forever.
    private async Task RemoveLostAsync(NodeId lost)
    {
        foreach (GroupId group in groups.ListExisting().Prepend(GraftNode.DefaultGroup).ToArray())
        {
            var timeout = TimeSpan.FromSeconds(6);
            bool isRemoved = false;
            for (int i = 0; i < ClusterWaiter.PollsMax && !isRemoved; i++)
            {
                // A membership change may be in progress, because the machine's new node has just joined.
                await loop.DelayAsync(TimeSpan.FromMilliseconds(500));
                await waiter.UntilAsync(() => cluster.Leading is not null, "a leader must be elected");
                isRemoved = await cluster.Leading!.InvokeAsync(async running =>
                {
                    try
                    {
                        await running
                            .Group(group)
                            .Roster.ChangeAsync(
                                new MembersRequest(MembershipChange.None.Remove(lost)),
                                timeout,
                                CancellationToken.None
                            );
                        return true;
                    }
                    catch (GraftException exception) when (exception is RejectedException or UnknownOutcomeException)
                    {
                        log.Trace("world", $"failed to remove {lost} from {group}: {exception.Message}");
                        return !running.Group(group).Members.Contains(lost);
                    }
                });
            }

            loop.Require(isRemoved, $"removing a node whose disk is lost must succeed: {lost} from {group}");
        }
    }
}
