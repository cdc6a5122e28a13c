using System.Data.Common;
using System.Globalization;
using Graft.Bench;
using Npgsql;

namespace Graft.DataBench.Comparison;

/// <summary>A PostgreSQL primary whose commits wait for an fsync on one of its standbys, if it has any.</summary>
/// <param name="programs">The directory of the binaries.</param>
internal sealed class PostgresCluster(string programs) : IComparedCluster
{
    // The unit of the times in /proc/PID/stat (proc_pid_stat(5)).
    private const double TicksPerSecond = 100;

    private static readonly string[] ReplicationSettings =
    [
        "synchronous_standby_names = 'ANY 1 (*)'",
        "wal_keep_size = 256MB",
    ];

    private readonly List<PostgresServer> _servers = [];
    private int _clientPort;

    public string Name { get; private set; } = "PostgreSQL";

    public string Url =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"postgresql://postgres@127.0.0.1:{_clientPort}/postgres?sslmode=disable"
        );

    public TimeSpan ProcessorTime
    {
        get
        {
            int[] parents = [.. ProcessIds];
            long ticks = Directory.EnumerateDirectories("/proc").Sum(folder => ReadTicks(folder, parents));
            return TimeSpan.FromSeconds(ticks / TicksPerSecond);
        }
    }

    public IEnumerable<int> ProcessIds => _servers.Select(static server => server.ProcessId);

    internal int Nodes { get; init; } = 3;

    /// <summary>Additional lines of postgresql.conf.</summary>
    internal string[] ExtraSettings { get; init; } = [];

    public async Task StartAsync(string root, Func<int, int> route, Func<int, int> clientRoute, CancellationToken stop)
    {
        string[] settings = ["max_connections = 300", .. Nodes > 1 ? ReplicationSettings : [], .. ExtraSettings];
        _servers.Add(await PostgresServer.StartAsync(programs, Path.Join(root, "postgres0"), settings, stop));
        _clientPort = clientRoute(_servers[0].Port);
        int primary = route(_servers[0].Port);
        while (_servers.Count < Nodes)
        {
            string data = Path.Join(root, $"postgres{_servers.Count}");
            _servers.Add(await PostgresServer.StartStandbyAsync(programs, data, primary, stop));
        }

        for (int attempt = 0; attempt < 300 && !await HasStandbysAsync(stop); attempt++)
        {
            await Task.Delay(100, stop);
        }

        await ExpectUnchangedAsync(stop);
    }

    // A primary reads without confirming that it still is the primary, which corresponds to a lease read.
    public DbConnection Connect(bool usesLease) =>
        new NpgsqlConnection(
            new NpgsqlConnectionStringBuilder(_servers[0].ConnectionString)
            {
                Port = _clientPort,
                SslMode = SslMode.Disable,
                GssEncryptionMode = GssEncryptionMode.Disable,
                MaxAutoPrepare = 32,
                Pooling = false,
            }.ToString()
        );

    public async Task ExpectUnchangedAsync(CancellationToken stop)
    {
        if (!await HasStandbysAsync(stop))
        {
            throw new BenchmarkFailedException("PostgreSQL lacks a streaming standby, so the results are invalid.");
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (PostgresServer server in _servers)
        {
            await server.DisposeAsync();
        }
    }

    // Returns the CPU time of a server or one of its children, including that of children that have exited.
    private static long ReadTicks(string folder, int[] parents)
    {
        if (!int.TryParse(Path.GetFileName(folder), CultureInfo.InvariantCulture, out int id))
        {
            return 0;
        }

        try
        {
            // The fields after the command's name, which is the second field and may contain spaces.
            string stat = File.ReadAllText(Path.Join(folder, "stat"));
            string[] fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            return parents.Contains(id) || parents.Contains(int.Parse(fields[1], CultureInfo.InvariantCulture))
                ? fields[11..15].Sum(static field => long.Parse(field, CultureInfo.InvariantCulture))
                : 0;
        }
        catch (IOException)
        {
            // The process has exited.
            return 0;
        }
    }

    private async Task<bool> HasStandbysAsync(CancellationToken stop)
    {
        await using DbConnection connection = Connect(usesLease: false);
        await connection.OpenAsync(stop);
        Name = $"PostgreSQL {connection.ServerVersion.Split(' ')[0]}";
        await using DbCommand command = connection.CreateCommand();
        command.CommandText =
            "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum' AND state = 'streaming'";
        return await command.ExecuteScalarAsync(stop) is long standbys && standbys == Nodes - 1;
    }
}
