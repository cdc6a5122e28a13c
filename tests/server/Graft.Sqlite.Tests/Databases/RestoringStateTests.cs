using Graft.Consensus;

namespace Graft.Sqlite.Tests;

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

    [Fact]
    public void A_repeated_restore_that_overlaps_a_drop_is_not_reported_as_finished() =>
        HostCluster.Play(static async cluster =>
        {
            await cluster.StartAsync("a", "b", "c");
            List<string> refusals = [];

            // Each round starts the drop one round trip later.
            for (int round = 0; round < 5; round++)
            {
                (string name, Guid request) = ($"d{round}", Guid.NewGuid());
                HostedDatabase database = cluster["a"].Find((await BeginAsync("a")).Id)!;
                await BeginAsync("b");
                Task<DatabaseInfo> repeated = BeginAsync("b");
                for (int read = 0; read < round; read++)
                {
                    await database.Group.WaitAsync(ReadConsistency.Linearizable, default, CancellationToken.None);
                }

                byte[] retire = new DatabaseChange(DatabaseChangeKind.Retire, name).Encode();
                await database.Group.WriteOwnedAsync(retire, default, CancellationToken.None);
                try
                {
                    Assert.Equal(DatabasePhase.Restoring, (await repeated).Phase);
                }
                catch (DatabaseException refused)
                {
                    refusals.Add(refused.Message);
                }

                Task<DatabaseInfo> BeginAsync(string node) =>
                    cluster[node]
                        .Lifecycle.CreateAsync(name, 0, request, default, CancellationToken.None, isRestoring: true);
            }

            Assert.Contains(refusals, static text => text.Contains("created or dropped", StringComparison.Ordinal));
        });

    [Fact]
    public void A_dropped_database_remembers_that_its_restore_was_unfinished()
    {
        DatabaseState? opened = new DatabaseChange(DatabaseChangeKind.OpenForRestore, "shop").ApplyTo(null);

        string stored = new DatabaseChange(DatabaseChangeKind.Retire).ApplyTo(opened)!.ToText();

        Assert.True(DatabaseState.Parse(stored) is { IsRetired: true, IsRestoring: true });
    }
}
