#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using Graft.Client;
using Graft.Tests;
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

/// <summary>The write lock after the holder's connection has closed.</summary>
[Trait("Tier", "All")]
public sealed class DisconnectTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Theory]
    [InlineData("a", false)]
    [InlineData("a", true)]
    [InlineData("b", false)]
    public void Writers_continue_within_a_second_and_the_transaction_has_lost_the_lock(string node, bool hasRead) =>
        Play(
            async (world, at) =>
            {
                await using GraftClient client = Connect(world, node);
                SqlTransaction holder = await BeginAsync(world, client, node, Locking);
                await RunAsync(holder, hasRead ? $"{Read}; {Add}" : Add);
                Assert.Equal(world.Nodes[node].Id, StatusOf(at("a")).HolderNode);

                world.Network.Reset("client", node);
                await AssertPromptAsync(world, at("c"));

                if (hasRead)
                {
                    await AssertConflictAsync(holder, "because its connection closed");
                    return;
                }

                await IncrementAsync(holder);
                Assert.Equal("3", await QueryAsync(at("c"), Read));
            }
        );

    [Fact]
    public void A_client_that_reconnects_at_once_keeps_the_lock_until_its_new_connection_closes() =>
        Play(
            static async (world, at) =>
            {
                await using GraftClient client = Connect(world, "a");
                SqlTransaction holder = await BeginAsync(world, client, "a", Locking);
                world.Network.Reset("client", "a");
                await RunAsync(holder, Add);

                await world.World.DelayAsync(Second);
                Assert.Equal((1, world.Nodes["a"].Id), (StatusOf(at("a")).Grants, StatusOf(at("a")).HolderNode));

                world.Network.Reset("client", "a");
                await AssertPromptAsync(world, at("c"));
            }
        );

    [Fact]
    public void The_waiting_transactions_of_a_dead_client_pass_the_lock_on() =>
        Play(
            static async (world, at) =>
            {
                await using GraftClient client = Connect(world, "a");
                await RunAsync(await BeginAsync(world, client, "a", Locking), Add);
                for (int i = 0; i < 5; i++)
                {
                    SqlTransaction deferred = await BeginAsync(world, client, "a", new());
                    _ = deferred.ExecuteAsync(TestDatabase.Request(Add)).AsTask();
                }

                await world.World.DelayAsync(Flush);
                Assert.Equal(5, StatusOf(at("a")).Waiters);
                world.Network.Cut("client", "a");
                world.Network.Reset("client", "a");

                TimeSpan began = world.World.Time.Elapsed;
                await IncrementAsync(await at("c").BeginAsync(Locking));
                Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.Zero, Second);
                Assert.Equal("1", await QueryAsync(at("c"), Read));
            }
        );

    [Fact]
    public void A_follower_that_dies_frees_the_lock_within_a_second() =>
        Play(
            static async (world, at) =>
            {
                await RunAsync(await at("b").BeginAsync(Locking), Add);
                Task writing = WriteAsync(at("a"), Add);
                await world.World.DelayAsync(5 * Flush);

                world.Silence("b");

                await world.World.DelayAsync(Second);
                Assert.True(writing.IsCompletedSuccessfully);
            }
        );

    [Fact]
    public void A_follower_that_reconnects_keeps_the_lock() =>
        Play(
            static async (world, at) =>
            {
                SqlTransaction holder = await at("b").BeginAsync(Locking);
                await RunAsync(holder, $"{Read}; {Add}");
                Task writing = WriteAsync(at("a"), Add);
                await world.World.DelayAsync(5 * Flush);

                world.Network.Reset("a", "b");

                await world.World.DelayAsync(2 * Second);
                Assert.False(writing.IsCompleted);
                await holder.CommitAsync();
                await writing;
            }
        );

    private static GraftClient Connect(MemoryCluster world, string node) =>
        new(
            new ClientOptions { Seeds = [MemoryCluster.At(node)] },
            new ClientSeams
            {
                Network = world.Network.At("client"),
                Time = world.World.Time,
                Seed = 7,
            }
        );

    private static ValueTask<SqlTransaction> BeginAsync(
        MemoryCluster world,
        GraftClient client,
        string node,
        SqlTransactionOptions options
    )
    {
        var level = ReadConsistency.LocalAt(world.Nodes[node].Id);
        return SqlTransaction.BeginAsync(
            (query, _, cancellation) => client.QueryAsync(query, level, Limit, cancellation),
            (command, cancellation) => client.WriteAsync(command, Limit, cancellation),
            options
        );
    }

    private static async Task AssertPromptAsync(MemoryCluster world, SqliteDatabase node)
    {
        TimeSpan began = world.World.Time.Elapsed;
        await WriteAsync(node, Add);
        Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.Zero, Second);
    }
}
