namespace Graft.Server.Tests;

/// <summary>Tests that the routes that read the database are linearizable unless a request asks for less.</summary>
[Trait("Tier", "All")]
public sealed class DefaultConsistencyTests
{
    [Fact]
    public async Task A_node_without_a_quorum_serves_only_the_reads_that_accept_stale_data()
    {
        SqliteServer leader = await SqliteServer.StartAsync(configure: TestServer.BeCalm);
        await leader.Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");
        await using SqliteServer learner = await SqliteServer.StartAsync(leader, configure: static options =>
            options.JoinAs = MemberKind.Learner
        );
        (HttpMethod Method, string Path, string? Body)[] reads =
        [
            (HttpMethod.Post, "/db/query", """["SELECT a FROM t"]"""),
            (HttpMethod.Post, "/db/request", """["SELECT a FROM t"]"""),
            (HttpMethod.Get, "/api/v1/schema", null),
        ];
        Assert.Matches("^200", await learner.Client.GetAsync("/db/query?q=SELECT+a+FROM+t"));

        await leader.DisposeAsync();

        foreach ((HttpMethod method, string path, string? body) in reads)
        {
            Assert.Matches("^503", await learner.Client.AskAsync(method, $"{path}?timeout=20ms", body));
            Assert.Matches("^200(?!.*error)", await learner.Client.AskAsync(method, $"{path}?level=none", body));
        }
    }
}
