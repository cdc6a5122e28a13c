#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using System.Globalization;
using Graft.Client;
using Graft.Consensus;
using Graft.Tests;
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

/// <summary>Tests that planned restarts and leadership transfers let transactions finish.</summary>
[Trait("Tier", "All")]
public sealed class PlannedChangeTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    public void Clients_that_never_retry_see_no_error_in_a_rolling_restart(int workers) =>
        Play(
            async (world, _) =>
            {
                var seams = new ClientSeams
                {
                    Network = world.Network.At("client"),
                    Time = world.World.Time,
                    Seed = 7,
                };
                await using var client = new GraftClient(new ClientOptions { Seeds = [MemoryCluster.At("b")] }, seams);
                (bool isOver, int commits) = (false, 0);
                Task load = AllAsync(workers, async _ =>
                {
                    while (!isOver)
                    {
                        await IncrementSlowlyAsync(world, await BeginAsync());
                        commits++;
                    }
                });

                foreach (string name in (string[])["a", "b", "c", "a"])
                {
                    await world.World.DelayAsync(2.5 * Second);
                    await world.StopAsync(name);
                    await world.StartAsync(name);
                }

                isOver = true;
                await load;
                await using SqlTransaction last = await BeginAsync();
                Assert.Equal(commits.ToString(CultureInfo.InvariantCulture), await RunAsync(last, Read));

                ValueTask<SqlTransaction> BeginAsync() =>
                    SqlTransaction.BeginAsync(
                        (query, level, cancellation) => client.QueryAsync(query, level, 30 * Second, cancellation),
                        (command, cancellation) => client.WriteAsync(command, 30 * Second, cancellation),
                        Locking
                    );
            }
        );

    [Theory]
    [InlineData("a", false)]
    [InlineData("c", false)]
    [InlineData("c", true)]
    public void Leadership_moves_between_two_holders(string node, bool stops) =>
        Play(
            async (world, at) =>
            {
                Task holder = IncrementSlowlyAsync(world, await at(node).BeginAsync(Locking));
                Task waiters = AllAsync(8, async _ =>
                    await IncrementSlowlyAsync(world, await at("b").BeginAsync(Locking))
                );
                Task writing = WriteAsync(at("b"), Add);
                TimeSpan began = world.World.Time.Elapsed;

                await (stops ? world.StopAsync("a") : at("a").Group.TransferLeadershipAsync());

                Assert.InRange(world.World.Time.Elapsed - began, Second, 2 * Second);
                await holder;
                await waiters;
                await writing;
                Assert.Equal("10", await QueryAsync(at("b"), Read));
            }
        );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_idle_holder_costs_one_drain_time(bool stops) =>
        Play(
            async (world, at) =>
            {
                await at("a").BeginAsync(Locking);
                TimeSpan began = world.World.Time.Elapsed;

                await (stops ? world.StopAsync("a") : at("a").Group.TransferLeadershipAsync());

                Assert.InRange(world.World.Time.Elapsed - began, 5 * Second, 6 * Second);
                Assert.True(at("b").Group.IsLeader || at("c").Group.IsLeader);
            }
        );

    [Fact]
    public void The_lock_is_granted_again_after_a_refused_transfer() =>
        Play(
            static async (world, at) =>
            {
                Task holder = IncrementSlowlyAsync(world, await at("a").BeginAsync(Locking));
                Task<SqlTransaction> waiting = at("a").BeginAsync(Locking).AsTask();

                await Assert.ThrowsAsync<RejectedException>(() =>
                    at("a").Group.TransferLeadershipAsync(new NodeId(99))
                );

                await holder;
                await IncrementAsync(await waiting);
                Assert.Equal("2", await QueryAsync(at("a"), Read));
            }
        );

    [Fact]
    public void A_refused_takeover_does_not_wait_for_the_holder() =>
        Play(
            static async (world, at) =>
            {
                await using SqlTransaction holder = await at("a").BeginAsync(Locking);
                GroupActor leader = world.Nodes["a"].Runtime.Find(GraftNode.DefaultGroup)!;
                TimeSpan began = world.World.Time.Elapsed;

                string? refusal = await leader.YieldLeadershipAsync(world.Nodes["b"].Id, new Term(99), Second);

                Assert.Equal("the leader has just changed", refusal);
                Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.Zero, Second / 10);
            }
        );

    [Theory]
    [InlineData("a")]
    [InlineData("c")]
    public void A_leader_that_leaves_on_stop_lets_the_holder_finish(string node) =>
        ClusterTests.Play(
            async (world, at) =>
            {
                world.Configure += static (name, options) => options.LeaveOnStop = name == "a";
                await world.StartThreeAsync();
                GraftNode leaving = world.Nodes["a"];
                await WriteAsync(at("a"), "CREATE TABLE t(id INTEGER PRIMARY KEY, n); INSERT INTO t VALUES (1, 0)");
                await WriteAsync(at("a"), "CREATE TABLE item(id INTEGER PRIMARY KEY AUTOINCREMENT, body)");
                await at("a").SetClusterSettingAsync(ClusterSetting.WriteLock, Limit);
                Task holder = IncrementSlowlyAsync(world, await at(node).BeginAsync(Locking));
                Task writing = WriteAsync(at("b"), Add);

                await world.StopAsync("a");

                await holder;
                await writing;
                Assert.Equal("2", await QueryAsync(at("b"), Read));
                Assert.False(at("b").Group.Members.Contains(leaving.Id));
            }
        );

    private static async Task IncrementSlowlyAsync(MemoryCluster world, SqlTransaction transaction)
    {
        await RunAsync(transaction, Read);
        await world.World.DelayAsync(Second);
        await IncrementAsync(transaction);
    }
}
