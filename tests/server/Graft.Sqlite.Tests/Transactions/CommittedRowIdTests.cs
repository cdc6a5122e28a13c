#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using Graft.Consensus;
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

/// <summary>A transaction avoids the rowids of an acknowledged commit that its snapshot doesn't include.</summary>
[Trait("Tier", "All")]
public sealed class CommittedRowIdTests
{
    private const string Insert = "INSERT INTO item(body) VALUES (1) RETURNING id";

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Rowids_stay_reserved_until_the_leader_publishes_the_commit(bool isHolder, bool isRemote) =>
        Play(
            async (_, at) =>
            {
                SqlTransactionOptions options = isHolder ? Locking : Optimistic;
                SqlTransaction first = isRemote
                    ? await BeginOnAsync(at("a"), options, command => at("a").Group.WriteAsync(command))
                    : await at("a").BeginAsync(options);
                Assert.Equal("1", await RunAsync(first, Insert));
                LogIndex commit = await first.CommitAsync();

                SqlTransaction second = await BeginWithoutAsync(at("a"), commit);

                Assert.Equal("2", await RunAsync(second, Insert));
                await second.CommitAsync();
            }
        );

    [Fact]
    public void Rowids_stay_reserved_until_a_follower_applies_the_commit() =>
        Play(
            static async (world, at) =>
            {
                SqlTransaction first = await BeginOnAsync(at("b"), Optimistic, command =>
                {
                    world.Network.Cut("a", "b");
                    return at("a").Group.WriteAsync(command);
                });
                Assert.Equal("1", await RunAsync(first, Insert));
                LogIndex commit = await first.CommitAsync();
                await world.World.DelayAsync(Flush);

                SqlTransaction second = await BeginWithoutAsync(at("b"), commit);

                Assert.Equal("2", await RunAsync(second, Insert));
                world.Network.Heal("a", "b");
                await second.CommitAsync();
            }
        );

    private static ValueTask<SqlTransaction> BeginOnAsync(
        SqliteDatabase node,
        SqlTransactionOptions options,
        Func<ReadOnlyMemory<byte>, ValueTask<WriteResult>> write
    ) =>
        SqlTransaction.BeginAsync(
            (query, level, cancellation) => node.Group.QueryAsync(query, level, Limit, cancellation),
            (command, _) => write(command),
            options
        );

    // Continues like a BEGIN whose consistency check preceded the commit.
    private static async Task<SqlTransaction> BeginWithoutAsync(SqliteDatabase node, LogIndex commit)
    {
        Assert.False(node.Machine.Transactions.HasOpen);
        OpenTransaction open = await node.Machine.Transactions.BeginAsync(Optimistic);
        Assert.True(open.BeganAt < commit, "The snapshot already includes the commit.");
        return new SqlTransaction(new LocalTransaction(node, open));
    }
}
