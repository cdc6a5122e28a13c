using Graft.Sqlite;

namespace Graft.Data.Tests;

/// <summary>Counts the round trips of a transaction, by cutting the leader off until the commit.</summary>
public sealed class LeaseTransactionTests
{
    private static CancellationToken None => CancellationToken.None;

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("Lease", "IMMEDIATE", false)]
    [InlineData("Lease", "CONCURRENT", false)]
    [InlineData("Linearizable", "IMMEDIATE", true)]
    [InlineData("Local", "CONCURRENT", true)]
    public void With_a_lease_only_the_commit_needs_a_quorum(string consistency, string mode, bool waits) =>
        DataWorld.Play(async world =>
        {
            GraftDataSource source = world.Connect($"Consistency={consistency}");
            await using GraftConnection connection = await source.OpenConnectionAsync(None);
            await connection.SendAsync("CREATE TABLE t AS SELECT 0 AS n", None);

            Assert.Equal(waits, await NeedsQuorumAsync(world, IncrementAsync));

            await connection.SendAsync("COMMIT", None);
            await world.DelayAsync(1000);
            Assert.Equal(1L, await connection.FetchAsync("SELECT n FROM t", None));

            async Task IncrementAsync()
            {
                await connection.SendAsync($"BEGIN {mode}", None);
                object? before = await connection.FetchAsync("SELECT n FROM t", None);
                await connection.SendAsync($"UPDATE t SET n = {before} + 1", None);
            }
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Tier", "All")]
    public void An_embedded_transaction_uses_the_lease_on_request(bool usesLease) =>
        DataWorld.Play(async world =>
        {
            var options = new SqlTransactionOptions { UsesLease = usesLease };

            bool waits = await NeedsQuorumAsync(world, async () =>
                await (await world.DatabaseAt("a").BeginAsync(options, default, None)).DisposeAsync()
            );

            Assert.NotEqual(usesLease, waits);
        });

    private static async Task<bool> NeedsQuorumAsync(DataWorld world, Func<Task> start)
    {
        await world.DelayAsync(100);
        world.Nodes.Network.Cut("a", "b");
        world.Nodes.Network.Cut("a", "c");
        Task work = start();
        await world.DelayAsync(50);
        bool waits = !work.IsCompleted;
        world.Nodes.Network.Heal("a", "b");
        world.Nodes.Network.Heal("a", "c");
        await work;
        return waits;
    }
}
