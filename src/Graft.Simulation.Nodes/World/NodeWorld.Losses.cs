using Graft.Consensus;
using Graft.Network;
using Graft.Simulation.Disks;

namespace Graft.Simulation.Nodes;

/// <summary>
/// <content>
/// The third phase: machines lose their data one at a time and recover from the other nodes. Then a minority goes down,
/// and the remaining nodes must keep serving requests.
/// </content>
/// </summary>
public sealed partial class NodeWorld
{
    private static readonly NodeLoss[] Losses = Enum.GetValues<NodeLoss>();
    private static readonly TimeSpan FreeSpaceDetectionTime = TimeSpan.FromSeconds(2);

    private readonly SeededRandom _losses;

    private async Task PlayLossesAsync()
    {
        if (!_settings.HasLosses || _settings.Subject is not null || !_losses.Chance(500))
        {
            return;
        }

        Trace("world", "phase 3: machines lose data one at a time");
        _faults = _losses;
        foreach (SimulatedNode node in Members.Where(_ => _losses.Chance(500)))
        {
            node.Copy = (node.Disk.Fork(), node.Stored?.Copy(_losses.Fork()), _history.Floor);
        }

        for (int rounds = _losses.Next(1, 2); rounds > 0; rounds--)
        {
            foreach (SimulatedNode node in Shuffle(Members).Take(_losses.Next(0, 3)).ToArray())
            {
                NodeLoss loss = Losses[_losses.Next(0, Losses.Length - 1)];
                SimulatedNode[] others = [.. Members.Where(other => other != node)];
                if (Suffice(others) && SufficeInOtherGroups(others))
                {
                    await LoseAsync(node, loss);
                }
            }

            if (_losses.Chance(300))
            {
                await BeginGroupAsync();
            }

            await RunWithMinorityDownAsync();
        }
    }

    private SimulatedNode[] Shuffle(IEnumerable<SimulatedNode> nodes) =>
        [
            .. nodes
                .Select(node => (node, _losses.NextUInt64()))
                .OrderBy(static drawn => drawn.Item2)
                .Select(static drawn => drawn.node),
        ];

    /// <summary>Whether these nodes form a majority, and include a voter that stores state.</summary>
    private bool Suffice(SimulatedNode[] nodes) =>
        Leading?.Running?.Group().Members is { } members
        && IsMajority(members, nodes)
        && Array.Exists(nodes, node => node.Kind != MemberKind.Witness && members.IsVoter(node.Id!.Value));

    /// <summary>Whether these nodes also form a majority in every other group.</summary>
    /// <remarks>Those groups may have fewer voters than the first group.</remarks>
    private bool SufficeInOtherGroups(SimulatedNode[] nodes) =>
        _others.Values.All(group =>
            nodes.All(node =>
                node.Running is not { } running
                || Find(running, group) is not { Members: { Members.IsEmpty: false } members }
                || IsMajority(members, nodes)
            )
        );

    /// <summary>Whether witnesses alone would still not form a quorum after removing one full voter.</summary>
    private bool CanSpareVoter() =>
        Leading?.Running?.Group().Members is { } members
        && members.Members.ToArray().Count(static member => member is { Role: MemberRole.Voter, IsWitness: true })
            <= (members.IncomingVoters.Length - 1) / 2;

