using System.Text.Json;
using Graft.Consensus;

namespace Graft.Server.Tests;

public sealed class MembersApiTests
{
    [Fact]
    public async Task A_change_is_planned_and_then_made_as_planned()
    {
        await using TestServer stays = await TestServer.StartAsync(TestServer.BeCalm);
        await using TestServer goes = await TestServer.StartAsync(TestServer.BeCalm, stays);
        string body = $$"""{"remove":["{{goes.Server.Address}}"]}""";

        JsonElement plan = Parse(await stays.Client.PostAsync("/api/v1/members?dry_run", body));
        Assert.Equal((2, 1), (plan.GetProperty("now").GetArrayLength(), plan.GetProperty("after").GetArrayLength()));
        Assert.Equal(JsonValueKind.Null, plan.GetProperty("refusal").ValueKind);
        Assert.Equal(2, stays.Server.Node.Group().Members.Members.Length);
        ulong expected = plan.GetProperty("expected").GetUInt64();

        Assert.StartsWith(
            "409 ",
            await stays.Client.PostAsync(
                "/api/v1/members",
                $$"""{"remove":["{{goes.Server.Node.Id}}"],"expected":{{expected - 1}}}"""
            ),
            StringComparison.Ordinal
        );
        Parse(
            await stays.Client.PostAsync(
                "/api/v1/members",
                $$"""{"remove":["{{goes.Server.Node.Id}}"],"expected":{{expected}}}"""
            )
        );

        Assert.Equal(
            [stays.Server.Node.Id],
            stays.Server.Node.Group().Members.Members.ToArray().Select(static member => member.Id)
        );
    }

    [Fact]
    public async Task A_plan_says_why_it_would_be_refused()
    {
        await using TestServer server = await TestServer.StartAsync();

        JsonElement plan = Parse(
            await server.Client.PostAsync("/api/v1/members?dry_run", $$"""{"remove":["{{server.Server.Node.Id}}"]}""")
        );

        Assert.Equal(nameof(MembershipRefusal.NoVoterLeft), plan.GetProperty("refusal").GetString());
        Assert.NotEmpty(plan.GetProperty("why").GetString()!);
    }

    [Fact]
    public async Task A_malformed_change_is_rejected()
    {
        await using TestServer server = await TestServer.StartAsync();

        foreach (
            string body in (string[])
                [
                    "",
                    "[]",
                    """{"remove":"n1"}""",
                    """{"remove":[1]}""",
                    """{"remove":["somewhere"]}""",
                    """{"delete":["n1"]}""",
                    """{"expected":-1}""",
                    """{"addresses":{"n1":"nowhere"}}""",
                ]
        )
        {
            Assert.StartsWith(
                "400 ",
                await server.Client.PostAsync("/api/v1/members?dry_run", body),
                StringComparison.Ordinal
            );
        }
    }

    [Fact]
    public async Task Cluster_status_lists_each_member_and_the_quorum()
    {
        await using TestServer a = await TestServer.StartAsync(TestServer.BeCalm);
        await using TestServer b = await TestServer.StartAsync(TestServer.BeCalm, a);

        foreach (TestServer server in (TestServer[])[a, b])
        {
            JsonElement picture = Parse(await server.Client.GetAsync("/api/v1/cluster"));

            Assert.Equal(2, picture.GetProperty("nodes").GetArrayLength());
            Assert.Equal(
                (2, 2, 0),
                (
                    picture.GetProperty("quorum").GetProperty("voters").GetInt32(),
                    picture.GetProperty("quorum").GetProperty("needed").GetInt32(),
                    picture.GetProperty("quorum").GetProperty("tolerance").GetInt32()
                )
            );
            Assert.Equal(server.Server.Node.Id.ToString(), picture.GetProperty("observed_by").GetString());
        }
    }

