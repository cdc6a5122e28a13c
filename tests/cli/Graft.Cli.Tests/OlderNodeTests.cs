using System.Net;
using Graft.Client;
using Graft.Network;
using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>Tests the check of a node's release when a client connects.</summary>
public sealed class OlderNodeTests
{
    private static readonly byte[] Command = [1];

    [Theory]
    [InlineData("0.5.0", false, "a:4001 runs Graft 0.5.0")]
    [InlineData("", true, "a:4001 runs an old release")]
    public void Every_call_to_an_older_node_fails_at_once_with_both_ways_out(
        string version,
        bool hidesStart,
        string text
    ) =>
        MemoryCluster.Play(async cluster =>
        {
            Report(cluster, _ => version);
            await cluster.StartAsync("a");
            await using GraftClient client = Connect(cluster, hidesStart, "a", "down");
            TimeSpan began = cluster.World.Time.Elapsed;

            RejectedException[] errors =
            [
                await Assert.ThrowsAsync<RejectedException>(() => WriteAsync(client)),
                await Assert.ThrowsAsync<RejectedException>(() => WriteAsync(client)),
                await Assert.ThrowsAsync<RejectedException>(() =>
                    client.WaitUntilReadyAsync(default, CancellationToken.None).AsTask()
                ),
                await Assert.ThrowsAsync<RejectedException>(() =>
                    client.DescribeAsync(default, CancellationToken.None).AsTask()
                ),
            ];

            Assert.All(errors, error => Assert.StartsWith(text, error.Message, StringComparison.Ordinal));
            Assert.All(errors, static error =>
                Assert.Contains(OldestRelease.Advice, error.Message, StringComparison.Ordinal)
            );
            Assert.InRange(cluster.World.Time.Elapsed - began, TimeSpan.Zero, TimeSpan.FromSeconds(1));
            Assert.Empty(cluster.Machines["a"].Applied);
        });

