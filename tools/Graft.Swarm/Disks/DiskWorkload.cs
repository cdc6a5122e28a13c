using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>
/// Fills the disks while faults are injected, and then checks liveness: a retried write that fits commits within a
/// bounded time, without an operator or a restart (docs/internals/simulation.md, "Finite disks").
/// </summary>
internal sealed class DiskWorkload(DiskCluster cluster, DiskPlan plan)
{
    private const int Operations = 24;

    // The size of a write that must fit whenever the database does.
    private const int SmallUnits = 4;

    // The part of a disk that the log's segments and the reserves may take.
    private const int OverheadUnits = 130;

    // Far less than the lifetime of an idle transaction.
    private static readonly TimeSpan Bound = TimeSpan.FromSeconds(60);

    private readonly SeededRandom _random = cluster.Random.Fork();

    // Whether each write with a known outcome was committed.
    private readonly Dictionary<long, bool> _outcomes = [];
    private long _writes;

    internal async Task RunAsync()
    {
        foreach (DiskNode node in cluster.Nodes)
        {
            cluster.Start(node);
            await RequireAsync("a node joins", () => cluster.CallAsync(node, static _ => Task.CompletedTask));
        }

        const string Schema =
            "CREATE TABLE t(id INTEGER PRIMARY KEY, v, n DEFAULT 1000); "
            + "CREATE TABLE bulk(id INTEGER PRIMARY KEY, v); CREATE TABLE done(id INTEGER PRIMARY KEY)";
        await RequireAsync("the tables are created", () => ExecuteAsync(Schema));
        for (int left = plan.Database; left > 0; left -= 16)
        {
            await RequireAsync("the documented amount of data fits", () => WriteAsync(Insert("t", Math.Min(left, 16))));
        }

        await new DiskFaults(cluster).RunDuringAsync(MixAsync());
        await CheckLivenessAsync();
        foreach (DiskNode node in cluster.Nodes)
        {
            await RequireAsync("every node catches up", () => cluster.CallAsync(node, CheckOutcomesAsync));
        }
    }

    private static string Insert(string table, int units) =>
        $"WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < {units * DiskPlan.RowsPerUnit}) "
        + $"INSERT INTO {table}(v) SELECT randomblob(4000) FROM s";

    // Changing only the counter fills the journal, but not the log.
    private string Update(int units)
    {
        int first = _random.Next(0, plan.Database - units) * DiskPlan.RowsPerUnit;
        return $"UPDATE t SET {(_random.Chance(300) ? "n = n + 1" : "v = randomblob(4000)")} "
            + $"WHERE id > {first} AND id <= {first} + {units * DiskPlan.RowsPerUnit}";
    }

    private async Task MixAsync()
    {
        for (int i = 0; i < Operations; i++)
        {
            Exception? failure = await (
                _random.Next(0, 15) switch
                {
                    < 5 when plan.Grows => WriteAsync(
                        Insert("bulk", _random.Next(1, plan.Capacity >> _random.Next(2, 5)))
                    ),
                    5 => ExecuteAsync($"DELETE FROM bulk WHERE id % {_random.Next(1, 4)} = 0"),
                    6 when _random.Chance(300) => ExecuteAsync("VACUUM"),
                    7 when plan.HasReaders => OpenReaderAsync(cluster.DrawNode()),
                    8 => WriteAsync(Update(_random.Next(1, plan.Database))),
                    _ => WriteAsync(Update(_random.Next(1, 8))),
                }
            );
            await cluster.DelayAsync(_random.Next(0, failure is null ? 150 : 1000));
        }
    }