    [Fact]
    public async Task A_follower_knows_of_the_others_though_it_has_no_link_to_them()
    {
        await using TestServer leader = await TestServer.StartAsync(TestServer.BeCalm);
        await using TestServer asked = await TestServer.StartAsync(TestServer.BeCalm, leader);
        await using TestServer other = await TestServer.StartAsync(TestServer.BeCalm, leader);
        await asked
            .Server.Node.Group()
            .WaitAsync(ReadConsistency.Linearizable, cancellation: TestContext.Current.CancellationToken);
        Assert.Null(
            (await asked.Server.Node.Group().StatusAsync()).Peers.Single(peer => peer.Node == other.Server.Node.Id).Link
        );

        JsonElement picture = Parse(await asked.Client.GetAsync("/api/v1/cluster"));
        Assert.Equal(3, picture.GetProperty("quorum").GetProperty("reachable").GetInt32());
        JsonElement node = picture
            .GetProperty("nodes")
            .EnumerateArray()
            .Single(node => node.GetProperty("id").GetString() == other.Server.Node.Id.ToString());
        Assert.Equal(
            (other.Server.Address.ToString(), "leader"),
            (node.GetProperty("address").GetString(), node.GetProperty("source").GetString())
        );
        Assert.Contains(
            $"\"addr\":\"{other.Server.Address}\"",
            await asked.Client.GetAsync("/status?key=store.nodes"),
            StringComparison.Ordinal
        );

        // So a member can be identified by its address on any node.
        Assert.Equal(
            "200",
            await asked.Client.AskAsync(HttpMethod.Delete, "/remove", $$"""{"id":"{{other.Server.Address}}"}""")
        );
        Assert.False(leader.Server.Node.Group().Members.Contains(other.Server.Node.Id));
    }

    [Fact]
    public async Task An_address_shared_by_two_members_is_rejected_as_ambiguous()
    {
        await using TestServer leader = await TestServer.StartAsync(TestServer.BeCalm);
        await using TestServer b = await TestServer.StartAsync(TestServer.BeCalm, leader);
        await using TestServer asked = await TestServer.StartAsync(TestServer.BeCalm, leader);

        // Simulate a machine that restarted with an empty disk while its old identity is still a member.
        await leader.Server.Node.Group().AnnounceAsync(b.Server.Node.Id, leader.Server.Address);
        await asked
            .Server.Node.Group()
            .WaitAsync(ReadConsistency.Linearizable, cancellation: TestContext.Current.CancellationToken);

        string answer = await asked.Client.AskAsync(
            HttpMethod.Delete,
            "/remove",
            $$"""{"id":"{{leader.Server.Address}}"}"""
        );

        Assert.Matches(
            $"^400 {leader.Server.Address} is the address of both n[0-9]+ and n[0-9]+; specify the node ID instead$",
            answer
        );
        Assert.Equal(3, leader.Server.Node.Group().Members.Members.Length);
    }

    [Fact]
    public async Task Scope_all_queries_each_member_and_reports_unreachable_ones()
    {
        await using TestServer a = await TestServer.StartAsync(TestServer.BeCalm);
        await using TestServer b = await TestServer.StartAsync(TestServer.BeCalm, a);
        await using TestServer c = await TestServer.StartAsync(TestServer.BeCalm, a);
        Dictionary<string, JsonElement> nodes = await AskAllAsync(c);
        Assert.Equal(3, nodes.Count);
        foreach (TestServer server in (TestServer[])[a, b, c])
        {
            JsonElement node = nodes[server.Server.Node.Id.ToString()];
            Assert.Equal(server.Server.Address.ToString(), node.GetProperty("address").GetString());
            Assert.Equal(a.Server.Node.Id.ToString(), node.GetProperty("own").GetProperty("leader").GetString());
            Assert.Equal(server.Server.Node.Id.ToString(), node.GetProperty("own").GetProperty("name").GetString());
        }

        // The remaining node still reports its status without a leader.
        await a.DisposeAsync();
        await b.DisposeAsync();
        nodes = await AskAllAsync(c);

        Assert.All((TestServer[])[a, b], gone =>
        {
            JsonElement node = nodes[gone.Server.Node.Id.ToString()];
            Assert.False(node.GetProperty("reachable").GetBoolean());
            Assert.Equal(JsonValueKind.Null, node.GetProperty("own").ValueKind);
            Assert.NotEmpty(node.GetProperty("error").GetString()!);
        });
        Assert.True(nodes[c.Server.Node.Id.ToString()].GetProperty("reachable").GetBoolean());
        Assert.Equal("400 scope must be all or omitted", await c.Client.GetAsync("/api/v1/cluster?scope=some"));
    }

    private static async Task<Dictionary<string, JsonElement>> AskAllAsync(TestServer server) =>
        Parse(await server.Client.GetAsync("/api/v1/cluster?scope=all"))
            .GetProperty("nodes")
            .EnumerateArray()
            .ToDictionary(static node => node.GetProperty("id").GetString()!);

    private static JsonElement Parse(string answer)
    {
        Assert.StartsWith("200 ", answer, StringComparison.Ordinal);
        return JsonElement.Parse(answer[4..]);
    }
}
