using Graft.Client;
using Graft.Tests;

namespace Graft.Coordination.Tests;

/// <summary>Tests dictionaries on simulated nodes, some of which are killed.</summary>
public sealed class DictionaryWorldTests
{
    private const int Keys = 3;

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1)]
    [InlineData(2)]
    public void No_confirmed_change_is_lost_while_nodes_are_killed_and_watchers_end_at_the_last_state(ulong seed) =>
        MemoryCluster.Play(
            async world =>
            {
                world.Others = static (_, group) => GraftCoordination.MachineOf(group);
                await world.StartThreeAsync();
                await Member(world, "a").OpenDictionary<string, int>("counters").CountAsync();
                using var over = new CancellationTokenSource();
                int[] confirmed = new int[Keys];
                int[] unknown = new int[Keys];
                SortedDictionary<string, int> seen = new(StringComparer.Ordinal);
                await using GraftCoordination watcher = Outside(world, "watcher");
                Task watching = WatchAsync(watcher.OpenDictionary<string, int>("counters"), seen, over.Token);
                List<GraftCoordination> programs =
                [
                    .. Enumerable.Range(0, 3).Select(i => Outside(world, $"program{i}")),
                ];
                bool isOver = false;
                Task[] counting =
                [
                    .. programs.Select(async program =>
                    {
                        IReplicatedDictionary<string, int> counters = program.OpenDictionary<string, int>("counters");
                        for (int i = 0; !isOver; i++)
                        {
                            try
                            {
                                await counters.UpdateAsync($"{i % Keys}", static count => count + 1);
                                confirmed[i % Keys]++;
                            }
                            catch (UnknownOutcomeException)
                            {
                                unknown[i % Keys]++;
                            }
                            catch (GraftException)
                            {
                                // The write was not applied.
                            }

                            await world.World.DelayAsync(TimeSpan.FromMilliseconds(20));
                        }
                    }),
                ];

                foreach (string name in (string[])["a", "c", "b", "a"])
                {
                    await world.World.DelayAsync(TimeSpan.FromSeconds(1));
                    world.Silence(name);
                    await world.StopAsync(name);
                    await world.World.DelayAsync(TimeSpan.FromSeconds(2));
                    await world.StartAsync(name);
                }

                isOver = true;
                await Task.WhenAll(counting);
                IReplicatedDictionary<string, int> left = programs[0].OpenDictionary<string, int>("counters");
                for (int i = 0; i < Keys; i++)
                {
                    int count = (await left.GetAsync($"{i}"))!.Value;
                    Assert.InRange(count, confirmed[i], confirmed[i] + unknown[i]);
                    Assert.InRange(confirmed[i], 50, int.MaxValue);
                    await world.World.UntilAsync(() => seen.GetValueOrDefault($"{i}") == count, "the watcher has it");
                }

                Cancel(over);
                await watching;
                foreach (GraftCoordination program in programs)
                {
                    await program.DisposeAsync();
                }
            },
            seed
        );

    [Fact]
    public void An_external_watcher_sees_changes_rolled_back_by_quorum_loss_recovery() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, group) => GraftCoordination.MachineOf(group);
            await world.StartThreeAsync();
            await Member(world, "a").OpenDictionary<string, int>("stock").CountAsync();
            await using GraftCoordination watcher = Outside(world, "watcher");
            IReplicatedDictionary<string, int> stock = watcher.OpenDictionary<string, int>("stock");
            await stock.SetAsync("tea", 1);
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            using var over = new CancellationTokenSource();
            SortedDictionary<string, int> seen = new(StringComparer.Ordinal);
            Task watching = FollowAsync(stock, seen, over.Token);
            await world.StopAsync("a");
            await stock.SetAsync("tea", 2);
            await stock.SetAsync("toast", 2);
            await world.World.UntilAsync(() => seen.Values.SequenceEqual([2, 2]), "the watcher has what will be lost");

            await world.StopAsync("b");
            await world.StopAsync("c");
            ClusterRecovery.Recover(world.Disks["a"], [], new RecoveryOptions { Drawn = 7 });
            await world.StartAsync("a");

            await world.World.UntilAsync(() => seen.Values.SequenceEqual([1]), "the watcher has what is left");
            await stock.SetAsync("tea", 3);
            await world.World.UntilAsync(() => seen.Values.SequenceEqual([3]), "the watcher has what is new");
            Cancel(over);
            await watching;
        });

    [Fact]
    public void A_local_read_asks_no_other_node() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, group) => GraftCoordination.MachineOf(group);
            await world.StartThreeAsync();
            IReplicatedDictionary<string, int> stock = Member(world, "b").OpenDictionary<string, int>("stock");
            await stock.SetAsync("tea", 5);
            Assert.Equal(5, (await stock.GetAsync("tea"))?.Value);

            world.Silence("b");

            Assert.Equal(5, (await stock.GetAsync("tea", ReadConsistency.Local))?.Value);
            await Assert.ThrowsAsync<ReadFailedException>(async () => await stock.GetAsync("tea"));
        });

    [Fact]
    public void An_entry_expires_on_all_nodes_without_further_writes() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, group) => GraftCoordination.MachineOf(group);
            await world.StartThreeAsync();
            List<IReplicatedDictionary<string, int>> members =
            [
                .. world.Nodes.Keys.Select(name => Member(world, name).OpenDictionary<string, int>("stock")),
            ];
            await members[0].SetAsync("tea", 5, TimeSpan.FromMinutes(2));

            await world.World.DelayAsync(TimeSpan.FromMinutes(1.9));
            Assert.Equal(5, (await members[1].GetAsync("tea"))?.Value);
            await world.World.DelayAsync(TimeSpan.FromMinutes(0.2));

            foreach (IReplicatedDictionary<string, int> member in members)
            {
                Assert.Null(await member.GetAsync("tea", ReadConsistency.Local));
            }
        });

    private static GraftCoordination Member(MemoryCluster world, string name) =>
        GraftCoordination.Of(world.Nodes[name], world.World.Time);

    // A separate method, because in async code the analyzers require CancelAsync, which would run outside the
    // simulation.
    private static void Cancel(CancellationTokenSource source) => source.Cancel();

    private static GraftCoordination Outside(MemoryCluster world, string host) =>
        GraftCoordination.Connect(
            new ClientOptions { Seeds = [MemoryCluster.At("a"), MemoryCluster.At("b"), MemoryCluster.At("c")] },
            new ClientSeams
            {
                Network = world.Network.At(host),
                Time = world.World.Time,
                Seed = (ulong)host.Length,
            }
        );

    private static async Task FollowAsync(
        IReplicatedDictionary<string, int> stock,
        SortedDictionary<string, int> seen,
        CancellationToken over
    )
    {
        try
        {
            await foreach (ReplicatedChange<string, int> change in stock.WatchAsync(cancellation: over))
            {
                seen.Remove(change.Key);
                if (change.Entry is { } entry)
                {
                    seen.Add(change.Key, entry.Value);
                }
            }
        }
        catch (OperationCanceledException) when (over.IsCancellationRequested)
        {
            // The test is over.
        }
    }

    private static async Task WatchAsync(
        IReplicatedDictionary<string, int> counters,
        SortedDictionary<string, int> seen,
        CancellationToken over
    )
    {
        try
        {
            await foreach (ReplicatedChange<string, int> change in counters.WatchAsync(cancellation: over))
            {
                Assert.False(change.Entry!.Value < seen.GetValueOrDefault(change.Key), "An earlier change came later.");
                seen[change.Key] = change.Entry.Value;
            }
        }
        catch (OperationCanceledException) when (over.IsCancellationRequested)
        {
            // The test is over.
        }
    }
}
