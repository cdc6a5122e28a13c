using System.Text.Json.Nodes;
using Graft.Network;
using Graft.Run;
using Graft.Server;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Three servers, node0 to node2, whose health reports the test controls. Requests go to node0.</summary>
internal sealed class ReportingCluster : IAsyncDisposable
{
    private readonly ScratchDirectory _directory = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false })
    {
        Timeout = HangLimit.Duration,
    };

    internal List<GraftServer> Servers { get; } = [];

    /// <summary>Changes each node's report. By default, every node reports an application that is up.</summary>
    internal Func<NodeVitals, NodeVitals> Report { get; set; } =
        static vitals => vitals with { Program = "site", IsProgramUp = true, ProgramState = ProgramState.Up };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Servers.Select(static server => server.DisposeAsync().AsTask()));
        _http.Dispose();
        _directory.Dispose();
    }

    /// <summary>Starts the servers, and waits until all of them vote. The last one can't host the page group.</summary>
    internal async Task StartAsync(Action<NodeOptions>? configure = null)
    {
        for (int i = 0; i < 3; i++)
        {
            var options = new ServerOptions
            {
                DataDirectory = _directory.PathOf($"{i}"),
                Name = $"node{i}",
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = i == 0,
                ConfigureNode = static node =>
                    (node.SegmentBytes, node.LogCacheBytes, node.DependentGroup) = (
                        5 << 20,
                        9 << 20,
                        ProgramNode.Pages
                    ),
            };
            options.ConfigureNode += configure;
            if (i > 0)
            {
                options.Join.Add(Servers[0].Address);
            }

            bool hasPages = i < 2;
            var parts = new ServerParts
            {
                Machines = group => hasPages && group == ProgramNode.Pages ? new OtherGroupsTests.Idle() : null,
                Vitals = vitals => Report(vitals),
            };
            Servers.Add(await GraftServer.StartAsync(options, parts, Token));
        }

        await Poll.UntilAsync(
            () => Servers[0].Node.Group().Roster.ListAsync(HangLimit.Duration, Token),
            static view => view is { IsChanging: false, Membership.IncomingVoters.Length: 3 }
        );
    }

    /// <summary>Runs a command, and returns its exit code, a space and its output.</summary>
    internal async Task<string> RunAsync(params string[] typed)
    {
        var terminal = new TestTerminal();
        int code = await terminal.RunAsync([.. typed, "-c", $"{Servers[0].Address}"]);
        return $"{code} {terminal.Out}{terminal.Talk}";
    }

    internal Task<string> GetAsync(string route) => _http.GetStringAsync(UriOf(route), Token);

    /// <summary>Requests the dry run of a leadership transfer over HTTP.</summary>
    internal async Task<string> PlanTransferAsync(string target)
    {
        using var body = new StringContent(new JsonObject { ["to"] = target }.ToJsonString(), null, "application/json");
        using HttpResponseMessage response = await _http.PostAsync(UriOf("leader?dry_run"), body, Token);
        return await response.Content.ReadAsStringAsync(Token);
    }

    /// <summary>Repeats a query until its result contains a text. Undoes elections that an overload causes.</summary>
    internal Task UntilAsync(Func<Task<string>> query, string expected) =>
        ReplicationProgressTests.UntilAsync(
            async () =>
            {
                GraftNode first = Servers[0].Node;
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

    private Uri UriOf(string route) => new($"http://{Servers[0].Address}/api/v1/{route}");
}
