using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary><content>Fault injection.</content></summary>
public sealed partial class NodeWorld
{
    private readonly SeededRandom _faultSeeds;

    // Each fault has a separate random stream, so that omitting one fault doesn't change the others.
    private SeededRandom _faults;
    private int _faultsDrawn;

    private async Task InjectFaultsAsync()
    {
        while (!_isCalm)
        {
            SeededRandom own = _faultSeeds.Fork();
            await DelayAsync(Around(own, _options.FaultPause));
            if (
                !_isCalm
                && (DrawStateFault() ?? _options.Draw(own)) is { } fault
                && (_settings.Faults is not { } kept || kept.Contains(_faultsDrawn + 1))
            )
            {
                _faults = own;
                Trace("world", $"fault {_faultsDrawn + 1}: {fault}");
                Inject(fault);
            }

            _faultsDrawn++;
        }
    }

    private void Inject(NodeFault fault)
    {
        if (Pick() is not { } node)
        {
            return;
        }

        switch (fault)
        {
            case NodeFault.PowerLoss or NodeFault.Kill when node.State != NodeState.Down:
                End(node, fault == NodeFault.PowerLoss, Around(_faults, TimeSpan.FromSeconds(1)));
                break;
            case NodeFault.DieInCall when node.State != NodeState.Down:
                node.Disk.DieAtCall(_faults.Next(1, 60));
                break;
            case NodeFault.Blackout:
                foreach (SimulatedNode each in _nodes.Where(static each => each.State != NodeState.Down))
                {
                    End(each, isPowerLost: true, Around(_faults, TimeSpan.FromSeconds(1)));
                }

                break;
            case NodeFault.Restart when node.Running is not null:
                Restart(node);
                break;
            case NodeFault.Pause when node.State != NodeState.Down:
                Pause(node, Around(_faults, TimeSpan.FromMilliseconds(700)));
                break;
            case NodeFault.CutOneWay:
                CutFor(node.Name, PickHost(), isBothWays: false);
                break;
            case NodeFault.Cut:
                CutFor(node.Name, PickHost(), isBothWays: true);
                break;
            case NodeFault.Isolate:
                Isolate(node, Around(_faults, TimeSpan.FromMilliseconds(1500)));
                break;
            case NodeFault.Reset:
                string other = PickHost();
                Trace(node.Name, $"connections to {other} are reset");
                _network.Reset(node.Name, other);
                break;
            case NodeFault.HalfOpen:
                string unaware = PickHost();
                Trace(node.Name, $"silently drops its connections to {unaware}, leaving them half-open");
                _network.Forget(node.Name, unaware);
                break;
            case NodeFault.Clog:
                (string from, string target) = _faults.Chance(500) ? (node.Name, PickHost()) : (PickHost(), node.Name);
                Clog(from, target, Around(_faults, TimeSpan.FromSeconds(1)));
                break;
            case NodeFault.CutClient:
                CutClient();
                break;
            case NodeFault.DiskError when _settings.Subject is null or { BearsDiskErrors: true }:
                FailDisk(node);
                break;
            case NodeFault.DiskFull when _settings.Subject is null or { BearsDiskErrors: true }:
                FillDisk(node);
                break;
            case NodeFault.DiskStall:
                StallDisk(node, Around(_faults, TimeSpan.FromMilliseconds(800)));
                break;
            case NodeFault.Rot when !_hasReplacedDisk && _settings.Subject is null or { DrawRot: not null }:
                Rot();
                break;
            case NodeFault.StateError when node.Stored is { } failing:
                FailState(node, failing);
                break;
            case NodeFault.StateRot when node.Stored is { } rotting:
                RotState(node, rotting);
                break;
            case NodeFault.Snapshot when node.Running is { } taking:
                node.Process!.Start(() => TakeSnapshotAsync(node, taking));
                break;
            case NodeFault.Overtake when node.State != NodeState.Down:
                Overtake(_faults.Chance(500) && Leading is { } overtaken ? overtaken : node);
                break;
            case NodeFault.Topple when _nodes.Count > 1:
                Topple();
                break;
            case NodeFault.Turnover
                when _nodes.Count <= MachinesMax - 2 && _nodes.Count(static each => each.Running is not null) >= 3:
                TurnOver();
                break;
            case NodeFault.CreateGroup
                when node is { Running: { } creating, Kind: not MemberKind.Witness } && _others.Count < OtherGroupsMax:
                CreateGroup(node, creating);
                break;
            case NodeFault.DeleteGroup when node is { Running: { } deleting, Kind: not MemberKind.Witness }:
                DeleteGroup(node, deleting);
                break;
            case NodeFault.WallJump:
                TimeSpan error = _faults.Next(TimeSpan.Zero, TimeSpan.FromMinutes(30)) - TimeSpan.FromMinutes(10);
                node.WallError += error;
                Trace(node.Name, $"wall clock jumps by {error}");
                if (node.Process is { } process)
                {
                    process.Time.WallError = node.WallError;
                }

                break;
            case NodeFault.Transfer when _nodes.Count > 1 && Leading is { Running: { } leader } leading:
                leading.Process!.Start(() => TransferAsync(leading, leader));
                break;
            case NodeFault.Join when _nodes.Count < MachinesMax:
                Join(_options.HasRot ? MemberKind.Voter : Kinds[_faults.Next(0, Kinds.Length - 1)]);
                break;
            case NodeFault.Remove
            or NodeFault.Promote
            or NodeFault.Demote
            or NodeFault.Replace when node.Running is { } running:
                ChangeMembers(fault, node, running);
                break;
            default:
                return;
        }

        Count(fault.ToString());
    }

