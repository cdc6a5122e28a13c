#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using System.Globalization;
using Graft.Client;
using Graft.Consensus;
using Graft.Tests;
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

/// <summary>Tests that planned restarts and leadership transfers let transactions finish.</summary>
[Trait(TestReplication.Trait, TestReplication.Effects)]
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

    private static async Task IncrementSlowlyAsync(MemoryCluster world, SqlTransaction transaction)
    {
        await RunAsync(transaction, Read);
        await world.World.DelayAsync(Second);
        await IncrementAsync(transaction);
    }
}
