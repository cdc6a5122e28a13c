using System.Net;
using System.Security.Cryptography.X509Certificates;
using Graft.Network;
using Graft.Server;
using Graft.Storage;
using Graft.Storage.Tests.Disks;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Real servers in this process, with real files that a test can break. Commands go to node 0.</summary>
internal sealed class FaultCluster : IAsyncDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("graft-faults-");
    private readonly GraftServer?[] _servers = new GraftServer?[3];
    private readonly long[] _freeBytes = [1L << 40, 1L << 40, 1L << 40];
    private readonly FaultyCalls[] _calls = [new(), new(), new()];
    private readonly ManualResetEventSlim _ending = new();
    private readonly List<string> _flags = [];
    private Action<ServerOptions> _configure = static _ => { };
    private string? _authorities;

    internal int Size { get; private set; }

    /// <summary>The timeout of commands, which <see cref="UntilAsync"/> extends on a slow machine.</summary>
    internal TimeSpan Timeout { get; private set; } = TimeSpan.FromSeconds(1);

    /// <summary>The last command and its output.</summary>
    internal string Transcript { get; private set; } = "";

    /// <summary>A token that never expires, if the cluster has a secret.</summary>
    internal string? Token { get; private set; }

    /// <summary>Whether the nodes that start from now on encrypt their archive.</summary>
    internal bool HasArchiveKey { get; set; } = true;

    internal GraftServer this[int node] => _servers[node]!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        _ending.Set();
        await Task.WhenAll(Enumerable.Range(0, Size).Select(StopAsync));
        _ending.Dispose();
        _root.Delete(recursive: true);
    }

    internal string PathOf(string name) => Path.Join(_root.FullName, name);

    internal string Read(string name) => File.ReadAllText(PathOf(name));

    internal string Write(string name, string text)
    {
        File.WriteAllText(PathOf(name), text);
        return PathOf(name);
    }

    internal string[] Find(string directory, string pattern) =>
        [.. Directory.GetFiles(PathOf(directory), pattern, SearchOption.AllDirectories).Order(StringComparer.Ordinal)];

    internal void FillDisk(int node) => Volatile.Write(ref _freeBytes[node], 0);

    /// <summary>Blocks a node's fsyncs until the test ends. Requires <see cref="FormWithFaultyDisksAsync"/>.</summary>
    internal void HangDisk(int node) => _calls[node].Flushing = () => _ending.Wait(CancellationToken.None);

    /// <summary>Starts the nodes, and creates the table <c>t</c>.</summary>
    internal async Task FormAsync(int size)
    {
        while (Size < size)
        {
            await StartAsync(Size++);
        }

        await SucceedAsync("command", "CREATE TABLE IF NOT EXISTS t(a)");
    }

    internal Task FormWithFaultyDisksAsync(int size)
    {
        _configure += options => options.Disk = new FileDisk(options.DataDirectory!, _calls[options.Name![1] - '0']);
        return FormAsync(size);
    }

    internal async Task FormWithSecretAsync()
    {
        string secret = Credential.NewToken().Text;
        string path = Write("secret", secret);
        _flags.AddRange("--secret-file", Write("client-secret", secret));
        _configure += options => options.SecretFile = path;
        await FormAsync(1);
        await new TestTerminal().ExpectAsync(0, ["user", "add", "app", "admin", "--no-password", .. Connection()]);
        Token = (await SucceedAsync("token", "create", "app", "--expires", "never")).Trim();
    }

    /// <summary>Takes the data directory and the credentials from a file, as <c>graft start</c> does.</summary>
    internal Task FormWithConfigurationAsync()
    {
        string path = Write("graft.yml", $"data: {PathOf("n0")}\n");
        _configure += options =>
        {
            Invocation run = GraftProgram.Read(["start", "--config", path], new TestTerminal().Terminal);
            NodeStart start = StartVerb.Read(run);
            (options.DataDirectory, options.SecretFile, options.Tls) = (
                start.Server.DataDirectory,
                start.Server.SecretFile,
                start.Server.Tls
            );
            options.ConfigureNode += node => node.HostFacts = new NextStartCheck(run, start);
        };
        return FormAsync(1);
    }

    /// <summary>Uses a chain of three certificates. The CA file also has a longer-lived, unrelated root.</summary>
    internal Task FormWithTlsAsync(
        int leafDays = 400,
        int middleDays = 400,
        int rootDays = 400,
        bool allowsPlain = false
    )
    {
        var root = TestAuthority.Create("root", rootDays);
        var middle = TestAuthority.Create("middle", middleDays, root);
        var leaf = TestAuthority.Create("127.0.0.1", leafDays, middle);
        _authorities = root.Certificate + TestAuthority.Create("next", 900).Certificate;
        var tls = new TlsOptions
        {
            CertificatePath = Write("node.pem", leaf.Certificate + middle.Certificate),
            KeyPath = Write("key.pem", leaf.Key),
            AuthorityPath = Write("ca.pem", _authorities),
            AllowsPlain = allowsPlain,
        };
        _flags.AddRange("--ca", Write("client-ca.pem", _authorities));
        _configure += options => options.Tls = tls;
        return FormAsync(1);
    }

    /// <summary>Creates an archive with two base snapshots. The log can't replace the older one.</summary>
    internal async Task FormWithArchiveAsync()
    {
        await FormWithSnapshotAsync();
        string key = Write("archive-key", new string('a', 64));
        string archive = Directory.CreateDirectory(PathOf("archive")).FullName;
        _configure += options => (options.Archive, options.ArchiveKeyFile) = (archive, HasArchiveKey ? key : null);
        await RestartAsync(0);
        await SucceedAsync("archive", "snapshot");
        await SucceedAsync("command", "INSERT INTO t VALUES (1)");
        Write("first-write", $"{this[0].Node.Group().Applied.Value}");
        await SucceedAsync("archive", "snapshot");
        await UntilAsync(() => Experiment.RestoreAsAdvised.Try(this));

        // A node verifies the archive at startup, and notes how far back it reaches.
        await RestartAsync(0);
        await SucceedAsync("status", "--check");
    }

    /// <summary>Starts nodes whose logs are compacted, so that a restart needs the snapshot.</summary>
    internal async Task FormWithSnapshotAsync(int size = 1)
    {
        await FormAsync(size);
        await Task.WhenAll(Enumerable.Range(0, size).Select(node => this[node].Node.Group().TakeSnapshotAsync()));
        await SucceedAsync("command", "INSERT INTO t VALUES (0)");
    }

    internal async Task StartAsync(int node)
    {
        var options = new ServerOptions
        {
            DataDirectory = PathOf($"n{node}"),
            Name = $"n{node}",
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = node == 0,
            ConfigureNode = static options =>
                (options.SegmentBytes, options.LogCacheBytes, options.TrailingEntries) = (5 << 20, 9 << 20, 0),
        };
        if (node > 0)
        {
            options.Join.Add(this[0].Address);
        }

        _configure(options);
        var parts = new ServerParts
        {
            MeasureDisk = () => new DiskCapacity(Volatile.Read(ref _freeBytes[node]), 2L << 40),
        };
        _servers[node] = await GraftServer.StartAsync(options, parts, Cancellation);
    }

    internal async Task StopAsync(int node)
    {
        if (Interlocked.Exchange(ref _servers[node], null) is { } server)
        {
            await server.DisposeAsync();
        }
    }

    internal async Task RestartAsync(int node)
    {
        await StopAsync(node);
        await StartAsync(node);
    }

    /// <summary>Repeats an attempt until it succeeds, with a growing timeout.</summary>
    internal async Task UntilAsync(Func<Task<bool>> attempt)
    {
        TimeSpan initial = Timeout;
        long began = TimeProvider.System.GetTimestamp();
        await Poll.UntilAsync(
            () =>
            {
                Timeout = initial + (TimeProvider.System.GetElapsedTime(began) / 8);
                return attempt();
            },
            () => Transcript
        );
        Timeout = initial;
    }

    /// <summary>Repeats a command until it succeeds, and returns its output.</summary>
    internal async Task<string> SucceedAsync(params string[] command)
    {
        (int Code, string Output) result = (0, "");
        await UntilAsync(async () => (result = await RunAsync(command)).Code == 0);
        return result.Output;
    }

    internal async Task<(int Code, string Output)> RunAsync(params string[] command)
    {
        var terminal = new TestTerminal { Variables = { ["GRAFT_TIMEOUT"] = $"{(long)Timeout.TotalMilliseconds}ms" } };
        int code = await terminal.RunAsync([.. command, .. Connection()]);
        Transcript = $"graft {string.Join(' ', command)}: {code}\n{terminal.Out}{terminal.Error}";
        return (code, terminal.Out);
    }

    /// <summary>Sends a GET request on a new connection. Returns null unless the status is 200.</summary>
    /// <param name="path">The path.</param>
    /// <param name="token">The bearer token, or null.</param>
    /// <param name="daysLater">When to validate the certificate, or null to connect without TLS.</param>
    /// <param name="node">The node.</param>
    internal Task<string?> GetAsync(string path, string? token, int? daysLater = 0, int node = 0) =>
        SendAsync(path, token, daysLater, node, call: null);

    /// <summary>Sends an empty gRPC health request, and returns whether the status is 1, which is SERVING.</summary>
    internal async Task<bool> IsServingGrpcAsync()
    {
        using var call = new ByteArrayContent(new byte[5]) { Headers = { ContentType = new("application/grpc") } };
        return await SendAsync("/grpc.health.v1.Health/Check", null, 0, 0, call) is [.., '\x08', '\x01'];
    }

    private async Task<string?> SendAsync(string path, string? token, int? daysLater, int node, HttpContent? call)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            VerificationTime = TimeProvider.System.GetUtcNow().AddDays(daysLater ?? 0).LocalDateTime,
        };
        policy.CustomTrustStore.ImportFromPem(_authorities);
        using var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            SslOptions = { CertificateChainPolicy = policy, AllowTlsResume = false },
        };
        using var http = new HttpClient(handler) { Timeout = HangLimit.Duration };
        http.DefaultRequestHeaders.Authorization = token is null ? null : new("Bearer", token);
        string scheme = _authorities is null || daysLater is null ? "http" : "https";
        try
        {
            using var request = new HttpRequestMessage(
                call is null ? HttpMethod.Get : HttpMethod.Post,
                $"{scheme}://{this[node].Address}{path}"
            )
            {
                Content = call,
                Version = call is null ? HttpVersion.Version11 : HttpVersion.Version20,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            };
            using HttpResponseMessage response = await http.SendAsync(request, Cancellation);
            return Transcript = await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Cancellation);
        }
        catch (HttpRequestException failure)
        {
            Transcript = $"{path}: {failure}";
            return null;
        }
    }

    private string[] Connection() => ["-c", $"{this[0].Address}", .. _flags];
}
