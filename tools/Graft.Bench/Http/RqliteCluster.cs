using System.Globalization;

namespace Graft.Bench.Http;

/// <summary>A cluster of rqlite servers with default settings.</summary>
internal sealed class RqliteCluster : IHttpCluster
{
    private const int Nodes = 3;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly List<ServerChild> _servers = [];

    public Uri Leader { get; private set; } = new("http://127.0.0.1");

    public TimeSpan ProcessorTime => new(_servers.Sum(static server => server.ProcessorTime.Ticks));

    /// <param name="program">The path of rqlited.</param>
    /// <param name="root">The parent of the data directories.</param>
    /// <param name="cancellation">Cancels the start and kills any started servers.</param>
    /// <exception cref="IOException">A server didn't start.</exception>
    internal static async Task<IHttpCluster> StartAsync(string program, string root, CancellationToken cancellation)
    {
        var cluster = new RqliteCluster();
        try
        {
            int[] ports = FreePorts.Find(2 * Nodes);

            // Version 6 joins through the HTTP address, later versions through the Raft address.
            string version = RivalScript.Execute(program, ["-version"]).Output;
            int joined = version.StartsWith("rqlited 6", StringComparison.Ordinal) ? 0 : 1;
            using var http = new HttpClient();
            for (int node = 0; node < Nodes; node++)
            {
                string[] join = node == 0 ? [] : ["-join", At(ports[joined])];
                cluster._servers.Add(
                    ServerChild.Start(
                        program,
                        [
                            "-node-id",
                            string.Create(CultureInfo.InvariantCulture, $"n{node}"),
                            "-http-addr",
                            At(ports[2 * node]),
                            "-raft-addr",
                            At(ports[(2 * node) + 1]),
                            .. join,
                            Path.Join(root, $"rqlite{node}"),
                        ]
                    )
                );
                await cluster.AwaitReadyAsync(http, new Uri($"http://{At(ports[2 * node])}/readyz"), cancellation);
            }

            cluster.Leader = new Uri($"http://{At(ports[0])}");
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ServerChild server in _servers)
        {
            await server.DisposeAsync();
        }
    }

    private static string At(int port) => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{port}");

    private async Task AwaitReadyAsync(HttpClient http, Uri ready, CancellationToken cancellation)
    {
        for (TimeSpan waited = default; waited < Timeout; waited += TimeSpan.FromMilliseconds(100))
        {
            _servers[^1].ExpectRunning();
            try
            {
                using HttpResponseMessage answer = await http.GetAsync(ready, cancellation);
                if (answer.IsSuccessStatusCode)
                {
                    return;
                }
            }
            catch (HttpRequestException)
            {
                // The server isn't listening yet.
            }

            await Task.Delay(100, cancellation);
        }

        throw new IOException($"rqlite didn't become ready within {Timeout.TotalSeconds:0} s.");
    }
}
