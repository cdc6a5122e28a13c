using System.Text;
using Graft.Consensus;
using Graft.Server;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>
/// Drivers append to one list through the handler of the driver protocol, while nodes crash and are isolated
/// (docs/internals/simulation.md, "Drivers"). Each row stores the length of the list that its writer saw.
/// </summary>
internal sealed class DriverWorkload(DiskCluster cluster)
{
    private const int Drivers = 3;
    private const int OperationsEach = 25;
    private const int Capacity = 1 << 20;
    private const string Count = "SELECT count(*) FROM list";

    private readonly SeededRandom _random = cluster.Random.Fork();
    private readonly Dictionary<SqliteDatabase, DriverDatabase> _services = [];

    // The position of each acknowledged row, if its writer has learned it. Rows with other names must not exist.
    private readonly Dictionary<long, long?> _acknowledged = [];
    private long _names;
    private long _lengthSeen;

    /// <summary>Runs a seed.</summary>
    /// <returns>The cluster, which has ended.</returns>
    internal static DiskCluster Simulate(ulong seed, Action<string>? trace)
    {
        var plan = new DiskPlan(Nodes: 3, Database: 0, Capacity, Capacity, Grows: false, HasReaders: false);
        using var cluster = new DiskCluster(plan, seed, trace);
        cluster.Run(new DriverWorkload(cluster).RunAsync);
        return cluster;
    }

    private static RequestFrame Request(DriverOperation operation, string sql, params long[] values) =>
        new RequestFrame(operation) { Sql = Encoding.UTF8.GetBytes(sql) }.WithRows(
            operation switch
            {
                DriverOperation.Execute => [Array.ConvertAll(values, SqlValue.FromInteger)],
                _ => Array.ConvertAll(values, static each => new[] { SqlValue.FromInteger(each) }),
            }
        );

    private static RequestFrame Execute(string sql, params long[] values) =>
        Request(DriverOperation.Execute, sql, values);

    private static string Append(string name) => $"INSERT INTO list SELECT {name}, count(*) FROM list";

    private async Task RunAsync()
    {
        var admin = new NamedOperator(cluster);
        foreach (DiskNode node in cluster.Nodes)
        {
            cluster.Start(node);
            await admin.RequireAsync("a node joins", node, static _ => Task.CompletedTask);
        }

        await admin.RequireRedundancyAsync();
        var auditor = new SimulatedDriver(cluster, ServicesOf);
        Check(await RunAsync(auditor, Execute("CREATE TABLE list(name, position)")) is not null, "the list is created");
        Task[] clients = [.. Enumerable.Range(0, Drivers).Select(_ => RunClientAsync())];
        var faults = new DiskFaults(cluster);
        for (int left = _random.Next(0, 5); left > 0 && !Array.TrueForAll(clients, static t => t.IsCompleted); left--)
        {
            await cluster.DelayAsync(_random.Next(0, 1500));
            DiskNode victim = _random.Chance(700) ? cluster.Leader : cluster.DrawNode();
            await (
                _random.Chance(500) ? faults.RestartAsync(victim, _random.Chance(500)) : faults.IsolateAsync(victim)
            );
        }

        foreach (Task client in clients)
        {
            await client;
        }

        ResponseFrame? all = await RunAsync(auditor, Execute("SELECT name, position FROM list ORDER BY position"));
        await auditor.CloseAsync();
        Check(all is not null, "the list is readable after the faults");
        Audit(all?.Rows);
    }

    private void Audit(SqlRows? rows)
    {
        for (int row = 0; row < rows?.Count; row++)
        {
            (long name, long position) = (rows[row][0].Integer, rows[row][1].Integer);
            Check(_acknowledged.Remove(name, out long? reported), $"only acknowledged rows exist, and once: {name}");
            Check(position == row, $"writes are serializable: row {name} is at {row}, but its writer saw {position}");
            Check(reported is null || reported == row, $"a write returns its own result: {name} got {reported}");
        }

        Check(_acknowledged.Count == 0, $"no acknowledged row is lost: {string.Join(", ", _acknowledged.Keys)}");
    }

