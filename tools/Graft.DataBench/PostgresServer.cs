using System.Diagnostics;
using System.Globalization;
using Graft.Bench;
using Npgsql;

namespace Graft.DataBench;

/// <summary>A PostgreSQL server with its own data directory. It stops on disposal, or when this process ends.</summary>
/// <remarks>PostgreSQL refuses to run as root (see "initdb" in its manual), so it then runs as nobody.</remarks>
internal sealed class PostgresServer : IAsyncDisposable
{
    private const string User = "postgres";
    private const string UnprivilegedUser = "nobody";

    // The shell's input closes however this process ends. SIGQUIT is PostgreSQL's immediate shutdown. It is
    // repeated, because the server ignores it until it has installed its handlers.
    private const string TiedServer =
        """trap '' INT TERM HUP; "$@" >"$0/log" 2>&1 & read -r _; while kill -QUIT $! 2>&-; do sleep 0.1; done""";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly string _programs;
    private readonly string _data;
    private Process? _shell;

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

    private static string ServerUser => Environment.IsPrivilegedProcess ? UnprivilegedUser : "";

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

    public async ValueTask DisposeAsync()
    {
        if (_shell is not null)
        {
            _shell.StandardInput.Close();
            await _shell.WaitForExitAsync();
            _shell.Dispose();
        }
    }

    private static async Task<PostgresServer> PrepareAsync(string programs, string data, CancellationToken stop)
    {
        // Unlike initdb, pg_basebackup doesn't restrict the permissions of an existing directory.
        await ExpectSuccessAsync(Describe("mkdir", ["-m", "700", data]), stop);
        if (Environment.IsPrivilegedProcess)
        {
            await ExpectSuccessAsync(Describe("chown", [UnprivilegedUser, data]), stop);
        }

        return new PostgresServer(programs, data, FreePorts.Find(1)[0]);
    }

    private async Task LaunchAsync(CancellationToken stop)
    {
        string port = Port.ToString(CultureInfo.InvariantCulture);
        string[] server = [Path.Join(_programs, "postgres"), "-D", _data, "-p", port, "-h", "127.0.0.1", "-k", ""];
        ProcessStartInfo start = Describe("sh", ["-c", TiedServer, _data, .. server], ServerUser);
        start.RedirectStandardInput = true;
        _shell = Process.Start(start);
        try
        {
            long began = Stopwatch.GetTimestamp();
            string[] target = ["-h", "127.0.0.1", "-p", port, "-U", User];
            while (await RunAsync(Describe(Path.Join(_programs, "pg_isready"), target), stop) != 0)
            {
                if (Stopwatch.GetElapsedTime(began) > Patience)
                {
                    throw new BenchmarkFailedException(
                        $"PostgreSQL didn't start. {await File.ReadAllTextAsync(Path.Join(_data, "log"), stop)}"
                    );
                }

                await Task.Delay(50, stop);
            }
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }

    private Task CallAsync(string program, string[] arguments, CancellationToken stop) =>
        ExpectSuccessAsync(Describe(Path.Join(_programs, program), arguments, ServerUser), stop);

    private static ProcessStartInfo Describe(string program, string[] arguments, string user = "") =>
        new(program, arguments) { WorkingDirectory = Path.GetTempPath(), UserName = user };

    private static async Task ExpectSuccessAsync(ProcessStartInfo start, CancellationToken stop)
    {
        if (await RunAsync(start, stop) is not 0 and var status)
        {
            throw new BenchmarkFailedException(
                $"{start.FileName} {string.Join(' ', start.ArgumentList)} exited with status {status}."
            );
        }
    }

    // Discards the program's output, and returns its exit status.
    private static async Task<int> RunAsync(ProcessStartInfo start, CancellationToken stop)
    {
        start.RedirectStandardOutput = true;
        using Process process = Process.Start(start)
            ?? throw new BenchmarkFailedException($"Failed to start {start.FileName}.");
        try
        {
            await process.StandardOutput.ReadToEndAsync(stop).WaitAsync(Patience, stop);
            await process.WaitForExitAsync(stop);
            return process.ExitCode;
        }
        finally
        {
            process.Kill(entireProcessTree: true);
            await process.WaitForExitAsync(CancellationToken.None);
        }
    }
}
