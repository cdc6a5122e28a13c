using Graft.Consensus;
using Graft.Testing;

namespace Graft.Tests;

/// <summary>Every edit of a command's types works through a rollout and a rollback, or is refused.</summary>
public sealed class ReleasePairTests
{
    public static TheoryData<string> Edits => [.. ReleaseEdits.All.Keys];

    public static TheoryData<string> DeployableEdits =>
        [.. ReleaseEdits.All.Keys.Where(static name => ReleaseEdits.All[name].Verdict != Verdict.RefusedAtStart)];

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Edits))]
    public void An_edit_has_its_declared_verdict_and_serving_nodes_never_differ(string name)
    {
        // Consecutive seeds nest the edited type differently.
        int first = ReleaseEdits.All.Keys.Index().Single(each => each.Item == name).Index;
        for (int seed = first; seed < first + TestTier.Size(1, AppRelease.Nestings, 10 * AppRelease.Nestings); seed++)
        {
            TestContext.Current.TestOutputHelper?.WriteLine($"seed {seed}");
            MemoryCluster.Play(world => new Rollout(world, ReleaseEdits.All[name], seed).RunAsync(), (ulong)seed);
        }
    }

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(DeployableEdits))]
    public void An_edit_has_its_declared_verdict_if_a_witness_is_upgraded_first(string name) =>
        MemoryCluster.Play(async world =>
        {
            ReleaseEdit edit = ReleaseEdits.All[name];
            AppRelease after = edit.After.Build(nesting: 0);
            var cluster = new ReleaseCluster(world);
            await cluster.StartAsync(edit.Before.Build(nesting: 0));
            await cluster.AddWitnessAsync("w", after);

            foreach (SentCommand addition in after.Additions)
            {
                Assert.Contains(
                    edit.Member,
                    await cluster.RequireRejectedAsync("w", addition),
                    StringComparison.Ordinal
                );
            }

            foreach (SentCommand command in after.Commands)
            {
                await cluster.SendAsync("w", command);
            }

            await cluster.RequireEqualStatesAsync(ReleaseCluster.Names);
        });

    [Theory]
    [MemberData(nameof(Edits))]
    public void Comparing_the_stored_contracts_finds_the_edits_that_cannot_be_deployed(string name)
    {
        ReleaseEdit edit = ReleaseEdits.All[name];
        for (int nesting = 0; nesting < AppRelease.Nestings; nesting++)
        {
            CommandContract earlier = edit.Before.Build(nesting).Contract;
            CommandContract stored = ContractText.Read(ContractText.Write(earlier));

            IReadOnlyList<string> messages = ContractComparison.Compare(stored, edit.After.Build(nesting).Contract);

            Assert.Equal(earlier.Encoded, stored.Encoded);
            Assert.Empty(ContractComparison.Compare(stored, earlier));
            Assert.True(
                messages.Count > 0 == (edit.Verdict == Verdict.RefusedAtStart || edit.IsIncompatible),
                string.Join('\n', messages)
            );
        }
    }

    private sealed class Rollout(MemoryCluster world, ReleaseEdit edit, int seed)
    {
        private readonly ReleaseCluster _cluster = new(world);
        private readonly SeededRandom _random = new((ulong)seed);
        private readonly AppRelease _before = edit.Before.Build(seed % AppRelease.Nestings);
        private readonly AppRelease _after = edit.After.Build(seed % AppRelease.Nestings);
        private int _written;
        private bool _isOver;

        internal async Task RunAsync()
        {
            await _cluster.StartAsync(_before);
            await SendAllAsync("a", _before.Commands, GraftNode.DefaultGroup);
            Task load = WriteAsync();
            await (edit.Verdict == Verdict.RefusedAtStart ? RequireRefusedAsync(Shuffle()[0], _after) : RollAsync());
            _isOver = true;
            await load;

            Assert.NotEqual(0, _written);
            await _cluster.RequireEqualStatesAsync(ReleaseCluster.Names);
        }

        private async Task RollAsync()
        {
            await DeployEverywhereAsync(_after);
            await DeployEverywhereAsync(_before);
            if (edit.Verdict == Verdict.RejectedWhenProposed)
            {
                // Once every member can read the additions, they are accepted, and prevent a rollback.
                await DeployEverywhereAsync(_after);
                await SendAllAsync(Shuffle()[0], _after.Additions, GraftNode.DefaultGroup);
                await RequireRefusedAsync(Shuffle()[0], _before);
            }
        }

        private async Task DeployEverywhereAsync(AppRelease release)
        {
            foreach (string name in Shuffle())
            {
                await StopAsync(name);
                Assert.Null(await _cluster.DeployAsync(name, release));

                await _cluster.LeadAsync(Shuffle()[0]);
                bool createsGroup = _cluster.Groups.Count == 1;
                await ProbeAsync(createsGroup ? await _cluster.CreateGroupAsync(name) : GraftNode.DefaultGroup);
                await _cluster.RequireEqualStatesAsync(ReleaseCluster.Names);
            }
        }

        // Sends what each release can send at this stage of the rollout.
        private async Task ProbeAsync(GroupId group)
        {
            string[] upgraded = [.. Shuffle().Where(name => _cluster.ReleaseOf(name) == _after)];
            foreach (SentCommand addition in upgraded.Length is 1 or 2 ? _after.Additions : [])
            {
                string message = await _cluster.RequireRejectedAsync(upgraded[0], addition, group);
                RequireParts(message, edit.Type, edit.Member, "only once all members run a release");
            }

            await world.World.UntilAsync(
                () => world.Nodes.Values.All(node => node.Runtime.Find(group) is not null),
                "all nodes have the group"
            );
            foreach (string name in ReleaseCluster.Names)
            {
                await SendAllAsync(name, _cluster.ReleaseOf(name).Commands, group);
            }
        }

        // The release is refused whether the node replays the commands, or loads a snapshot that covers them.
        private async Task RequireRefusedAsync(string name, AppRelease refused)
        {
            AppRelease working = _cluster.ReleaseOf(name);
            foreach (bool hasSnapshot in (bool[])[false, true])
            {
                await (hasSnapshot ? _cluster.TakeSnapshotsAsync(name) : _cluster.RequireEqualStatesAsync([name]));
                string? halted = await _cluster.DeployAsync(name, refused);

                RequireParts(halted ?? "The node is ready.", edit.Type, edit.Member, edit.Remedy);
                Assert.False((await world.Nodes[name].StatusAsync()).IsReady);
                await Assert.ThrowsAsync<ReadFailedException>(() => _cluster.ReadAsync(name, GraftNode.DefaultGroup));
                foreach (SentCommand command in refused.Commands)
                {
                    await Assert.ThrowsAsync<RejectedException>(() => _cluster.SendAsync(name, command));
                }

                string[] others = [.. ReleaseCluster.Names.Where(other => other != name)];
                await _cluster.RequireEqualStatesAsync(others);
                Assert.Null(await _cluster.DeployAsync(name, working));
            }
        }

        // While the node is down, the others may compact their logs, so that it needs their snapshots.
        private async Task StopAsync(string name)
        {
            if (_random.Chance(500))
            {
                await _cluster.TakeSnapshotsAsync(name);
            }

            await world.StopAsync(name);
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(_random.Next(0, 600)));
            foreach (string other in _random.Chance(500) ? world.Nodes.Keys.ToArray() : [])
            {
                await _cluster.TakeSnapshotsAsync(other);
            }
        }

        private async Task WriteAsync()
        {
            do
            {
                string name = Shuffle()[0];
                SentCommand[] commands = _cluster.ReleaseOf(name).Commands;
                try
                {
                    if (commands.Length > 0 && world.Nodes.ContainsKey(name))
                    {
                        await _cluster.SendAsync(name, commands[_random.Next(0, commands.Length - 1)]);
                        _written++;
                    }
                }
                catch (GraftException failure)
                    when (failure is not RejectedException { Reason: RejectReason.Malformed })
                {
                    // The node was stopped or refused, or the leader changed.
                }

                await world.World.DelayAsync(TimeSpan.FromMilliseconds(_random.Next(1, 100)));
            } while (!_isOver);
        }

        private async Task SendAllAsync(string name, SentCommand[] commands, GroupId group)
        {
            foreach (SentCommand command in commands)
            {
                await _cluster.SendAsync(name, command, group);
            }
        }

        private static void RequireParts(string message, params string[] parts) =>
            Assert.True(Array.TrueForAll(parts, part => message.Contains(part, StringComparison.Ordinal)), message);

        private string[] Shuffle() => [.. ReleaseCluster.Names.OrderBy(_ => _random.NextUInt64())];
    }
}
