using System.Text;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>
/// Additional Raft groups. Every write to the second group is preceded by an attempt to create that group. The other
/// groups are created once, used, and possibly deleted.
/// </summary>
internal sealed class OtherGroups(
    WorldLoop loop,
    NodeWorldOptions options,
    RunPhase phase,
    RandomStreams streams,
    RunLog log,
    SimulatedCluster cluster,
    CallTracker calls,
    ClusterWaiter waiter
)
{
    private const int OtherGroupsMax = 5;

    private static readonly GroupId Second = new(2);

    private readonly SortedDictionary<GroupId, OtherGroup> _others = [];

    internal bool CanCreate => _others.Count < OtherGroupsMax;

    /// <summary>Returns a group's history, or null if the group's creation was never requested.</summary>
    internal CommandHistory? HistoryOf(GroupId id) => _others.GetValueOrDefault(id)?.History;

    internal IEnumerable<GroupId> ListExisting() => _others.Values.Where(Exists).Select(static group => group.Id);

    /// <summary>Starts the calls to additional groups, if this run has such groups.</summary>
    internal void StartCallers()
    {
        if (options.HasGroups)
        {
            AddGroup(Second);
            loop.Root.Start(UseGroupsAsync);
        }
    }

    private OtherGroup AddGroup(GroupId id) => _others[id] = new OtherGroup(id, new CommandHistory(loop));

    private async Task UseGroupsAsync()
    {
        SeededRandom random = streams.Acts.Fork();
        while (!phase.AreCallersDone)
        {
            await loop.DelayAsync(random.Around(options.CallPause * 4));
            SimulatedNode node = cluster.Nodes[random.Next(0, cluster.Nodes.Count - 1)];
            if (
                !phase.AreCallersDone
                && node is { Running: { } running, Kind: not MemberKind.Witness }
                && calls.CountOpen(node.Process!) < options.OutstandingMax
            )
            {
                SimulatedProcess process = node.Process!;
                TimeSpan timeout = random.Next(TimeSpan.FromMilliseconds(5), TimeSpan.FromSeconds(8));
                OtherGroup group = _others.Values.ElementAt(random.Next(0, _others.Count - 1));
                process.Start(() =>
                    random.Chance(700)
                        ? WriteOtherAsync(process, running, group, timeout)
                        : ReadOtherAsync(process, running, group, timeout)
                );
            }
        }
    }

    internal void CreateGroup(SimulatedNode node, GraftNode running)
    {
        OtherGroup group = AddGroup(new GroupId((ulong)_others.Count + 2));
        node.Process!.Start(() => CreateOtherAsync(node.Process!, running, group, TimeSpan.FromSeconds(8)));
    }

    private async Task<GraftGroup?> CreateOtherAsync(
        SimulatedProcess process,
        GraftNode running,
        OtherGroup group,
        TimeSpan timeout
    )
    {
        Call creation = calls.Begin(process, $"create {group.Id}", timeout);
        try
        {
            GraftGroup created = await running.CreateGroupAsync(group.Id, timeout, CancellationToken.None);
            group.IsCreated = true;
            calls.End(creation, "created");
            return created;
        }
        catch (GraftException failure)
        {
            calls.End(creation, $"creation not confirmed: {failure.Message}");
            return null;
        }
    }

    internal void DeleteGroup(SimulatedNode node, GraftNode running)
    {
        if (
            _others.Values.LastOrDefault(static group =>
                group is { IsCreated: true, IsDeleting: false } && group.Id != Second
            ) is
            { } group
        )
        {
            group.IsDeleting = true;
            node.Process!.Start(() => DeleteOtherAsync(node.Process!, running, group));
        }
    }

    private async Task<bool> DeleteOtherAsync(SimulatedProcess process, GraftNode running, OtherGroup group)
    {
        TimeSpan timeout = TimeSpan.FromSeconds(8);
        Call deletion = calls.Begin(process, $"delete {group.Id}", timeout);
        try
        {
            await running.DeleteGroupAsync(group.Id, timeout, CancellationToken.None);
            calls.End(deletion, "deleted");
            return true;
        }
        catch (GraftException failure)
        {
            calls.End(deletion, $"deletion not confirmed: {failure.Message}");
            return false;
        }
    }

    private async Task WriteOtherAsync(SimulatedProcess process, GraftNode running, OtherGroup group, TimeSpan timeout)
    {
        // Every caller creates the second group repeatedly. The other groups are created once, so a node that was down
        // must discover them without a caller's help.
        GraftGroup? used =
            group.Id == Second ? await CreateOtherAsync(process, running, group, timeout) : Find(running, group);
        if (used is null)
        {
            return;
        }

        Call call = calls.Begin(process, $"write to {group.Id}", timeout);
        int floor = group.History.Floor;
        string command = $"{process.Name}-{call.Number}";
        group.History.RecordSubmitted(command);
        try
        {
            WriteResult result = await used.WriteAsync(
                Encoding.UTF8.GetBytes(command),
                new WriteOptions { Timeout = timeout },
                CancellationToken.None
            );
            group.History.Acknowledge(command, result.Index, result.Answer, floor);
            calls.End(call, "committed");
        }
        catch (RejectedException rejected)
        {
            group.History.Reject(command, rejected.Message);
            calls.End(call, $"rejected: {rejected.Reason} {rejected.Message}");
        }
        catch (UnknownOutcomeException unknown)
        {
            calls.End(call, $"outcome unknown: {unknown.Write} {unknown.Message}");
        }
    }

    private async Task ReadOtherAsync(SimulatedProcess process, GraftNode running, OtherGroup group, TimeSpan timeout)
    {
        if (Find(running, group) is not { } used)
        {
            return;
        }

        Call call = calls.Begin(process, $"read {group.Id}", timeout);
        int floor = group.History.Floor;
        try
        {
            QueryResult result = await used.QueryAsync(
                default,
                ReadConsistency.Linearizable,
                timeout,
                CancellationToken.None
            );
            group.History.Read($"{process.Name} {call.Number} of {group.Id}", result.Answer, floor, isKnown: true);
            calls.End(call, "read succeeded");
        }
        catch (GraftException failed)
        {
            calls.End(call, $"read failed: {failed.Message}");
        }
    }

    private static GraftGroup? Find(GraftNode running, OtherGroup group)
    {
        try
        {
            return running.Group(group.Id);
        }
        catch (ArgumentException)
        {
            // The group was deleted.
            return null;
        }
    }

    /// <summary>
    /// Completes the group operations requested during the fault phase, so that each group exists on all nodes or on
    /// none.
    /// </summary>
    internal async Task SettleGroupsAsync()
    {
        foreach (OtherGroup group in _others.Values)
        {
            SimulatedNode coordinator = cluster.Members.First(static node => node.Kind != MemberKind.Witness);
            bool isSettled = false;
            for (int i = 0; i < ClusterWaiter.SettleAttempts && !isSettled; i++)
            {
                isSettled = await coordinator.InvokeAsync(async running =>
                    group.IsDeleting
                        ? await DeleteOtherAsync(coordinator.Process!, running, group)
                        : !group.IsCreated
                            || await CreateOtherAsync(coordinator.Process!, running, group, TimeSpan.FromSeconds(8))
                                is not null
                );
            }

            loop.Require(isSettled, $"a healed cluster must be able to create and delete groups: {group.Id}");
            log.Trace(
                "world",
                $"{group.Id} has {group.History.Length} commands: "
                    + $"{string.Join("; ", cluster.Members.Select(node => DescribeGroup(node, group)))}"
            );
            await waiter.UntilAsync(
                () => HasSettled(group),
                "all nodes must "
                    + $"{(group.IsDeleting ? $"learn that {group.Id} was deleted" : $"have the state of {group.Id}")}"
            );
            if (group is { IsDeleting: true, History.Length: > 0 })
            {
                log.Mark(NodeMark.GroupDeleted);
            }
        }
    }

    // A repaired node must take part in new groups like any other node.
    internal async Task BeginGroupAsync()
    {
        OtherGroup group = AddGroup(new GroupId((ulong)_others.Count + 3));
        SimulatedNode coordinator = cluster.Members.First(static node => node.Kind != MemberKind.Witness);
        for (int i = 0; i < ClusterWaiter.SettleAttempts && group.History.Acknowledged == 0; i++)
        {
            await coordinator.InvokeAsync(async running =>
            {
                if (await CreateOtherAsync(coordinator.Process!, running, group, TimeSpan.FromSeconds(8)) is not null)
                {
                    await WriteOtherAsync(coordinator.Process!, running, group, TimeSpan.FromSeconds(8));
                }

                return true;
            });
        }

        loop.Require(
            group.History.Acknowledged > 0,
            "recovered nodes must be able to create a group and write to it: "
                + $"{group.Id} ({string.Join("; ", cluster.Members.Select(node => DescribeGroup(node, group)))})"
        );
    }

    /// <summary>Whether these nodes also form a majority in every other group.</summary>
    /// <remarks>Those groups may have fewer voters than the first group.</remarks>
    internal bool SufficeInOtherGroups(SimulatedNode[] nodes) =>
        _others.Values.All(group =>
            nodes.All(node =>
                node.Running is not { } running
                || Find(running, group) is not { Members: { Members.IsEmpty: false } members }
                || SimulatedCluster.IsMajority(members, nodes)
            )
        );

    internal bool HasConvergedInAll() => cluster.HaveConverged() && _others.Values.All(HasSettled);

    private static string DescribeGroup(SimulatedNode node, OtherGroup group) =>
        node.Running is { } running && Find(running, group) is { } found
            ? $"{node.Name} {(found.IsLeader ? "is leader" : $"follows {found.Leader}")}, applied "
                + $"{found.Applied}, "
                + $"{(node.OtherMachines.TryGetValue(group.Id, out ListMachine? machine) ? machine.Length : -1)} "
                + $"commands, members {found.Members}"
            : $"{node.Name} is down or doesn't have the group";

    /// <summary>
    /// Whether a group exists: its deletion wasn't requested, and its creation was confirmed or a running node knows
    /// its members.
    /// </summary>
    private bool Exists(OtherGroup group) =>
        !group.IsDeleting
        && (
            group.IsCreated
            || cluster.Members.Any(node =>
                node.Running is { } running && Find(running, group) is { Members.Members.IsEmpty: false }
            )
        );

    // Whether all nodes have the group's state, or know of its deletion. Includes nodes that joined after the group was
    // created. Excludes witnesses, which have no state and learn of groups from other nodes.
    private bool HasSettled(OtherGroup group) =>
        cluster
            .Members.Where(static node => node.Kind != MemberKind.Witness)
            .All(node =>
                group.IsDeleting
                    ? node.Running is { } running && Find(running, group) is null
                    : group.History.Length == 0
                        || (
                            node.OtherMachines.TryGetValue(group.Id, out ListMachine? machine)
                            && machine.Length == group.History.Length
                        )
            );

    private sealed class OtherGroup(GroupId id, CommandHistory history)
    {
        internal GroupId Id => id;

        internal CommandHistory History => history;

        /// <summary>Whether the group's creation was confirmed to a caller.</summary>
        internal bool IsCreated { get; set; }

        /// <summary>Whether the group's deletion was requested.</summary>
        internal bool IsDeleting { get; set; }
    }
}
