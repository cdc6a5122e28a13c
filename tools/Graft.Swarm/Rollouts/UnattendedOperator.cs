using System.Text;
using Graft.Consensus;

namespace Graft.Swarm;

/// <summary>
/// A deployment tool that sees only readiness. Whenever all nodes are ready, it restarts, wipes or replaces one of
/// them, while a client writes to every group.
/// </summary>
internal sealed class UnattendedOperator(RolloutCluster cluster)
{
    private const int Steps = 4;

    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(90);

    private readonly List<GroupId> _groups = [GraftNode.DefaultGroup, RolloutCluster.Configured];
    private readonly List<(GroupId Group, string Command)> _acknowledged = [];
    private bool _isOver;

    private SeededRandom Random => cluster.Random;

    internal async Task RunAsync()
    {
        cluster.Loop.Root.Start(WriteAsync);
        cluster.Machines.ForEach(cluster.Start);
        await CrashSometimesAsync();
        await WaitForReadinessAsync();
        cluster.Loop.Observe(TimeSpan.FromMilliseconds(10), CheckVoters);
        await CreateGroupAsync();
        for (int step = 0; step < Steps; step++)
        {
            await WaitForReadinessAsync();
            RolloutMachine machine = cluster.Draw();
            await (
                Random.Next(0, 5) switch
                {
                    0 when machine.Kind == MemberKind.Voter => ReplaceAsync(machine),
                    1 or 2 => RestartAsync(machine, wipes: false),
                    _ => RestartAsync(machine, wipes: true),
                }
            );
        }

        await WaitForReadinessAsync();
        _isOver = true;
        foreach (RolloutMachine machine in cluster.Machines.Where(static each => each.Kind == MemberKind.Voter))
        {
            await RetryAsync("every node serves every group", () => cluster.CallAsync(machine, CheckStateAsync));
        }
    }

    private async Task RestartAsync(RolloutMachine machine, bool wipes)
    {
        cluster.Record(wipes ? "wipes" : "restarts", machine.Name);
        if (Random.Chance(500))
        {
            await cluster.CallAsync(machine, static node => node.DisposeAsync().AsTask());
        }

        cluster.Kill(machine);
        if (wipes)
        {
            cluster.Wipe(machine);
        }

        await cluster.DelayAsync(Random.Next(0, 1500));
        cluster.Start(machine);
        if (wipes && Random.Chance(150))
        {
            // The new disk fails too, possibly in the middle of the replacement.
            await cluster.DelayAsync(Random.Next(0, 3000));
            cluster.Record("repeated wipes", machine.Name);
            cluster.Kill(machine);
            cluster.Wipe(machine);
            cluster.Start(machine);
        }

        await (Random.Chance(150) ? CreateGroupAsync() : CrashSometimesAsync());
    }

    private async Task ReplaceAsync(RolloutMachine old)
    {
        cluster.Record("replacements", old.Name);
        cluster.Start(cluster.Add(old.Kind));
        await CrashSometimesAsync();
        await WaitForReadinessAsync();
        await RetryAsync("a node can leave", () =>
            cluster.CallAsync(old, static node => node.LeaveAsync(TimeSpan.FromSeconds(10)))
        );
        cluster.Kill(old);
        cluster.Machines.Remove(old);
    }

    private async Task CrashSometimesAsync()
    {
        if (Random.Chance(400))
        {
            await cluster.DelayAsync(Random.Next(0, Random.Chance(500) ? 600 : 3000));
            RolloutMachine machine = cluster.Draw();
            cluster.Record("crashes", machine.Name);
            cluster.Kill(machine);
            await cluster.DelayAsync(Random.Next(0, 1000));
            cluster.Start(machine);
        }
    }

    private async Task CreateGroupAsync()
    {
        var id = new GroupId((uint)_groups.Count + 1);
        await RetryAsync("a group can be created", () =>
            cluster.CallAsync(cluster.Draw(), node => node.CreateGroupAsync(id))
        );
        cluster.Record("groups created", $"{id}");
        _groups.Add(id);
    }

    private Task WaitForReadinessAsync() => RetryAsync("all nodes become ready", async () =>
        {
            string? reason = null;
            foreach (RolloutMachine machine in cluster.Machines.TakeWhile(_ => reason is null))
            {
                NodeStatus? status = null;
                reason = await cluster.CallAsync(machine, async node => status = await node.StatusAsync())
                    ?? (status!.IsReady ? null : $"{machine.Name}: {status.StartupPending ?? status.Explain()}");
            }

            return reason;
        });

    private async Task RetryAsync(string expectation, Func<Task<string?>> attempt)
    {
        TimeSpan deadline = cluster.Loop.Elapsed + StepTimeout;
        while (await attempt() is { } error)
        {
            Require(cluster.Loop.Elapsed < deadline, $"{expectation}: {error}");
            await cluster.DelayAsync(Random.Next(1, 100));
        }
    }

    private async Task WriteAsync()
    {
        for (int number = 0; !_isOver; number++)
        {
            (GroupId id, string command) = (_groups[Random.Next(0, _groups.Count - 1)], $"<{number}>");
            _ = cluster.CallAsync(cluster.Draw(), async node =>
            {
                // Using a group that the node doesn't have yet would make the node unready, and hide early readiness.
                if (node.Runtime.Find(id) is not null)
                {
                    await node.Group(id).WriteAsync(Encoding.UTF8.GetBytes(command));
                    cluster.Record("writes", $"{command} to {id}");
                    _acknowledged.Add((id, command));
                    Require(
                        !node.Group(id).IsLeader || node.Group(id).Members.IncomingVoters.Length > cluster.Size / 2,
                        $"a majority of the peers are voters before a write is acknowledged: {id}"
                    );
                }
            });
            await cluster.DelayAsync(Random.Next(0, 200));
        }
    }

    private void CheckVoters()
    {
        foreach (GroupActor group in cluster.Machines.SelectMany(static each => each.Node?.Runtime.AllGroups() ?? []))
        {
            if (
                group.View is { Role: Role.Leader, Membership: var members }
                && members.IncomingVoters.Length < cluster.Size - (cluster.HasWitness ? 1 : 0)
            )
            {
                Require(false, $"no rollout reduces the number of voters: {group.Id} has {members}");
            }
        }
    }

    private async Task CheckStateAsync(GraftNode node)
    {
        NodeId[] expected = [.. cluster.Machines.Select(static each => each.Node!.Id).Order()];
        foreach (GroupId id in _groups)
        {
            string[] written = [.. _acknowledged.Where(each => each.Group == id).Select(static each => each.Command)];
            string state = Encoding.UTF8.GetString((await node.Group(id).QueryAsync(default)).Answer.Span);
            string? lost = Array.Find(written, command => state.AsSpan().Count(command) != 1);
            Require(lost is null, $"an acknowledged write is applied exactly once: {lost} in {id}");
            Membership members = node.Group(id).Members;
            Require(
                members.Members.Length == expected.Length && members.IncomingVoters.SequenceEqual(expected),
                $"the ready nodes are the voters of every group: {id} has {members}"
            );
        }
    }

    private void Require(bool holds, string expectation)
    {
        if (!holds)
        {
            cluster.Loop.Fail($"invariant violated: {expectation}");
        }
    }
}