    /// <summary>
    /// Takes a machine down, destroys some of its data, restarts the machine and waits for full recovery.
    /// </summary>
    private async Task LoseAsync(SimulatedNode node, NodeLoss loss)
    {
        loss = loss == NodeLoss.Present && node.Copy is null ? NodeLoss.Log : loss;
        bool isOutdated =
            loss == NodeLoss.Present && node.Kind != MemberKind.Witness && _history.Floor > node.Copy!.Value.Confirmed;
        NodeId before = node.Id!.Value;
        GoDown(node, isPowerLost: _losses.Chance(500));
        Count($"Lose{loss}");
        Damage(node, loss);
        await DelayAsync(Around(_losses, TimeSpan.FromSeconds(1)));

        // A cluster may reject a new witness until the lost witness is removed. Conversely, a new voter may have to
        // join before the lost voter can be removed.
        bool isRemovedFirst =
            node.Id is null && (node.Kind == MemberKind.Witness || (_losses.Chance(500) && CanSpareVoter()));
        if (isRemovedFirst)
        {
            await RemoveLostAsync(before);
        }

        StartAgain(node, node.StartCount);
        if (!isRemovedFirst && node.Kind == MemberKind.Witness)
        {
            // The node may not discover until startup that the data directory is unusable.
            await UntilAsync(
                () => node.Id is null || HasRecovered(),
                $"{node.Name} must recover all data or get a new disk"
            );
            isRemovedFirst = node.Id is null;
            await (isRemovedFirst ? RemoveLostAsync(before) : Task.CompletedTask);
        }

        await UntilAsync(HasRecovered, $"{node.Name} must recover all data");
        _history.Require(
            !isOutdated || node.Id != before,
            $"a node must reject an outdated copy of its data directory: {node.Name}"
        );
        if (node.Id != before && !isRemovedFirst)
        {
            await RemoveLostAsync(before);
        }

        if (_losses.Chance(500))
        {
            await WriteAtLeaderAsync();
        }

        // The repair must become permanent even without further writes.
        await DelayAsync(TimeSpan.FromSeconds(2) + Around(_losses, TimeSpan.FromSeconds(20)));
        node.IsCorrupted = false;
        Trace(node.Name, "has fully recovered");
        Mark(NodeMark.LossHealed);

        bool HasRecovered() => node.Running is not null && HasLeader() && HasConvergedInAll();
    }

    private void Damage(SimulatedNode node, NodeLoss loss)
    {
        SimulatedDisk disk = node.Disk;
        node.IsCorrupted = true;
        string[] log = [.. disk.VisibleFiles.Where(static file => file.StartsWith("log/", StringComparison.Ordinal))];
        switch (loss)
        {
            case NodeLoss.Log:
                Trace(node.Name, "loses its log");
                foreach (string file in log)
                {
                    disk.Delete(file);
                }

                disk.FlushDirectory("log");
                break;
            case NodeLoss.Scratch:
                if (
                    log.Where(static file => file.EndsWith(".log", StringComparison.Ordinal))
                        .Max(StringComparer.Ordinal) is
                    { } newest
                )
                {
                    int end = Array.FindLastIndex(disk.ReadVisible(newest), static each => each != 0);
                    long at = _losses.Next(0, Math.Max(0, end));
                    Trace(node.Name, $"disk is corrupted in {newest} at offset {at}");
                    disk.LoseSector(newest, at, LostSectorContent.Zeros);
                }

                break;
            case NodeLoss.Present:
                Trace(node.Name, "disk is replaced by an older copy");
                (node.Disk, node.Stored, _) = node.Copy!.Value;
                node.Copy = null;
                break;
            default:
                ReplaceDisk(node, "all data on the old disk is lost");
                break;
        }
    }

    // Removes a lost node from every group, including groups whose creation was never confirmed. Each group has a
    // separate membership, and would otherwise count the lost node forever.
    private async Task RemoveLostAsync(NodeId lost)
    {
        foreach (
            GroupId group in _others
                .Values.Where(Exists)
                .Select(static group => group.Id)
                .Prepend(GraftNode.DefaultGroup)
                .ToArray()
        )
        {
            var timeout = TimeSpan.FromSeconds(6);
            bool isRemoved = false;
            for (int i = 0; i < PollsMax && !isRemoved; i++)
            {
                // A membership change may be in progress, because the machine's new node has just joined.
                await DelayAsync(TimeSpan.FromMilliseconds(500));
                await UntilAsync(() => Leading is not null, "a leader must be elected");
                isRemoved = await InvokeOnAsync(Leading!, async running =>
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
                        Trace("world", $"failed to remove {lost} from {group}: {exception.Message}");
                        return !running.Group(group).Members.Contains(lost);
                    }
                });
            }

