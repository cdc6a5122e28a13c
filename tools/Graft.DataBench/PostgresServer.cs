using System.Diagnostics;
using System.Globalization;
using Graft.Bench;
using Npgsql;

namespace Graft.DataBench;

/// <summary>A PostgreSQL server with its own data directory. Disposing it stops the server.</summary>
/// <remarks>PostgreSQL refuses to run as root (see "initdb" in its manual), so it then runs as nobody.</remarks>
internal sealed class PostgresServer : IAsyncDisposable
{
    private const string User = "postgres";
    private const string UnprivilegedUser = "nobody";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly string _programs;
    private readonly string _data;

    private PostgresServer(string programs, string data, int port)
    {
        (_programs, _data, Port) = (programs, data, port);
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

    internal int Port { get; }

    /// <summary>The ID of the server's main process, which is the parent of all its other processes.</summary>
    internal int ProcessId =>
        int.Parse(File.ReadLines(Path.Join(_data, "postmaster.pid")).First(), CultureInfo.InvariantCulture);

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

    /// <summary>Starts a server with the default settings, plus the given lines of postgresql.conf.</summary>
    /// <exception cref="BenchmarkFailedException">
    /// The server didn't start. The message names the failed command.
    /// </exception>
    internal static async Task<PostgresServer> StartAsync(
        string programs,
        string data,
        string[] settings,
        CancellationToken stop
    )
    {
        PostgresServer server = await PrepareAsync(programs, data, stop);
        await server.CallAsync("initdb", ["-D", data, "-U", User, "-A", "trust", "-E", "UTF8", "--locale=C"], stop);
        await File.AppendAllLinesAsync(Path.Join(data, "postgresql.conf"), settings, stop);
        await server.LaunchAsync(stop);
        return server;
    }

    /// <summary>Starts a standby that streams the WAL of the server at the given port, and has its settings.</summary>
    /// <inheritdoc cref="StartAsync" path="/exception"/>
    internal static async Task<PostgresServer> StartStandbyAsync(
        string programs,
        string data,
        int primaryPort,
        CancellationToken stop
    )
    {
        PostgresServer server = await PrepareAsync(programs, data, stop);
        string primary = string.Create(CultureInfo.InvariantCulture, $"host=127.0.0.1 port={primaryPort} user={User}");
        await server.CallAsync("pg_basebackup", ["-D", data, "-R", "-c", "fast", "-d", primary], stop);
        await server.LaunchAsync(stop);
        return server;
    }

    public async ValueTask DisposeAsync() =>
        await CallAsync("pg_ctl", ["-s", "-D", _data, "-w", "-m", "immediate", "stop"], CancellationToken.None);

    private static async Task<PostgresServer> PrepareAsync(string programs, string data, CancellationToken stop)
    {
        // Unlike initdb, pg_basebackup doesn't restrict the permissions of an existing directory.
        await RunAsync("mkdir", ["-m", "700", data], stop);
        if (Environment.IsPrivilegedProcess)
        {
            await RunAsync("chown", [UnprivilegedUser, data], stop);
        }

        return new PostgresServer(programs, data, FreePorts.Find(1)[0]);
    }

    private Task LaunchAsync(CancellationToken stop)
    {
        string options = string.Create(
            CultureInfo.InvariantCulture,
            $"-p {Port} -c listen_addresses=127.0.0.1 -c unix_socket_directories="
        );
        string log = Path.Join(_data, "log");
        return CallAsync("pg_ctl", ["-s", "-D", _data, "-w", "-l", log, "-o", options, "start"], stop);
    }

    private Task CallAsync(string program, string[] arguments, CancellationToken stop)
    {
        string path = Path.Join(_programs, program);
        return Environment.IsPrivilegedProcess
            ? RunAsync("runuser", ["-u", UnprivilegedUser, "--", path, .. arguments], stop)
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
