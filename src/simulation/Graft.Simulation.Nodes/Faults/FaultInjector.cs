namespace Graft.Simulation.Nodes;

/// <summary>Applies a fault to a random machine if the fault is possible there, and heals all faults.</summary>
internal sealed class FaultInjector(
    WorldLoop loop,
    NodeRunSettings settings,
    RandomStreams streams,
    RunLog log,
    SimulatedCluster cluster,
    NodeLifecycle lifecycle,
    AdminRequests admin,
    OtherGroups groups,
    NetworkFaults networkFaults,
    DiskFaults diskFaults,
    FaultSequences sequences,
    MembershipFaults membershipFaults
)
{
    internal void Inject(NodeFault fault)
    {
        if (cluster.Pick(streams.Faults) is not { } node)
        {
            return;
        }

        switch (fault)
        {
            case NodeFault.PowerLoss or NodeFault.Kill when node.State != NodeState.Down:
                lifecycle.End(node, fault == NodeFault.PowerLoss, streams.Faults.Around(TimeSpan.FromSeconds(1)));
                break;
            case NodeFault.DieInCall when node.State != NodeState.Down:
                node.Disk.DieAtCall(streams.Faults.Next(1, 60));
                break;
            case NodeFault.Blackout:
                foreach (SimulatedNode each in cluster.Nodes.Where(static each => each.State != NodeState.Down))
                {
                    lifecycle.End(each, isPowerLost: true, streams.Faults.Around(TimeSpan.FromSeconds(1)));
                }

                break;
            case NodeFault.Restart when node.Running is not null:
                lifecycle.Restart(node);
                break;
            case NodeFault.Pause when node.State != NodeState.Down:
                Pause(node, streams.Faults.Around(TimeSpan.FromMilliseconds(700)));
                break;
            case NodeFault.CutOneWay:
                networkFaults.CutFor(node.Name, networkFaults.PickHost(), isBothWays: false);
                break;
            case NodeFault.Cut:
                networkFaults.CutFor(node.Name, networkFaults.PickHost(), isBothWays: true);
                break;
            case NodeFault.Isolate:
                networkFaults.Isolate(node, streams.Faults.Around(TimeSpan.FromMilliseconds(1500)));
                break;
            case NodeFault.Reset:
                networkFaults.Reset(node);
                break;
            case NodeFault.HalfOpen:
                networkFaults.LeaveHalfOpen(node);
                break;
            case NodeFault.Clog:
                networkFaults.ClogRandomLink(node);
                break;
            case NodeFault.CutClient:
                networkFaults.CutClient();
                break;
            case NodeFault.DiskError when settings.Subject is null or { BearsDiskErrors: true }:
                diskFaults.FailDisk(node);
                break;
            case NodeFault.DiskFull when settings.Subject is null or { BearsDiskErrors: true }:
                diskFaults.FillDisk(node);
                break;
            case NodeFault.DiskStall:
                diskFaults.StallDisk(node, streams.Faults.Around(TimeSpan.FromMilliseconds(800)));
                break;
            case NodeFault.Rot when !diskFaults.HasReplacedDisk && settings.Subject is null or { DrawRot: not null }:
                diskFaults.Rot();
                break;
            case NodeFault.StateError when node.Stored is { } failing:
                diskFaults.FailState(node, failing);
                break;
            case NodeFault.StateRot when node.Stored is { } rotting:
                diskFaults.RotState(node, rotting);
                break;
            case NodeFault.Snapshot when node.Running is { } taking:
                node.Process!.Start(() => admin.TakeSnapshotAsync(node, taking));
                break;
            case NodeFault.Overtake when node.State != NodeState.Down:
                sequences.Overtake(streams.Faults.Chance(500) && cluster.Leading is { } overtaken ? overtaken : node);
                break;
            case NodeFault.Topple when cluster.Nodes.Count > 1:
                sequences.Topple();
                break;
            case NodeFault.Turnover
                when cluster.Nodes.Count <= SimulatedCluster.MachinesMax - 2
                    && cluster.Nodes.Count(static each => each.Running is not null) >= 3:
                membershipFaults.TurnOver();
                break;
            case NodeFault.CreateGroup
                when node is { Running: { } creating, Kind: not MemberKind.Witness } && groups.CanCreate:
                groups.CreateGroup(node, creating);
                break;
            case NodeFault.DeleteGroup when node is { Running: { } deleting, Kind: not MemberKind.Witness }:
                groups.DeleteGroup(node, deleting);
                break;
            case NodeFault.WallJump:
                TimeSpan error =
                    streams.Faults.Next(TimeSpan.Zero, TimeSpan.FromMinutes(30)) - TimeSpan.FromMinutes(10);
                node.WallError += error;
                log.Trace(node.Name, $"wall clock jumps by {error}");
                if (node.Process is { } process)
                {
                    process.Time.WallError = node.WallError;
                }

                break;
            case NodeFault.Transfer when cluster.Nodes.Count > 1 && cluster.Leading is { Running: { } leader } leading:
                sequences.Transfer(leading, leader);
                break;
            case NodeFault.Join when cluster.Nodes.Count < SimulatedCluster.MachinesMax:
                membershipFaults.AddMember();
                break;
            case NodeFault.Remove
            or NodeFault.Promote
            or NodeFault.Demote
            or NodeFault.Replace when node.Running is { } running:
                membershipFaults.ChangeMembers(fault, node, running);
                break;
            default:
                return;
        }

        log.CountFault(fault.ToString());
    }

    internal void HealAll()
    {
        networkFaults.HealAll();
        foreach (SimulatedNode node in cluster.Nodes)
        {
            node.Disk.StopFaults();
            HealState(node);
            (node.Disk.QuotaBytes, node.StalledUntil) = (null, 0);
            if (node.Process is { } process)
            {
                process.LateTurns = 0;
                process.Resume();
            }

            if (node.State == NodeState.Down)
            {
                // Retired nodes stay down.
                lifecycle.StartAgain(node, node.StartCount);
            }
        }
    }

    private void Pause(SimulatedNode node, TimeSpan length)
    {
        SimulatedProcess process = node.Process!;
        if (process.State != ProcessState.Running)
        {
            return;
        }

        log.Trace(node.Name, $"is paused for {length.TotalMilliseconds} ms");
        process.Pause();
        loop.Root.Start(async () =>
        {
            await loop.DelayAsync(length);
            process.Resume();
        });
    }

    /// <summary>
    /// Cancels any scheduled failure of the on-disk state, and kills the node if recovery requires a restart.
    /// </summary>
    private void HealState(SimulatedNode node)
    {
        if (node.Stored is not { } state)
        {
            return;
        }

        state.CallsUntilError = 0;
        if ((state.HasFailed || state.IsCorrupted) && node.State != NodeState.Down)
        {
            lifecycle.GoDown(node, isPowerLost: false);
        }
    }
}
