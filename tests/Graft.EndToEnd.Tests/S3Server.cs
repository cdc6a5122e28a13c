using System.Diagnostics;
using System.Globalization;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// An S3-compatible server on a free port of 127.0.0.1: SeaweedFS if <c>micromamba</c> can install it, otherwise s3rver
/// from npm. s3rver checks only the access key ID, not the secret or signatures.
/// </summary>
/// <remarks>
/// <c>GRAFT_S3_PORT=N</c> selects a server that already listens on that port of 127.0.0.1. It must have the bucket and
/// accept the key.
/// </remarks>
internal sealed class S3Server : IAsyncDisposable
{
    /// <summary>The only access key ID. The secret has the same value.</summary>
    internal const string Key = "S3RVER";

    internal const string Bucket = "acme";

    private const string Mark = "listening on ";

    private static readonly string? OtherPort = Environment.GetEnvironmentVariable("GRAFT_S3_PORT");

    private readonly Process? _process;
    private string[] _sockets = [];

    private S3Server(Process? process, string address) => (_process, Endpoint) = (process, $"http://{address}");

    /// <summary>The reason for falling back to the more limited s3rver, or null if another server is used.</summary>
    internal string? WhySimple { get; private init; }

    /// <summary>The server's URL.</summary>
    internal string Endpoint { get; }

    /// <summary>
    /// Installs and starts the server with an empty bucket. The test is skipped if neither micromamba nor npm is
    /// available.
    /// </summary>
    /// <param name="directory">An empty directory for the server and its data.</param>
    /// <param name="cancellation">Canceled when the test times out.</param>
    internal static async Task<S3Server> StartAsync(string directory, CancellationToken cancellation)
    {
        if (OtherPort is not null)
        {
            int port = int.Parse(OtherPort, CultureInfo.InvariantCulture);
            Say($"what listens at port {port}");
            return new S3Server(process: null, $"127.0.0.1:{port}");
        }

        (string? programs, string why) = await CondaPackage.InstallAsync(
            SeaweedServer.Name,
            SeaweedServer.Version,
            cancellation
        );
        if (programs is not null)
        {
            Say($"{SeaweedServer.Name} {SeaweedServer.Version}");
            (Process seaweed, string address, string[] sockets) = await SeaweedServer.StartAsync(
                programs,
                directory,
                Bucket,
                Key,
                cancellation
            );
            return new S3Server(seaweed, address) { _sockets = sockets };
        }

        Say($"s3rver, because {why}");
        return await StartSimpleAsync(directory, why, cancellation);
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

    private static void Say(string server) =>
        TestContext.Current.TestOutputHelper?.WriteLine($"The S3 server is {server}.");

    private static async Task<S3Server> StartSimpleAsync(string directory, string why, CancellationToken cancellation)
    {
        await new NpmProject(directory).InstallAsync("S3Js", cancellation);
        string[] arguments =
        [
            "node_modules/s3rver/bin/s3rver.js",
            "--directory",
            "data",
            "--address",
            "127.0.0.1",
            "--port",
            "0",
            "--silent",
            "--configure-bucket",
            Bucket,
        ];
        Process process = Process.Start(
            new ProcessStartInfo("node", arguments)
            {
                WorkingDirectory = directory,
                RedirectStandardOutput = true,
                UseShellExecute = false,
            }
        )!;
        try
        {
            while (await process.StandardOutput.ReadLineAsync(cancellation) is { } line)
            {
                int at = line.IndexOf(Mark, StringComparison.Ordinal);
                if (at >= 0)
                {
                    return new S3Server(process, line[(at + Mark.Length)..].Trim()) { WhySimple = why };
                }
            }

            throw new InvalidOperationException("s3rver has ended before it listened.");
        }
        catch
        {
            process.Kill(entireProcessTree: true);
            process.Dispose();
            throw;
        }
    }
}
