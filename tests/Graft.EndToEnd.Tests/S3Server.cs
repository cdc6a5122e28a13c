using System.Diagnostics;
using System.Globalization;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>SeaweedFS, an S3-compatible server, on a free port of 127.0.0.1.</summary>
/// <remarks>
/// <c>GRAFT_S3_PORT=N</c> selects a server that already listens on that port of 127.0.0.1. It must have the bucket and
/// accept the key.
/// </remarks>
internal sealed class S3Server : IAsyncDisposable
{
    /// <summary>The only access key ID. The secret has the same value.</summary>
    internal const string Key = "S3RVER";

    internal const string Bucket = "acme";

    private static readonly string? OtherPort = Environment.GetEnvironmentVariable("GRAFT_S3_PORT");

    private readonly Process? _process;
    private string[] _sockets = [];

    private S3Server(Process? process, string address) => (_process, Endpoint) = (process, $"http://{address}");

    /// <summary>The server's URL.</summary>
    internal string Endpoint { get; }

    /// <summary>Starts the server with an empty bucket.</summary>
    /// <param name="directory">An empty directory for the server and its data.</param>
    /// <param name="cancellation">Canceled when the test times out.</param>
    internal static async Task<S3Server> StartAsync(string directory, CancellationToken cancellation)
    {
        if (OtherPort is not null)
        {
            int port = int.Parse(OtherPort, CultureInfo.InvariantCulture);
            return new S3Server(process: null, $"127.0.0.1:{port}");
        }

        (Process seaweed, string address, string[] sockets) = await SeaweedServer.StartAsync(
            Path.Join(Prepared.PathOf("seaweedfs"), "env", "bin"),
            directory,
            Bucket,
            Key,
            cancellation
        );
        return new S3Server(seaweed, address) { _sockets = sockets };
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is null)
        {
            return;
        }

        _process.Kill(entireProcessTree: true);
        await _process.WaitForExitAsync(CancellationToken.None);
        _process.Dispose();
        Array.ForEach(_sockets, File.Delete);
    }
}