    private async Task RunClientAsync()
    {
        var driver = new SimulatedDriver(cluster, ServicesOf);
        for (int left = OperationsEach; left > 0; left--)
        {
            await cluster.DelayAsync(_random.Next(0, 150));
            long name = _names += 2;
            await (
                _random.Next(0, 7) switch
                {
                    0 => ReadAsync(driver, ImplicitBegin.None),
                    1 or 2 => WriteAsync(driver, Execute($"{Append("?")} RETURNING position", name), name),
                    3 => WriteAsync(
                        driver,
                        Request(DriverOperation.ExecuteMany, Append("?"), name, name + 1),
                        name,
                        name + 1
                    ),
                    4 => WriteAsync(
                        driver,
                        Request(DriverOperation.Script, $"BEGIN IMMEDIATE; {Append($"{name}")}; COMMIT"),
                        name
                    ),
                    _ => RunTransactionAsync(driver, name),
                }
            );
            if (driver.IsInTransaction)
            {
                await RunAsync(driver, Execute("ROLLBACK"));
            }
        }

        await driver.CloseAsync();
    }

    private async Task<long?> ReadAsync(SimulatedDriver driver, ImplicitBegin begin)
    {
        long before = _lengthSeen;
        if (await RunAsync(driver, Execute(Count) with { Begin = begin }) is not { Rows: { } rows })
        {
            return null;
        }

        long length = rows[0][0].Integer;
        Check(length >= before, $"reads are linearizable: {length} rows after {before}");
        _lengthSeen = Math.Max(_lengthSeen, length);
        return length;
    }

    private async Task WriteAsync(SimulatedDriver driver, RequestFrame request, params long[] names)
    {
        if (await RunAsync(driver, request) is { } done)
        {
            Check(request.RowCount == 0 || done.Changes == names.Length, $"a write counts its rows: {names[0]}");
            Array.ForEach(names, name => Acknowledge(name, done.Rows?[0][0].Integer));
        }
    }

    private async Task RunTransactionAsync(SimulatedDriver driver, long name)
    {
        ImplicitBegin begin = _random.Chance(700) ? ImplicitBegin.Immediate : ImplicitBegin.Deferred;
        if (
            await ReadAsync(driver, begin) is { } length
            && await RunAsync(driver, Execute("INSERT INTO list VALUES (?, ?)", name, length)) is not null
            && !_random.Chance(100)
            && await RunAsync(driver, Execute("COMMIT")) is not null
        )
        {
            Acknowledge(name, length);
            cluster.Record("DriverCommitted", $"{name}");
        }
    }

    private void Acknowledge(long name, long? position)
    {
        _acknowledged.Add(name, position);
        _lengthSeen = Math.Max(_lengthSeen, position + 1 ?? 0);
    }

    // Returns null if the request had no effect. No session expires here, so every outcome must become known.
    private async Task<ResponseFrame?> RunAsync(SimulatedDriver driver, RequestFrame request)
    {
        ResponseFrame response = await driver.RunAsync(request);
        Check(
            response is { Failure: null } or { Action: DriverAction.RestartTransaction }
                || (
                    response.Action == DriverAction.Fail && ResultCode.Primary(response.Failure.Code) == ResultCode.Busy
                ),
            $"a failover causes no other error: {response.Action} {response.Failure?.Message}"
        );
        return response.Failure is null ? response : null;
    }

    private DriverDatabase ServicesOf(DiskNode node)
    {
        SqliteDatabase database = node.Database!;
        if (!_services.TryGetValue(database, out DriverDatabase? services))
        {
            var replicated = new ReplicatedDatabase(database);
            _services[database] = services = new DriverDatabase(
                node.Host!.Node,
                database.Group,
                replicated,
                node.Process!.Time
            )
            {
                DrawId = _random.Fork().NextUInt64,
            };
        }

        return services;
    }

    private void Check(bool isTrue, string invariant)
    {
        if (!isTrue)
        {
            cluster.Loop.Fail($"invariant violated: {invariant}", null);
        }
    }
}
