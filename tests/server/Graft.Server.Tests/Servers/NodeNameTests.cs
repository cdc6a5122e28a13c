using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;
using Graft.Testing;

namespace Graft.Server.Tests;

[Trait("Tier", "All")]
public sealed class NodeNameTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    [Fact]
    public async Task A_new_node_announces_a_default_name_and_keeps_it_across_restarts()
    {
        var disk = new MemoryDisk();

        string? first = await StartAndReadNameAsync(disk, usesDefault: true);
        string? second = await StartAndReadNameAsync(disk, usesDefault: true);
        string? replacement = await StartAndReadNameAsync(new MemoryDisk(), usesDefault: true);

        Assert.Matches("^node-[0-9a-f]{6}$", first);
        Assert.Equal(first, second);
        Assert.NotEqual(first, replacement);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("ann")]
    public async Task An_existing_node_is_not_renamed(string? name)
    {
        var disk = new MemoryDisk();
        await StartAndReadNameAsync(disk, usesDefault: false, name);

        Assert.Equal(name, await StartAndReadNameAsync(disk, usesDefault: true));
    }

    [Fact]
    public async Task A_configured_name_replaces_the_default_name_permanently()
    {
        var disk = new MemoryDisk();
        await StartAndReadNameAsync(disk, usesDefault: true);
        await StartAndReadNameAsync(disk, usesDefault: true, "ann");

        Assert.Equal("ann", await StartAndReadNameAsync(disk, usesDefault: true));
    }

    [Fact]
    public async Task Routes_accept_a_name_and_messages_show_it()
    {
        // The name also parses as a node ID.
        await using TestServer server = await TestServer.StartAsync(static options => options.Name = "n1");
        string id = server.Server.Node.Id.ToString();

        string plan = await server.Client.PostAsync("/api/v1/leader?dry_run", """{"to":"n1"}""");
        string refusal = await server.Client.PostAsync("/api/v1/members?dry_run", """{"promote":["n1"]}""");
        string explanation = (await server.Server.Node.Group().StatusAsync()).Explain();

        Assert.Equal(id, (string?)JsonNode.Parse(plan[4..])!["to"]);
        Assert.Contains("n1 is already the leader", plan, StringComparison.Ordinal);
        Assert.Contains("n1 is already a voter", refusal, StringComparison.Ordinal);
        Assert.StartsWith("n1 ", explanation, StringComparison.Ordinal);
    }

    [Fact]
    public void An_ambiguous_or_missing_name_leaves_the_ID()
    {
        (NodeId, string)[] nodes = [(new(1), "ann"), (new(2), "bob"), (new(3), "bob"), (new(4), "")];

        Assert.Equal("ann, n2, n3, n4, n11", NodeIdText.Replace("n1, n2, n3, n4, n11", nodes));
    }

    // Returns the name in the log, once the log has the node's current address and configured name.
    private static async Task<string?> StartAndReadNameAsync(MemoryDisk disk, bool usesDefault, string? name = null)
    {
        await using TestServer server = await TestServer.StartAsync(
            options =>
            {
                options.Name = name;
                options.ConfigureNode += node => node.UsesDefaultName = usesDefault;
            },
            change: dependencies => dependencies with { Disk = disk }
        );
        GraftNode node = server.Server.Node;
        CancellationToken token = TestContext.Current.CancellationToken;
        MemberView member = await Poll.UntilAsync(
            async () =>
            {
                await node.Group().WaitAsync(ReadConsistency.Linearizable, Timeout, token);
                return (await node.Group().Roster.ListAsync(Timeout, token)).Members[0];
            },
            found => found.Address == server.Server.Address.ToString() && (name is null || found.Name == name)
        );
        Assert.Equal(node.Name ?? "", member.Name);
        return node.Name;
    }
}
