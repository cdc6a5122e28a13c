using Graft.Consensus;
using Graft.Network;
using Graft.Simulation.Disks;

namespace Graft.Simulation.Nodes;

/// <summary>
/// <content>The third phase: machines lose their data one at a time and are repaired by the others. Then some go down,
/// and the rest must suffice.</content>
/// </summary>
public sealed partial class NodeWorld
{
    private static readonly NodeLoss[] Losses = Enum.GetValues<NodeLoss>();
    private static readonly TimeSpan SpaceNoticed = TimeSpan.FromSeconds(2);

    private readonly SeededRandom _losses;

    private async Task PlayLossesAsync()
    {
        if (!_settings.HasLosses || _settings.Subject is not null || !_losses.Chance(500))
        {
            return;
        }

        Trace("world", "the third act");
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

            await DoWithoutSomeAsync();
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
    private bool Suffice(SimulatedNode[] some) =>
        Leading?.Running?.Group().Members is { } members
        && IsMajority(members, some)
        && Array.Exists(some, node => node.Kind != MemberKind.Witness && members.IsVoter(node.Id!.Value));

    /// <summary>Whether these nodes also form a majority in every other group.</summary>
    /// <remarks>Those groups may have fewer voters than the first group.</remarks>
    private bool SufficeInOtherGroups(SimulatedNode[] some) =>
        _others.Values.All(group =>
            some.All(node =>
                node.Running is not { } running
                || Find(running, group) is not { Members: { Members.IsEmpty: false } members }
                || IsMajority(members, some)
            )
        );

    /// <summary>Whether witnesses alone would still not form a quorum after removing one full voter.</summary>
    private bool CanSpareVoter() =>
        Leading?.Running?.Group().Members is { } members
        && members.Members.ToArray().Count(static member => member is { Role: MemberRole.Voter, IsWitness: true })
            <= (members.IncomingVoters.Length - 1) / 2;

    /// <summary>Takes a machine down, makes it lose data, restarts it and waits until it is fully repaired.</summary>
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

        // A cluster may not accept another witness until the lost one is removed, and may need a new voter before it
        // can remove one.
        bool isRemovedFirst =
            node.Id is null && (node.Kind == MemberKind.Witness || (_losses.Chance(500) && CanSpareVoter()));
        if (isRemovedFirst)
        {
            await RemoveLostAsync(before);
        }

        StartAgain(node, node.StartCount);
        if (!isRemovedFirst && node.Kind == MemberKind.Witness)
        {
            // The node may only discover at startup that its directory is unusable.
            await UntilAsync(() => node.Id is null || IsWhole(), $"{node.Name} has all again, or a new disk");
            isRemovedFirst = node.Id is null;
            await (isRemovedFirst ? RemoveLostAsync(before) : Task.CompletedTask);
        }

        await UntilAsync(IsWhole, $"{node.Name} has all again");
        _history.Require(
            !isOutdated || node.Id != before,
            $"a node refuses a directory that is an older copy: {node.Name}"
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
        Trace(node.Name, "is whole again");
        Mark(NodeMark.LossHealed);

        bool IsWhole() => node.Running is not null && HasLeader() && HasConvergedInAll();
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
                    Trace(node.Name, $"its disk rots in {newest} at {at}");
                    disk.LoseSector(newest, at, LostSectorContent.Zeros);
                }

                break;
            case NodeLoss.Present:
                Trace(node.Name, "gets an older copy of its disk");
                (node.Disk, node.Stored, _) = node.Copy!.Value;
                node.Copy = null;
                break;
            default:
                ReplaceDisk(node, "all on the old one is lost");
                break;
        }
    }

    // Each group has its own members, and would count the lost node forever. This includes groups whose creation was
    // never confirmed.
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
                await UntilAsync(() => Leading is not null, "somebody leads");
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
                    catch (GraftException refused) when (refused is RejectedException or UnknownOutcomeException)
                    {
                        Trace("world", $"{lost} isn't removed from {group}: {refused.Message}");
                        return !running.Group(group).Members.Contains(lost);
                    }
                });
            }

            _history.Require(isRemoved, $"a node whose disk is lost can be removed: {lost} from {group}");
        }
    }

    private bool HasConvergedInAll() => HaveConverged() && _others.Values.All(HasSettled);

    // A repaired node must take part in new groups like any other node.
    private async Task BeginGroupAsync()
    {
        OtherGroup group = AddGroup(new GroupId((ulong)_others.Count + 3));
        SimulatedNode asked = Members.First(static node => node.Kind != MemberKind.Witness);
        for (int i = 0; i < SettleAttempts && group.History.Acknowledged == 0; i++)
        {
            await InvokeOnAsync(asked, async running =>
            {
                if (await CreateOtherAsync(asked.Process!, running, group, TimeSpan.FromSeconds(8)) is not null)
                {
                    await WriteOtherAsync(asked.Process!, running, group, TimeSpan.FromSeconds(8));
                }

                return true;
            });
        }

        _history.Require(
            group.History.Acknowledged > 0,
            $"whole nodes can have another group: {group.Id} ({string.Join("; ", Members.Select(node => DescribeGroup(node, group)))})"
        );
    }

    /// <summary>
    /// Some machines fail at once during writes, or all lose power and some don't return. A majority remains, including
    /// a node that stores state.
    /// </summary>
    private async Task DoWithoutSomeAsync()
    {
        await UntilAsync(() => HasLeader() && HasConvergedInAll(), "all nodes have the same state");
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

        // A witness stands in for a member whose disk is full, so the newest entries could be on the leader alone.
        bool mayFill = !isBlackout && !Array.Exists(voters, static node => node.Kind == MemberKind.Witness);
        SimulatedNode[] full = mayFill ? [.. left.Where(_ => _losses.Chance(200))] : [];
        Array.ForEach(full, FillUp);
        await WriteAndGoAsync(leader, missing, isBlackout);
        Trace("world", $"{string.Join(", ", left.Select(static node => node.Name))} are left");
        await UntilAsync(
            () => left.Any(Leads),
            $"{string.Join(", ", left.Select(static node => node.Name))} have a leader"
        );
        Array.ForEach(full, static node => node.Disk.QuotaBytes = null);
        await UntilAsync(
            () => left.Any(node => Leads(node) && node.Machine!.Length >= _history.Floor),
            "the leader has all that was confirmed"
        );
        await ReadAtLeaderAsync();
        if (full.Length > 0)
        {
            // A node checks for free space once per second, and rejects writes until then.
            await DelayAsync(SpaceNoticed);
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

        await UntilAsync(() => HasLeader() && HasConvergedInAll(), "all nodes have the same state");
    }

    // The node can't store any more commands, but still votes.
    private void FillUp(SimulatedNode node)
    {
        Trace(node.Name, "its disk is full");
        Mark(NodeMark.VoterFull);
        node.HasFilled = true;
        node.Disk.QuotaBytes = node.Disk.UsedBytes;
    }

    private async Task WriteAndGoAsync(SimulatedNode leader, SimulatedNode[] missing, bool isBlackout)
    {
        if (_losses.Chance(300))
        {
            // One follower receives the entries late, although it has been up the whole time.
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
            await UntilAsync(() => Leading is not null, "somebody leads");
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
            await UntilAsync(() => _callers.Open.Count == 0, "all calls have ended");
        }

        _history.Require(_history.Acknowledged > before, "a majority that is up, connected and whole takes writes");
    }

    private async Task ReadAtLeaderAsync()
    {
        long before = _history.Reads;
        for (int i = 0; i < SettleAttempts && _history.Reads == before; i++)
        {
            await UntilAsync(() => Leading is not null, "somebody leads");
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
            await UntilAsync(() => _callers.Open.Count == 0, "all calls have ended");
        }

        _history.Require(
            _history.Reads > before,
            "what was confirmed can be read from a majority that is up, connected and whole"
        );
    }
}
