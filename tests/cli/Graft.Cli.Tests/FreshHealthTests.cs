using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Graft.Network;
using Graft.Run;
using Graft.Server;
using Graft.Testing;
using static Graft.Cli.Tests.ReplicationProgressTests;

namespace Graft.Cli.Tests;

/// <summary>Tests that the very first report after a failure doesn't call the cluster healthy.</summary>
[Trait("Tier", "All")]
public sealed class FreshHealthTests : IAsyncDisposable
{
    private readonly ReportingCluster _cluster = new();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_follower_that_has_just_stopped_does_not_count_as_healthy()
    {
        _cluster.Report = static vitals => vitals;
        await _cluster.StartAsync(static node => node.ElectionTimeout = TimeSpan.FromSeconds(3));
        await UntilAsync(() => _cluster.RunAsync("status", "--check"), "0 OK ");
        await UntilAsync(() => _cluster.GetAsync("cluster"), "\"HEALTHY\",\"can_lose\":1");

        await _cluster.Servers[1].DisposeAsync();
        string[] results = await Task.WhenAll(
            _cluster.RunAsync("status", "-o", "table", "--timeout", HangLimit.Argument),
            _cluster.RunAsync("status", "--check", "--timeout", HangLimit.Argument),
            _cluster.RunAsync("doctor"),
            _cluster.RunAsync("leader", "node1", "--dry-run"),
            _cluster.RunAsync("leader", "--step-down", "--dry-run"),
            _cluster.PlanTransferAsync("node1"),
            _cluster.GetAsync("cluster")
        );

        // On an overloaded machine, the state of the remaining nodes can be unknown too.
        Assert.Multiple(
            () => Assert.Matches("DEGRADED|UNKNOWN|NO QUORUM|NO LEADER", results[0]),
            () => Assert.Matches("^8 (WARNING|CRITICAL) ", results[1]),
            () => Assert.DoesNotMatch("^0 |tolerates 1 failure", results[2]),
            () => Assert.DoesNotMatch("^0 ", results[3]),
            () => Assert.DoesNotMatch("leadership to node1", results[4]),
            () => Assert.DoesNotMatch("\"why_not\":null", results[5]),
            () => Assert.DoesNotMatch("HEALTHY|\"can_lose\":1", results[6])
        );

        // Without a stable leader, the dry runs above fail for another reason.
        await _cluster.UntilAsync(
            () => _cluster.RunAsync("leader", "--step-down", "--dry-run"),
            "0 would transfer leadership to node2"
        );
        await _cluster.UntilAsync(() => _cluster.PlanTransferAsync("node1"), "\"why_not\":\"node1 ");
    }

    [Fact]
    public async Task The_API_warns_while_the_application_has_not_followed_the_leader()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        await _cluster.StartAsync();
        GraftGroup pages = await _cluster
            .Servers[0]
            .Node.CreateGroupAsync(ProgramNode.Pages, HangLimit.Duration, token);

        await _cluster.UntilAsync(
            async () =>
            {
                await Record.ExceptionAsync(() =>
                    pages.TransferLeadershipAsync(_cluster.Servers[1].Node.Id, cancellation: token)
                );
                return await _cluster.GetAsync("cluster");
            },
            "site is about to move to the leader"
        );
    }

    [Fact]
    public async Task A_client_behind_a_port_forward_gets_the_report_from_its_seed()
    {
        // A port that is bound, but doesn't listen, refuses connections.
        using var blocked = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        blocked.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        using var directory = new ScratchDirectory();
        string seed = "";
        var options = new ServerOptions
        {
            DataDirectory = directory.PathOf("node"),
            Listen = new NodeAddress("127.0.0.1", 0),
            Advertised = NodeAddress.Parse($"{blocked.LocalEndPoint}"),
            Found = true,
            ConfigureNode = node => seed = $"{node.Listen}",
        };
        string trouble = "";
        var parts = new ServerParts { Vitals = vitals => vitals with { Trouble = trouble } };
        await using GraftServer server = await GraftServer.StartAsync(
            options,
            parts,
            TestContext.Current.CancellationToken
        );

        await UntilAsync(CheckAsync, "0 OK ");
        trouble = "diverged";
        await UntilAsync(CheckAsync, "8 WARNING degraded", "1 reporting errors");

        async Task<string> CheckAsync()
        {
            var terminal = new TestTerminal();
            return $"{await terminal.RunAsync("status", "--check", "-c", seed)} {terminal.Out}";
        }
    }

    [Fact]
    public async Task A_check_waits_for_the_report_of_a_starting_voter()
    {
        _cluster.Report = static vitals => vitals;
        await _cluster.StartAsync();
        int remaining = 6;
        _cluster.Report = vitals => Interlocked.Decrement(ref remaining) >= 0 ? new NodeVitals() : vitals;

        string result = await _cluster.RunAsync("status", "--check", "--timeout", HangLimit.Argument);

        Assert.DoesNotMatch("still starting", result);
    }

    [Fact]
    public async Task The_API_does_not_repeat_an_outdated_report()
    {
        _cluster.Report = static vitals => vitals;
        await _cluster.StartAsync();
        await UntilAsync(() => _cluster.GetAsync("cluster"), "\"HEALTHY\"");

        _cluster.Report = static vitals => vitals with { Trouble = "halted", IsHalted = true };

        Assert.NotEqual("HEALTHY", (string?)JsonNode.Parse(await _cluster.GetAsync("cluster"))!["health"]);
    }

    [Fact]
    public async Task The_health_is_unknown_without_a_view_of_the_page_group()
    {
        await _cluster.StartAsync();

        Assert.DoesNotMatch("HEALTHY", await _cluster.GetAsync("cluster"));
        Assert.DoesNotMatch("tolerates 1 failure", await _cluster.RunAsync("doctor"));
        await UntilAsync(() => _cluster.GetAsync("cluster"), "\"UNKNOWN\",\"can_lose\":0", "health-unknown");
        await UntilAsync(() => _cluster.RunAsync("doctor"), "can't be verified: the replication lag is unknown");
    }

    [Fact]
    public async Task The_JSON_of_a_failed_check_says_why_it_failed()
    {
        _cluster.Report = static vitals => vitals with { Trouble = "diverged" };
        await _cluster.StartAsync();

        await UntilAsync(CheckAsync, "WARNING degraded", "3 reporting errors");

        async Task<string> CheckAsync()
        {
            string result = await _cluster.RunAsync("status", "--check", "--json", "--timeout", HangLimit.Argument);
            Assert.Matches("^8 (?s:.*)\"passed\": ?false,\\s*\"summary\": ?\"(WARNING|CRITICAL) ", result);
            return result;
        }
    }

    [Theory]
    [InlineData("node0")]
    [InlineData("node1")]
    public async Task A_stuck_report_is_not_evidence_and_does_not_hide_the_others(string stuck)
    {
        await _cluster.StartAsync();
        using var released = new ManualResetEventSlim();
        _cluster.Report = vitals =>
        {
            if (vitals.Name == stuck)
            {
                released.Wait(CancellationToken.None);
            }

            return vitals with
            {
                Trouble = vitals.Name == "node2" ? "replicas differ" : "",
            };
        };
        try
        {
            await UntilAsync(() => _cluster.GetAsync("cluster"), "replicas differ", "health-unknown");
            Assert.DoesNotMatch("would transfer", await _cluster.RunAsync("leader", stuck, "--dry-run"));
        }
        finally
        {
            _cluster.Report = static vitals => vitals;
            released.Set();
        }
    }
}
