using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Graft.Bench;
using Npgsql;

namespace Graft.DataBench;

/// <summary>
/// A PostgreSQL server with default settings and its own data directory. Disposing it stops the server.
/// </summary>
/// <remarks>
/// PostgreSQL refuses to run as root (see "initdb" in its manual), so under root it runs as the user that its package
/// created.
/// </remarks>
internal sealed class PostgresServer : IAsyncDisposable
{
    private const string User = "postgres";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly string _programs;
    private readonly string _data;

    private PostgresServer(string programs, string data, int port)
    {
        (_programs, _data) = (programs, data);
        ConnectionString = new NpgsqlConnectionStringBuilder
        {
            Host = "127.0.0.1",
            Port = port,
            Username = User,
            Database = User,
            MaxPoolSize = 90,
        }.ToString();
    }

    internal string ConnectionString { get; }

    /// <summary>Returns the bin directory of the newest PostgreSQL in Debian's layout; null if there is none.</summary>
    internal static string? FindPrograms()
    {
        const string versions = "/usr/lib/postgresql";
        return !Directory.Exists(versions)
            ? null
            : Directory
                .GetDirectories(versions)
                .Select(static version => Path.Join(version, "bin"))
                .Where(static programs => File.Exists(Path.Join(programs, "initdb")))
                .MaxBy(static programs =>
                    int.TryParse(
                        Path.GetFileName(Path.GetDirectoryName(programs)),
                        CultureInfo.InvariantCulture,
                        out int version
                    )
                        ? version
                        : 0
                );
    }

    /// <summary>Starts a server.</summary>
    /// <exception cref="BenchmarkFailedException">
    /// The server didn't start. The message names the failed command.
    /// </exception>
    internal static async Task<PostgresServer> StartAsync(string programs, string data, CancellationToken stop)
    {
        Directory.CreateDirectory(data);
        if (Environment.IsPrivilegedProcess)
        {
            await RunAsync("chown", [User, data], stop);
        }

        var server = new PostgresServer(programs, data, FreePort());
        await server.CallAsync("initdb", ["-D", data, "-U", User, "-A", "trust", "-E", "UTF8", "--locale=C"], stop);
        int port = new NpgsqlConnectionStringBuilder(server.ConnectionString).Port;
        string options = string.Create(
            CultureInfo.InvariantCulture,
            $"-p {port} -c listen_addresses=127.0.0.1 -c unix_socket_directories="
        );
        await server.CallAsync(
            "pg_ctl",
            ["-s", "-D", data, "-w", "-l", Path.Join(data, "log"), "-o", options, "start"],
            stop
        );
        return server;
    }

    public async ValueTask DisposeAsync() =>
        await CallAsync("pg_ctl", ["-s", "-D", _data, "-w", "-m", "immediate", "stop"], CancellationToken.None);

    private static int FreePort()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }

    private Task CallAsync(string program, string[] arguments, CancellationToken stop)
    {
        string path = Path.Join(_programs, program);
        return Environment.IsPrivilegedProcess
            ? RunAsync("runuser", ["-u", User, "--", path, .. arguments], stop)
            : RunAsync(path, arguments, stop);
    }

    // Only initdb is verbose enough to redirect. The server that pg_ctl starts keeps the output open, so reading it
    // would never finish.
    private static async Task RunAsync(string program, string[] arguments, CancellationToken stop)
    {
        bool isRead = arguments.Contains("--locale=C");
        var start = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = Path.GetTempPath(),
            RedirectStandardOutput = isRead,
        };
        using Process process = Process.Start(start)
            ?? throw new BenchmarkFailedException($"Failed to start {program}.");
        if (isRead)
        {
            await process.StandardOutput.ReadToEndAsync(stop).WaitAsync(Patience, stop);
        }

        await process.WaitForExitAsync(stop).WaitAsync(Patience, stop);
        if (process.ExitCode != 0)
        {
            throw new BenchmarkFailedException(
                $"{program} {string.Join(' ', arguments)} exited with status {process.ExitCode}."
            );
        }
    }
}