    private async Task CheckLivenessAsync()
    {
        cluster.Record("healed", "faults stop");
        await RequireAsync("a deletion commits", () => ExecuteAsync("DELETE FROM bulk"));
        foreach (DiskNode node in plan.HasReaders ? cluster.Nodes : [])
        {
            await RequireAsync("every node serves reads", () => OpenReaderAsync(node));
        }

        // Write more than the free space, so that the nodes have to reclaim some.
        for (int left = plan.Capacity - (2 * plan.Database); left > 0; )
        {
            // Beside the file and two snapshots, a write needs space in the log and in the journal.
            int file = (int)(cluster.Nodes.Max(static node => node.Host?.Default.DatabaseBytes ?? 0) / DiskPlan.Unit);
            int fitting = Math.Clamp((plan.Capacity - (3 * file) - OverheadUnits) / 2, SmallUnits, plan.Database);
            int units = _random.Chance(400) ? fitting : _random.Next(SmallUnits, fitting);
            string update = Update(units);
            await RequireAsync("an update that fits commits", () => WriteAsync(update));
            await cluster.DelayAsync(_random.Next(0, 100));
            left -= units;
        }

        await RequireAsync("an insert commits after the deletion", () => WriteAsync(Insert("bulk", 1)));
    }

    private async Task RequireAsync(string rule, Func<Task<Exception?>> attempt)
    {
        TimeSpan limit = cluster.Loop.Elapsed + Bound;
        while (await attempt() is { } failure)
        {
            if (cluster.Loop.Elapsed > limit)
            {
                cluster.Loop.Fail($"invariant violated: without faults, {rule} within a minute: {failure.Message}", "");
            }

            await cluster.DelayAsync(500);
        }
    }

    private async Task<Exception?> WriteAsync(string sql)
    {
        long number = ++_writes;
        Exception? failure = await ExecuteAsync($"{sql}; INSERT INTO done VALUES ({number})");
        if (failure is null or RejectedException)
        {
            _outcomes[number] = failure is null;
        }

        return failure;
    }

    private async Task<Exception?> ExecuteAsync(string sql)
    {
        DiskNode node = cluster.Leader;
        Exception? failure = await cluster.CallAsync(node, async database =>
            ThrowIfFailed(
                (
                    await database.ExecuteAsync(
                        new SqlRequest([new SqlStatement(sql)]),
                        cancellation: CancellationToken.None
                    )
                ).Answer
            )
        );
        cluster.Record(
            failure switch
            {
                null => "committed",
                RejectedException { Reason: RejectReason.DiskFull } => "refused for space",
                _ => "failed",
            },
            $"{node.Name} {sql} {failure?.Message}"
        );
        return failure;
    }

    private Task<Exception?> OpenReaderAsync(DiskNode node) => cluster.CallAsync(node, async database =>
        {
            var options = new SqlTransactionOptions { IsReadOnly = true, IdleMax = SqlTransactionOptions.LifeCeiling };
            SqlTransaction reader = await database.BeginAsync(options, cancellation: CancellationToken.None);
            await reader.ExecuteAsync(
                new SqlRequest([new SqlStatement("SELECT n FROM t WHERE id = 1")]),
                CancellationToken.None
            );
            cluster.Record("left open", node.Name);
        });

    private async Task CheckOutcomesAsync(SqliteDatabase database)
    {
        SqlAnswer answer = (
            await database.QueryAsync(
                new SqlQuery([new SqlStatement("SELECT id FROM done")]),
                cancellation: CancellationToken.None
            )
        ).Answer;
        ThrowIfFailed(answer);
        var rows = (SqlRows)answer.Results[0];
        HashSet<long> stored = [.. Enumerable.Range(0, rows.Count).Select(row => rows[row][0].Integer)];
        foreach ((long number, bool isCommitted) in _outcomes)
        {
            if (stored.Contains(number) != isCommitted)
            {
                cluster.Loop.Fail($"invariant violated: the data matches each write's outcome: write {number}", "");
            }
        }
    }

    private static void ThrowIfFailed(SqlAnswer answer)
    {
        if (answer.FirstFailure is { } failure)
        {
            throw new SqliteException(ResultCode.Error, failure.Message);
        }
    }
}
