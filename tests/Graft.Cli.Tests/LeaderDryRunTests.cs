using Graft.Consensus;
using Graft.Network;
using Graft.Programs;
using Graft.Server;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests that the dry run of a leadership transfer takes the page group into account.</summary>
[Trait("Tier", "All")]
public sealed class LeaderDryRunTests : IAsyncDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-cli-");
    private readonly List<GraftServer> _servers = [];
    private volatile bool _isLastHalted;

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
        GraftGroup pages = await first.CreateGroupAsync(ProgramNode.Pages, HangLimit.Duration, Token);
        await pages.WaitAsync(ReadConsistency.Linearizable, HangLimit.Duration, Token);
        if (isLearner)
        {
            var demotion = new MembersRequest(MembershipChange.None.Demote(_servers[2].Node.Id)) { Force = true };
            await pages.Roster.ChangeAsync(demotion, HangLimit.Duration, Token);
        }

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = HangLimit.Duration };

        await UntilAsync(
            () => RunAsync("node2"),
            $"{(int)FailureCode.Refused} the transfer would be rejected: {reason}"
        );
        await UntilAsync(() => RunAsync("--step-down"), "0 would transfer leadership to node1");
        await UntilAsync(PostAsync, reason);
        _isLastHalted = true;
        await UntilAsync(PostAsync, "the state machine of node2 has halted");

        async Task<string> PostAsync()
        {
            using var body = new StringContent("""{"to":"node2"}""", null, "application/json");
            var route = new Uri($"http://{_servers[0].Address}/api/v1/leader?dry_run");
            using HttpResponseMessage response = await http.PostAsync(route, body, Token);
            return await response.Content.ReadAsStringAsync(Token);
        }
    }

    private async Task<string> RunAsync(string target)
    {
        var terminal = new TestTerminal();
        int code = await terminal.RunAsync(["leader", target, "--dry-run", "-c", $"{_servers[0].Address}"]);
        return $"{code} {terminal.Out}";
    }

    // On an overloaded machine, an election can move the leadership away from the first node.
    private Task UntilAsync(Func<Task<string>> query, string expected) =>
        ReplicationProgressTests.UntilAsync(
            async () =>
            {
                GraftNode first = _servers[0].Node;
                if (first.Group().Leader != first.Id)
                {
                    await Record.ExceptionAsync(() =>
                        first.Group().TransferLeadershipAsync(first.Id, cancellation: Token)
                    );
                }

                return await query();
            },
            expected
        );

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
            Vitals = vitals =>
                vitals with
                {
                    Program = "site",
                    IsProgramUp = true,
                    IsHalted = !hasPages && _isLastHalted,
                },
        };
        _servers.Add(await GraftServer.StartAsync(options, parts, Token));
    }
}
