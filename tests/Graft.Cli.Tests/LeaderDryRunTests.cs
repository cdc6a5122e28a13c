using Graft.Consensus;
using Graft.Network;
using Graft.Programs;
using Graft.Server;

namespace Graft.Cli.Tests;

/// <summary>Tests that the dry run of a leadership transfer takes the page group into account.</summary>
[Trait("Tier", "All")]
public sealed class LeaderDryRunTests : IAsyncDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-cli-");
    private readonly List<GraftServer> _servers = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_servers.Select(static server => server.DisposeAsync().AsTask()));
        _directory.Delete(recursive: true);
    }

    [Theory]
    [InlineData(false, "node2 has not caught up")]
    [InlineData(true, "node2 is not a voter in the group")]
    public async Task A_dry_run_predicts_the_rejection_of_a_node_without_the_applications_data(
        bool isLearner,
        string reason
    )
    {
        await StartAsync(hasPages: true);
        await StartAsync(hasPages: true);
        await StartAsync(hasPages: false);
        GraftNode first = _servers[0].Node;
        await OtherGroupsTests.UntilAsync(first.Group(), static view => view.Membership.IncomingVoters.Length == 3);
        GraftGroup pages = await first.CreateGroupAsync(ProgramNode.Pages, TimeSpan.FromMinutes(5), Token);
        await pages.WaitAsync(ReadConsistency.Linearizable, TimeSpan.FromMinutes(5), Token);
        if (isLearner)
        {
            var demotion = new MembersRequest(MembershipChange.None.Demote(_servers[2].Node.Id)) { Force = true };
            await pages.Roster.ChangeAsync(demotion, TimeSpan.FromMinutes(5), Token);
        }

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var body = new StringContent("""{"to":"node2"}""", null, "application/json");
        (var named, var unnamed) = (new TestTerminal(), new TestTerminal());

        int code = await named.RunAsync(["leader", "node2", "--dry-run", "-c", $"{_servers[0].Address}"]);
        await unnamed.RunAsync(["leader", "--step-down", "--dry-run", "-c", $"{_servers[0].Address}"]);
        using HttpResponseMessage response = await http.PostAsync(
            new Uri($"http://{_servers[0].Address}/api/v1/leader?dry_run"),
            body,
            Token
        );

        Assert.Contains($"would be rejected: {reason}", named.Out, StringComparison.Ordinal);
        Assert.Equal((int)FailureCode.Refused, code);
        Assert.Contains("would transfer leadership to node1", unnamed.Out, StringComparison.Ordinal);
        Assert.Contains(reason, await response.Content.ReadAsStringAsync(Token), StringComparison.Ordinal);
    }

    private async Task StartAsync(bool hasPages)
    {
        var options = new ServerOptions
        {
            DataDirectory = Path.Join(_directory.FullName, $"{_servers.Count}"),
            Name = $"node{_servers.Count}",
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = _servers.Count == 0,
            ConfigureNode = static node =>
                (node.SegmentBytes, node.LogCacheBytes, node.DependentGroup) = (5 << 20, 9 << 20, ProgramNode.Pages),
        };
        if (_servers.Count > 0)
        {
            options.Join.Add(_servers[0].Address);
        }

        var parts = new ServerParts
        {
            Machines = group => hasPages && group == ProgramNode.Pages ? new OtherGroupsTests.Idle() : null,
            Vitals = static vitals => vitals with { Program = "site", IsProgramUp = true },
        };
        _servers.Add(await GraftServer.StartAsync(options, parts, Token));
    }
}