            _history.Require(isRemoved, $"removing a node whose disk is lost must succeed: {lost} from {group}");
        }
    }

    private bool HasConvergedInAll() => HaveConverged() && _others.Values.All(HasSettled);

    // A repaired node must take part in new groups like any other node.
    private async Task BeginGroupAsync()
    {
        OtherGroup group = AddGroup(new GroupId((ulong)_others.Count + 3));
        SimulatedNode coordinator = Members.First(static node => node.Kind != MemberKind.Witness);
        for (int i = 0; i < SettleAttempts && group.History.Acknowledged == 0; i++)
        {
            await InvokeOnAsync(coordinator, async running =>
            {
                if (await CreateOtherAsync(coordinator.Process!, running, group, TimeSpan.FromSeconds(8)) is not null)
                {
                    await WriteOtherAsync(coordinator.Process!, running, group, TimeSpan.FromSeconds(8));
                }

                return true;
            });
        }

        _history.Require(
            group.History.Acknowledged > 0,
            "recovered nodes must be able to create a group and write to it: "
                + $"{group.Id} ({string.Join("; ", Members.Select(node => DescribeGroup(node, group)))})"
        );
    }

    /// <summary>
    /// Some machines fail at once during writes, or all lose power and some don't return. A majority remains, including
    /// a node that stores state.
    /// </summary>
    private async Task RunWithMinorityDownAsync()
    {
        await UntilAsync(() => HasLeader() && HasConvergedInAll(), "all nodes must reach the same state");
        SimulatedNode leader = Leading!;
        Membership members = leader.Running!.Group().Members;
        SimulatedNode[] voters = [.. Shuffle(Members.Where(node => members.IsVoter(node.Id!.Value)))];
        int most = (members.IncomingVoters.Length - 1) / 2;
        bool isBlackout = _losses.Chance(500);

        SimulatedNode[] missing = [.. voters.OrderBy(node => !isBlackout && node == leader ? 0 : 1).Take(most)];
        SimulatedNode[] left = [.. Members.Except(missing)];
        if (!Suffice(left))
        {
            return;
        }

        // Don't fill disks if there is a witness: its acknowledgement would replace that of the member whose disk is
        // full, so the newest payloads could be on the leader alone.
        bool mayFill = !isBlackout && !Array.Exists(voters, static node => node.Kind == MemberKind.Witness);
        SimulatedNode[] full = mayFill ? [.. left.Where(_ => _losses.Chance(200))] : [];
        Array.ForEach(full, FillUp);
        await WriteAndCrashAsync(leader, missing, isBlackout);
        Trace("world", $"remaining nodes: {string.Join(", ", left.Select(static node => node.Name))}");
        await UntilAsync(
            () => left.Any(Leads),
            $"{string.Join(", ", left.Select(static node => node.Name))} must elect a leader"
        );
        Array.ForEach(full, static node => node.Disk.QuotaBytes = null);
        await UntilAsync(
            () => left.Any(node => Leads(node) && node.Machine!.Length >= _history.Floor),
            "the leader must have all acknowledged writes"
        );
        await ReadAtLeaderAsync();
        if (full.Length > 0)
        {
            // A node checks for free space once per second, and rejects writes until then.
            await DelayAsync(FreeSpaceDetectionTime);
        }

        await WriteAtLeaderAsync();
        Mark(NodeMark.PartSufficed);
        if (_losses.Chance(500))
        {
            await DelayAsync(Around(_losses, TimeSpan.FromSeconds(10)));
        }

        foreach (SimulatedNode node in missing)
        {
            StartAgain(node, node.StartCount);
        }

        await UntilAsync(() => HasLeader() && HasConvergedInAll(), "all nodes must reach the same state");
    }

    // Fills a node's disk. The node can't store any more commands, but still votes.
    private void FillUp(SimulatedNode node)
    {
        Trace(node.Name, "disk is full");
        Mark(NodeMark.VoterFull);
        node.HasFilled = true;
        node.Disk.QuotaBytes = node.Disk.UsedBytes;
    }

    private async Task WriteAndCrashAsync(SimulatedNode leader, SimulatedNode[] missing, bool isBlackout)
    {
        if (_losses.Chance(300))
        {
            // Delay the entries to one follower, although that follower stays up the whole time.
            SimulatedNode late = Members.ElementAt(_losses.Next(0, Members.Count() - 1));
            Clog(leader.Name, late.Name, _losses.Next(TimeSpan.Zero, _options.ElectionTimeout / 2));
        }

        GraftNode running = leader.Running!;
        for (int writes = _losses.Next(0, 4); writes > 0; writes--)
        {
            var timeout = TimeSpan.FromSeconds(5);
            leader.Process!.Start(() =>
                WriteAsync(
                    leader.Process,
                    timeout,
                    async command =>
                        await running
                            .Group()
                            .WriteAsync(
                                Fill(command, _losses),
                                new WriteOptions { Timeout = timeout },
                                CancellationToken.None
                            ),
                    null,
                    _losses
                )
            );
        }

        await DelayAsync(_losses.Next(TimeSpan.Zero, TimeSpan.FromMilliseconds(_losses.Chance(500) ? 5 : 50)));
        foreach (SimulatedNode node in Members.ToArray())
        {
            if (missing.Contains(node))
            {
                GoDown(node, isPowerLost: isBlackout || _losses.Chance(500));
            }
            else if (isBlackout)
            {
                End(node, isPowerLost: true, Around(_losses, TimeSpan.FromSeconds(1)));
            }
        }
    }

    private async Task WriteAtLeaderAsync()
    {
        long before = _history.Acknowledged;
        for (int i = 0; i < SettleAttempts && _history.Acknowledged == before; i++)
        {
            await UntilAsync(() => Leading is not null, "a leader must be elected");
            SimulatedNode leader = Leading!;
            GraftNode running = leader.Running!;
            var timeout = TimeSpan.FromSeconds(8);
            leader.Process!.Start(() =>
                WriteAsync(
                    leader.Process,
                    timeout,
                    async command =>
                        await running
                            .Group()
                            .WriteAsync(
                                Fill(command, _losses),
                                new WriteOptions { Timeout = timeout },
                                CancellationToken.None
                            ),
                    null,
                    _losses
                )
            );
            await DelayAsync(TimeSpan.FromMilliseconds(1));
            await UntilAsync(() => _callers.Open.Count == 0, "all calls must complete");
        }

        _history.Require(
            _history.Acknowledged > before,
            "a majority that is up, connected and intact must accept writes"
        );
    }

    private async Task ReadAtLeaderAsync()
    {
        long before = _history.Reads;
        for (int i = 0; i < SettleAttempts && _history.Reads == before; i++)
        {
            await UntilAsync(() => Leading is not null, "a leader must be elected");
            SimulatedNode leader = Leading!;
            GraftNode running = leader.Running!;
            var timeout = TimeSpan.FromSeconds(8);
            leader.Process!.Start(() =>
                ReadAsync(leader.Process, timeout, ReadConsistency.Linearizable, _losses, async query =>
                    await running
                        .Group()
                        .QueryAsync(query, ReadConsistency.Linearizable, timeout, CancellationToken.None)
                )
            );
            await DelayAsync(TimeSpan.FromMilliseconds(1));
            await UntilAsync(() => _callers.Open.Count == 0, "all calls must complete");
        }

        _history.Require(
            _history.Reads > before,
            "acknowledged writes must be readable from a majority that is up, connected and intact"
        );
    }
}
