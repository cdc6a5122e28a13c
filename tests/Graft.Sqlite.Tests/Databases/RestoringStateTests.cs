using Graft.Consensus;

namespace Graft.Sqlite.Tests;

[Trait(TestReplication.Trait, TestReplication.Effects)]
public sealed class RestoringStateTests
{
    [Fact]
    public void A_node_that_lags_does_not_tell_a_repeated_restore_that_a_finished_one_is_unfinished() =>
        HostCluster.Play(static async cluster =>
        {
            await cluster.StartAsync("a", "b", "c");
            var request = Guid.NewGuid();
            GroupId id = (await BeginAsync("a")).Id;
            Assert.Equal(DatabasePhase.Restoring, (await BeginAsync("b")).Phase);
            cluster["b"].Node.Runtime.Find(id)!.Abandon("The test stopped this replica.");

            byte[] finish = new DatabaseChange(DatabaseChangeKind.EndRestore).Encode();
            await cluster["a"].Find(id)!.Group.WriteOwnedAsync(finish, default, CancellationToken.None);

            Assert.Equal(DatabasePhase.Restoring, cluster["b"].Lifecycle.List()[^1].Phase);
            await Assert.ThrowsAsync<ReadFailedException>(() => BeginAsync("b"));
            Assert.Equal(DatabasePhase.Open, (await BeginAsync("c")).Phase);

            Task<DatabaseInfo> BeginAsync(string node) =>
                cluster[node]
                    .Lifecycle.CreateAsync("shop", 0, request, default, CancellationToken.None, isRestoring: true);
        });
}