    // A server that is starting reports no version.
    [Theory]
    [InlineData("0.6.0")]
    [InlineData("")]
    public void A_node_of_the_oldest_supported_release_is_used(string version) =>
        MemoryCluster.Play(async cluster =>
        {
            Report(cluster, _ => version);
            await cluster.StartAsync("a");
            await using GraftClient client = Connect(cluster, hidesStart: false, "a");

            await WriteAsync(client);

            Assert.Single(cluster.Machines["a"].Applied);
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_node_whose_report_is_late_or_forbidden_is_used(bool isLate) =>
        MemoryCluster.Play(async cluster =>
        {
            var guard = new ScriptedGuard
            {
                Reject = method =>
                    method == CallMethod.Vitals && !isLate ? new(RejectReason.Unauthorized, "No.") : null,
            };
            cluster.ChangeSeams = (_, seams) => seams with { Guard = guard, Vitals = ReportLateAsync };
            await cluster.StartAsync("a");
            await using GraftClient client = Connect(cluster, hidesStart: false, "a");

            await WriteAsync(client);

            Assert.Single(cluster.Machines["a"].Applied);

            async ValueTask<NodeVitals> ReportLateAsync()
            {
                await cluster.World.DelayAsync(TimeSpan.FromSeconds(30));
                return new NodeVitals { Version = "0.6.0" };
            }
        });

    [Fact]
    public void A_node_that_announces_its_features_is_not_asked_for_a_report() =>
        MemoryCluster.Play(static async cluster =>
        {
            List<ushort> methods = [];
            var guard = new ScriptedGuard
            {
                Reject = method =>
                {
                    methods.Add(method);
                    return null;
                },
            };
            cluster.ChangeSeams = (_, seams) => seams with { Guard = guard };
            await cluster.StartAsync("a");

            await cluster.NewTerminal().ExpectAsync(0, "leader", "-c", "a:4001");

            Assert.NotEmpty(methods);
            Assert.DoesNotContain(CallMethod.Vitals, methods);
        });

    [Fact]
    public void An_older_leader_is_skipped_if_another_node_responds() =>
        MemoryCluster.Play(static async cluster =>
        {
            Report(cluster, static name => name == "b" ? "0.6.0" : "0.5.0");
            await cluster.StartThreeAsync();
            await cluster.UntilAsync(cluster.Leader.Group(), static view => view.Membership.IncomingVoters.Length == 3);
            await using GraftClient client = Connect(cluster, hidesStart: false, "a", "c", "b");

            await WriteAsync(client);
            await WriteAsync(client);
            await client.WaitUntilReadyAsync(default, CancellationToken.None);
            TestTerminal doctor = NewTerminal(cluster);
            await doctor.RunAsync("doctor", "--json", "-c", "a:4001,b:4001");

            Assert.Equal(2, cluster.Machines["a"].Applied.Count);
            Assert.Matches("different versions: .*0\\.5\\.0", doctor.Out);
        });

    [Theory]
    [InlineData((int)FailureCode.Findings, "doctor")]
    [InlineData((int)FailureCode.Incompatible, "status")]
    [InlineData((int)FailureCode.Incompatible, "status", "--check")]
    [InlineData((int)FailureCode.Incompatible, "command", "DELETE FROM t")]
    [InlineData((int)FailureCode.Incompatible, "query", "SELECT 1")]
    [InlineData((int)FailureCode.Incompatible, "database", "list")]
    public void A_command_against_an_older_cluster_gives_both_ways_out(int code, params string[] typed) =>
        MemoryCluster.Play(async cluster =>
        {
            Report(cluster, static _ => "0.5.0");
            await cluster.StartAsync("a");

            TestTerminal graft = await NewTerminal(cluster).ExpectAsync(code, [.. typed, "--json", "-c", "a:4001"]);

            Assert.Contains(OldestRelease.Advice, graft.Out + graft.Error, StringComparison.Ordinal);
            Assert.Empty(cluster.Machines["a"].Applied);
        });

    [Theory]
    [InlineData((int)FailureCode.Findings, "doctor")]
    [InlineData((int)FailureCode.Incompatible, "status")]
    public void A_node_that_was_upgraded_alone_does_not_report_its_older_peers_as_down(int code, string command) =>
        MemoryCluster.Play(async cluster =>
        {
            Report(cluster, static name => name == "c" ? "0.7.0" : "0.5.0");
            await cluster.StartThreeAsync();
            await cluster.UntilAsync(cluster.Leader.Group(), static view => view.Membership.IncomingVoters.Length == 3);
            cluster.Network.Cut("a", "c");
            cluster.Network.Cut("b", "c");
            await cluster.World.DelayAsync(TimeSpan.FromSeconds(10));

            TestTerminal graft = await NewTerminal(cluster).ExpectAsync(code, command, "--json", "-c", "c:4001");

            Assert.Contains(OldestRelease.Advice, graft.Out + graft.Error, StringComparison.Ordinal);
        });

    [Fact]
    public void A_missing_route_of_a_supported_node_is_not_blamed_on_its_release() =>
        MemoryCluster.Play(static async cluster =>
        {
            Report(cluster, static _ => "0.6.0");
            await cluster.StartAsync("a");

            TestTerminal graft = await NewTerminal(cluster)
                .ExpectAsync((int)FailureCode.Incompatible, "database", "list", "-c", "a:4001");

            Assert.Contains("require a cluster of graft start", graft.Error, StringComparison.Ordinal);
        });

    private static void Report(MemoryCluster cluster, Func<string, string> versionOf) =>
        cluster.ChangeSeams = (name, seams) =>
            seams with
            {
                Vitals = () => new(new NodeVitals { Version = versionOf(name) }),
            };

    private static Task<WriteResult> WriteAsync(GraftClient client) =>
        client.WriteAsync(Command, default, CancellationToken.None).AsTask();

    private static GraftClient Connect(MemoryCluster cluster, bool hidesStart, params string[] seeds) =>
        new(new ClientOptions { Seeds = [.. seeds.Select(MemoryCluster.At)] }, SeamsOf(cluster, hidesStart));

    private static TestTerminal NewTerminal(MemoryCluster cluster) =>
        new()
        {
            Time = cluster.World.Time,
            Simulated = new SimulatedNetwork(SeamsOf(cluster, hidesStart: false), static () => new NoRoutes()),
        };

    private static ClientSeams SeamsOf(MemoryCluster cluster, bool hidesStart) =>
        new()
        {
            Network = new FeaturelessNetwork(cluster.Network.At(SimulatedCommands.Host), hidesStart),
            Time = cluster.World.Time,
            Seed = 1,
        };

    private sealed class NoRoutes : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        ) => Task.FromResult(new HttpResponseMessage(HttpStatusCode.NotFound));
    }
}