    private SimulatedNode? Pick() =>
        _nodes[_faults.Next(0, _nodes.Count - 1)] is { IsRetired: false } picked ? picked : null;

    private string PickHost()
    {
        int drawn = _faults.Next(0, _nodes.Count + _options.Clients - 1);
        return drawn < _nodes.Count ? _nodes[drawn].Name : ClientName(drawn - _nodes.Count);
    }

    private void Restart(SimulatedNode node)
    {
        int incarnation = node.StartCount;
        TimeSpan downFor = Around(_faults, TimeSpan.FromMilliseconds(500));
        node.Process!.Start(() => StopAsync(node, () => _loop.Root.Start(async () =>
                {
                    await DelayAsync(downFor);
                    StartAgain(node, incarnation);
                })));
    }

    private void Pause(SimulatedNode node, TimeSpan length)
    {
        SimulatedProcess process = node.Process!;
        if (process.State != ProcessState.Running)
        {
            return;
        }

        Trace(node.Name, $"is paused for {length.TotalMilliseconds} ms");
        process.Pause();
        _loop.Root.Start(async () =>
        {
            await DelayAsync(length);
            process.Resume();
        });
    }

    private void CutFor(string a, string b, bool isBothWays)
    {
        if (a == b)
        {
            return;
        }

        bool isOutbound = isBothWays || _faults.Chance(500);
        TimeSpan length = Around(_faults, TimeSpan.FromSeconds(1));
        Trace(
            a,
            $"{(isBothWays ? "is partitioned from" : isOutbound ? "can't send to" : "can't receive from")} {b} for "
                + $"{length.TotalMilliseconds} ms"
        );
        List<(string, string)> links = [];
        if (isOutbound)
        {
            links.Add((a, b));
        }

        if (isBothWays || !isOutbound)
        {
            links.Add((b, a));
        }

        Cut(links, length);
    }

    private void Isolate(SimulatedNode node, TimeSpan length)
    {
        Trace(node.Name, $"is isolated for {length.TotalMilliseconds} ms");
        List<(string, string)> links = [];
        foreach (SimulatedNode other in _nodes.Where(other => other != node))
        {
            links.Add((node.Name, other.Name));
            links.Add((other.Name, node.Name));
        }

        Cut(links, length);
    }

    private void Cut(List<(string From, string Target)> links, TimeSpan length)
    {
        foreach ((string from, string target) in links)
        {
            _network.Cut(from, target);
        }

        _loop.Root.Start(async () =>
        {
            await DelayAsync(length);
            foreach ((string from, string target) in links)
            {
                _network.Heal(from, target);
            }
        });
    }

    private void Clog(string from, string target, TimeSpan length)
    {
        Trace(from, $"traffic to {target} is held back for {length.TotalMilliseconds} ms");
        _network.Clog(from, target, length);
    }

    private async Task TransferAsync(SimulatedNode node, GraftNode leader)
    {
        Trace(node.Name, "starts a leadership transfer");
        try
        {
            TransferResult result = await leader.Group().TransferLeadershipAsync();
            Trace(node.Name, $"leadership transfer finished: {result}");
            Mark(NodeMark.HandedOver);
        }
        catch (RejectedException rejected)
        {
            Trace(node.Name, $"leadership transfer rejected: {rejected.Message}");
        }
        catch (UnknownOutcomeException unknown)
        {
            // Another node had become leader, received the request and didn't respond.
            Trace(node.Name, $"leadership transfer outcome unknown: {unknown.Message}");
        }
    }

    private void CutClient()
    {
        string client = ClientName(_faults.Next(0, _options.Clients - 1));
        TimeSpan length = _faults.Next(
            TimeSpan.Zero,
            TimeSpan.FromTicks(Math.Min(_options.SessionLifetime.Ticks * 2, TimeSpan.FromSeconds(10).Ticks))
        );
        bool canSend = _faults.Chance(400);
        Trace(
            client,
            $"{(canSend ? "can't receive from any node" : "is partitioned from all nodes")} for "
                + $"{length.TotalMilliseconds} ms"
        );
        Cut(
            [
                .. _nodes.SelectMany(node =>
                    canSend
                        ? new (string, string)[] { (node.Name, client) }
                        : [(node.Name, client), (client, node.Name)]
                ),
            ],
            length
        );
    }

    private void HealAll()
    {
        _network.HealAll();
        foreach (SimulatedNode node in _nodes)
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
                StartAgain(node, node.StartCount);
            }
        }
    }
}
