#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using Graft.Client;
using Graft.Tests;

namespace Graft.Sqlite.Tests;

/// <summary>A client has a transaction on a node that it can no longer reach. Its call timeout is one minute.</summary>
public sealed class LostNodeTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_transaction_is_soon_known_to_be_lost_with_its_node(bool isStopped, bool areAllLost) =>
        ClusterTests.Play(
            async (world, at) =>
            {
                await world.StartThreeAsync();

                // The application has opened the database, but the client's transaction is its first request.
                Dictionary<string, SqliteDatabase> databases = world.Nodes.Keys.ToDictionary(
                    static name => name,
                    at,
                    StringComparer.Ordinal
                );
                var seams = new ClientSeams
                {
                    Network = world.Network.At("client"),
                    Time = world.World.Time,
                    Seed = 7,
                };
                await using var client = new GraftClient(
                    new ClientOptions { Seeds = [.. world.Nodes.Keys.Select(MemoryCluster.At)] },
                    seams
                );
                await using SqlTransaction transaction = await SqlTransaction.BeginAsync(
                    (query, level, cancellation) => client.QueryAsync(query, level, Timeout, cancellation),
                    (command, cancellation) => client.WriteAsync(command, Timeout, cancellation)
                );
                await transaction.ExecuteAsync(TestDatabase.Request("CREATE TABLE t(a)"));
                string[] names = [.. world.Nodes.Keys];
                string node = names.Single(name => databases[name].Machine.OpenTransactions.Open == 1);
                foreach (string lost in areAllLost ? names : [node])
                {
                    if (isStopped)
                    {
                        await world.StopAsync(lost);
                    }
                    else
                    {
                        world.Network.Cut("client", lost);
                    }
                }

                TimeSpan began = world.World.Time.Elapsed;
                await Assert.ThrowsAsync<TransactionConflictException>(async () =>
                    await transaction.ExecuteAsync(TestDatabase.Request("INSERT INTO t VALUES (1)"))
                );

                Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.Zero, TimeSpan.FromSeconds(15));
                await Assert.ThrowsAsync<TransactionConflictException>(async () => await transaction.CommitAsync());
            }
        );
}
