using Graft.Network;
using Graft.Run;
using Graft.Run.Files;
using Graft.Server;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>A node that serves an application's data like one of <c>graft run</c>, but starts no processes.</summary>
internal sealed class ApplicationServer : IAsyncDisposable, IProgramMaintenance
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("graft-application-");
    private readonly PageStateMachine _machine;
    private GraftServer? _server;
    private GraftGroup? _pages;

    private ApplicationServer() =>
        _machine = new PageStateMachine(new PageOptions { Directory = PathOf("pages") }, TimeProvider.System);

    internal GraftServer Server => _server!;

    internal ITreeReader Tree => _machine.Tree;

    /// <summary>The number of maintenance runs, each of which would stop the application.</summary>
    internal int Stops { get; private set; }

    /// <summary>The number of log entries after which the next maintenance run loses leadership.</summary>
    internal int? InterruptsAfter { get; set; }

    /// <summary>Changes the node's health report.</summary>
    internal Func<NodeVitals, NodeVitals> Report { get; set; } = static vitals => vitals;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Starts a node.</summary>
    /// <param name="names">The names of the databases, which end in <c>.db</c>, and of the directories.</param>
    internal static Task<ApplicationServer> StartAsync(params string[] names) => StartAsync(static _ => { }, names);

    internal static async Task<ApplicationServer> StartAsync(Action<ServerOptions> configure, params string[] names)
    {
        var node = new ApplicationServer();
        var program = new ProgramOptions
        {
            Command = ["site"],
            Databases = [.. names.Where(IsDatabase).Select(static name => new ProgramDatabase(name, name))],
            Roots =
            [
                .. names.Where(static name => !IsDatabase(name)).Select(static name => new ProgramRoot(name, name)),
            ],
            Excludes = ["*.log"],
            Machines = [],
            Supervisor = [],
            Home = node._folder.FullName,
        };
        var options = new ServerOptions
        {
            DataDirectory = node.PathOf("node"),
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = true,
            ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
        };
        configure(options);
        ServerParts parts = ProgramApi.AddTo(
            new ServerParts
            {
                Machines = group => group == ProgramNode.Pages ? node._machine : null,
                Vitals = vitals => node.Report(vitals),
                Time = SlowClock.WithoutStalls,
            },
            program,
            new ProgramData(program, node._machine, () => node._pages) { GroupId = ProgramNode.Pages },
            static () => "listening\n",
            () => node
        );
        node._server = await GraftServer.StartAsync(options, parts, Token);
        GraftGroup pages = await node._server.Node.CreateGroupAsync(ProgramNode.Pages, cancellation: Token);
        await pages.LeadAsync(Token);
        await new PageLog(new GroupPageWriter(pages), TimeProvider.System).SwitchAsync(Token);
        node._pages = pages;
        return node;

        static bool IsDatabase(string name) => name.EndsWith(".db", StringComparison.Ordinal);
    }

    public async Task MaintainAsync(Func<PageRun, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        Stops++;
        using var leading = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var writer = new ObservedWriter(new GroupPageWriter(_pages!), () =>
        {
            if (--InterruptsAfter == 0)
            {
                InterruptsAfter = null;
                leading.Cancel();
            }
        });
        PageRun run = await new PageLog(writer, TimeProvider.System).BeginRunAsync(leading.Token);
        try
        {
            await work(run, leading.Token);
        }
        finally
        {
            await run.EndAsync(cancellationToken);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Server.DisposeAsync();
        await _machine.DisposeAsync();

        // .NET can't delete a file whose name isn't valid UTF-8.
        using var removal = System.Diagnostics.Process.Start("rm", ["-rf", _folder.FullName]);
        await removal.WaitForExitAsync(CancellationToken.None);
    }

    internal string PathOf(string name) => Path.Join(_folder.FullName, name);

    /// <summary>Creates a local file and its directory.</summary>
    internal string WriteFile(string name, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(PathOf(name))!);
        File.WriteAllText(PathOf(name), text);
        return PathOf(name);
    }

    /// <summary>Creates a local database and its directory.</summary>
    internal string WriteDatabase(string name, string sql)
    {
        File.Delete(WriteFile(name, ""));
        Sqlite.DatabaseFile.Make(PathOf(name), sql);
        return PathOf(name);
    }

    /// <summary>Runs graft against this node, and asserts the exit code.</summary>
    internal Task<TestTerminal> RunAsync(FailureCode code, params string[] typed) =>
        new TestTerminal().ExpectAsync((int)code, [.. typed, "-c", Server.Address.ToString()]);

    internal Task<TestTerminal> RunAsync(params string[] typed) => RunAsync(0, typed);

    internal Task<TestTerminal> RestoreAsync(params string[] typed) =>
        RunAsync(["restore", .. typed, "--yes", "--no-safety-copy"]);

    /// <summary>Returns the values of a query's rows, separated by spaces.</summary>
    internal async Task<string> QueryAsync(params string[] typed) =>
        (await RunAsync(["query", .. typed, "-o", "csv", "--no-header"])).Out.ReplaceLineEndings(" ").Trim();

    /// <summary>Sends an HTTP request, and returns the status code and the body.</summary>
    internal async Task<string> SendAsync(string path, string? body = null, string? token = null)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var request = new HttpRequestMessage(
            body is null ? HttpMethod.Get : HttpMethod.Post,
            $"http://{Server.Address}{path}"
        )
        {
            Content = body is null ? null : new StringContent(body, null, "application/json"),
        };
        request.Headers.Authorization = token is null ? null : new("Bearer", token);
        using HttpResponseMessage response = await http.SendAsync(request, Token);
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync(Token)}";
    }

    private sealed class ObservedWriter(IPageWriter writer, Action written) : IPageWriter
    {
        public int CommandBytesMax => writer.CommandBytesMax;

        public bool IsLeader => writer.IsLeader;

        public async ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
        {
            WriteResult result = await writer.WriteAsync(command, cancellation);
            written();
            return result;
        }

        public ValueTask<WriteResult> ForwardAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
            writer.ForwardAsync(command, cancellation);
    }
}
