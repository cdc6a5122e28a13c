using Graft.Consensus;

namespace Graft.Tests.Pipeline;

/// <summary>Tests the results of writes that have no sequence number, and are resolved by log position.</summary>
public sealed class ResolvedResultTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Every_node_returns_the_result_of_a_write_that_timed_out(bool isSwitched) =>
        ToyCluster.Play(
            async cluster =>
            {
                WriteId write = await TimeOutAsync(cluster, "one");

                foreach (GraftNode node in cluster.Nodes.Nodes.Values)
                {
                    Assert.Equal("1:one", TestCluster.Text((await node.Group().ResolveAsync(write)).Answer));
                }
            },
            isSwitched
        );

    [Fact]
    public void A_result_is_read_from_overflow_parts() =>
        ToyCluster.Play(
            async cluster =>
            {
                LogIndex before = cluster.Group().Applied;
                WriteId write = await TimeOutAsync(cluster, "result 200000");

                WriteResult logged = await cluster.Group("b").ResolveAsync(write);

                Assert.True(write.Entry.Index > before.Next);
                Assert.Equal(200_000, logged.Answer.Length);
                Assert.Equal((await cluster.Group().ResolveAsync(write)).Answer.ToArray(), logged.Answer.ToArray());
            },
            prepare: static nodes => nodes.Configure += static (_, options) => options.CommandBytesMax = 64 << 10
        );

    [Fact]
    public void Only_the_node_that_received_the_write_has_a_result_that_is_too_large_for_the_log() =>
        ToyCluster.Play(async cluster =>
        {
            WriteId write = await TimeOutAsync(cluster, "result 300000");

            ResolvedWrite own = await cluster.Group().LookUpAsync(write, default);
            ResolvedWrite other = await cluster.Group("b").LookUpAsync(write, default);

            Assert.Equal((true, 300_000), (own.HasResult, own.Result.Length));
            Assert.Equal((false, "brief"), (other.HasResult, TestCluster.Text(other.BriefResult)));
        });

    [Fact]
    public void A_follower_reports_an_expired_session_as_forgotten() =>
        ToyCluster.Play(async cluster =>
        {
            WriteOptions session = await cluster.OpenSessionAsync();
            await cluster.CloseSessionAsync(session);

            UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
                await cluster.Group("b").ResolveAsync(new WriteId(default, session.Session, 1))
            );

            Assert.True(unknown.IsForgotten);
        });

    [Fact]
    public void After_compaction_only_the_node_that_received_the_write_has_its_result() =>
        ToyCluster.Play(
            async cluster =>
            {
                WriteId write = await TimeOutAsync(cluster, "one");
                await cluster.WriteAsync("two");
                await cluster.WriteAsync("three");
                await cluster.AssertStateAsync("one,two,three");
                foreach (string name in cluster.Nodes.Nodes.Keys)
                {
                    await cluster.Group(name).TakeSnapshotAsync();
                    await cluster.UntilAsync(() => cluster.Actor(name).LogBase > write.Entry.Index);
                }

                Assert.Equal("1:one", TestCluster.Text((await cluster.Group().ResolveAsync(write)).Answer));
                await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
                    await cluster.Group("b").ResolveAsync(write)
                );
            },
            prepare: static nodes => nodes.TrailingEntries = 1
        );

    private static async Task<WriteId> TimeOutAsync(ToyCluster cluster, string command)
    {
        cluster.Isolate("a");
        UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
            cluster.WriteAsync(command, ToyCluster.Within(20))
        );
        cluster.Isolate("a", isCut: false);
        Assert.Equal(0UL, unknown.Write.Session);
        return unknown.Write;
    }
}
