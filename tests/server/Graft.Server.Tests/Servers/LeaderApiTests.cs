using System.Text.Json;

namespace Graft.Server.Tests;

public sealed class LeaderApiTests
{
    [Fact]
    public async Task A_leadership_transfer_through_a_follower_matches_its_plan()
    {
        await using TestServer a = await TestServer.StartAsync(TestServer.BeCalm);
        await using TestServer b = await TestServer.StartAsync(TestServer.BeCalm, a);
        (TestServer leader, TestServer other) = a.Server.Node.Group().IsElected ? (a, b) : (b, a);
        string id = other.Server.Node.Id.ToString();

        foreach (string body in (string[])["", $$"""{"to":"{{id}}"}"""])
        {
            JsonElement plan = Parse(await other.Client.PostAsync("/api/v1/leader?dry_run", body));
            Assert.Equal(
                (leader.Server.Node.Id.ToString(), id),
                (plan.GetProperty("leader").GetString(), plan.GetProperty("to").GetString())
            );
            Assert.Equal(JsonValueKind.Null, plan.GetProperty("why_not").ValueKind);
        }

        Assert.True(leader.Server.Node.Group().IsElected);
        Assert.Equal($$"""200 {"leader":"{{id}}"}""", await other.Client.PostAsync("/api/v1/leader", ""));
        Assert.Equal(other.Server.Node.Id, (await other.Server.Node.Group().StatusAsync()).Leader);
    }

    [Fact]
    public async Task A_plan_explains_why_a_transfer_is_impossible()
    {
        await using TestServer server = await TestServer.StartAsync();

        Assert.EndsWith(
            "\"to\":null,\"lag\":null,\"why_not\":\"no other voter with a full copy of the data is reachable\"}",
            await server.Client.PostAsync("/api/v1/leader?dry_run", ""),
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            "\"why_not\":\"n7 is not a member of this cluster\"}",
            await server.Client.PostAsync("/api/v1/leader?dry_run", """{"to":"n7"}"""),
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            $"\"why_not\":\"{server.Server.Node.Id} is already the leader\"}}",
            await server.Client.PostAsync("/api/v1/leader?dry_run", $$"""{"to":"{{server.Server.Address}}"}"""),
            StringComparison.Ordinal
        );
        foreach (string body in (string[])["[]", "to", """{"to":1}""", """{"id":"n7"}""", """{"to":"somewhere"}"""])
        {
            Assert.StartsWith(
                "400 ",
                await server.Client.PostAsync("/api/v1/leader?dry_run", body),
                StringComparison.Ordinal
            );
        }
    }

    [Fact]
    public async Task A_snapshot_is_taken_and_seen()
    {
        await using TestServer server = await TestServer.StartAsync();
        await server.Client.PostAsync("/db/execute", """["INSERT a"]""");
        Assert.True(
            Parse(await server.Client.GetAsync("/api/v1/snapshots")).GetProperty("bytes_behind").GetInt64() > 0
        );

        JsonElement taken = Parse(await server.Client.PostAsync("/api/v1/snapshots", ""));

        Assert.Equal(server.Server.Node.Group().Applied.Value, taken.GetProperty("index").GetUInt64());
        JsonElement newest = Parse(await server.Client.GetAsync("/api/v1/snapshots"));
        Assert.Equal(
            (true, 0),
            (newest.GetProperty("bytes").GetInt64() > 0, newest.GetProperty("bytes_behind").GetInt64())
        );
    }

    private static JsonElement Parse(string answer)
    {
        Assert.StartsWith("200 ", answer, StringComparison.Ordinal);
        return JsonElement.Parse(answer[4..]);
    }
}
