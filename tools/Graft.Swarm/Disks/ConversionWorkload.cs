using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>
/// Writes while faults interrupt a conversion. Then checks that the cluster finishes the conversion without an
/// operator, and has lost nothing (docs/internals/simulation.md, "Conversion").
/// </summary>
internal sealed class ConversionWorkload(DiskCluster cluster, DiskPlan plan)
{
    private const int FaultsMax = 3;

    // Covers a timeout and the growing delay after each fault.
    private static readonly TimeSpan Bound = TimeSpan.FromMinutes(10);

    private readonly SeededRandom _random = cluster.Random.Fork();
    private readonly DiskFaults _faults = new(cluster);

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

        string schema =
            "CREATE TABLE IF NOT EXISTS done(id INTEGER PRIMARY KEY); CREATE TABLE IF NOT EXISTS old AS "
            + "WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s "
            + $"WHERE i < {plan.Database * DiskPlan.RowsPerUnit}) SELECT i, randomblob(4000) AS v FROM s";
        await RequireAsync("the old data is written", () => ExecuteAsync(cluster.Leader, schema));
        await WriteAsync();

        cluster.HoldsConversion = false;
        cluster.Nodes.ForEach(static node => node.Host!.Default.Conversion.IsHeld = false);
        Task faults = InjectFaultsAsync();
        while (!faults.IsCompleted)
        {
            await WriteAsync();
            await cluster.DelayAsync(_random.Next(0, 100));
        }

        await faults;
        cluster.Record("healed", "faults stop");
        foreach (DiskNode node in cluster.Nodes)
        {
            await RequireAsync("the conversion finishes", () => cluster.CallAsync(node, CheckConvertedAsync));
            await RequireAsync("a transaction commits", () => cluster.CallAsync(node, CommitAsync));
            await RequireAsync("every node catches up", () => cluster.CallAsync(node, CheckDataAsync));
        }

        cluster.Record("converted", "");
    }

    private static Task CheckConvertedAsync(SqliteDatabase database) =>
        database.Machine is { Conversion.IsPending: false } machine && machine.SqlRulesVersion == RuleSets.Newest.Number
            ? Task.CompletedTask
            : throw new RejectedException(
                RejectReason.TimedOut,
                database.Machine.Conversion.Obstacle ?? RuleSetLabel.Of(database.Machine.SqlRulesVersion)
            );

    private static async Task CommitAsync(SqliteDatabase database) =>
        await database.InTransactionAsync(
            static async each =>
                ThrowIfFailed(await each.ExecuteAsync(Request("UPDATE old SET i = i"), CancellationToken.None)),
            cancellation: CancellationToken.None
        );

    // A leader holds the node's slot for upgrades during the steps of a conversion.
    private static bool IsConverting(DiskNode node)
    {
        if (node.Host?.Default.Budgets is not { } budgets)
        {
            return false;
        }

        bool isFree = budgets.TryBeginUpgrade(node);
        budgets.EndUpgrade(node);
        return !isFree;
    }

    private static SqlRequest Request(string sql) => new([new SqlStatement(sql)]);

    private static SqlAnswer ThrowIfFailed(SqlAnswer answer) =>
        answer.FirstFailure is { } failure ? throw new SqliteException(ResultCode.Error, failure.Message) : answer;

    private async Task InjectFaultsAsync()
    {
        for (int left = _random.Next(1, FaultsMax); left > 0; left--)
        {
            // The steps take a fraction of a second, so a fault at a random time would rarely hit one.
            TimeSpan limit = cluster.Loop.Elapsed + TimeSpan.FromMilliseconds(_random.Chance(800) ? 12_000 : 500);
            while (IsPending() && !cluster.Nodes.Exists(IsConverting) && cluster.Loop.Elapsed < limit)
            {
                await cluster.DelayAsync(5);
            }

            await cluster.DelayAsync(_random.Next(0, 250));
            DiskNode node = _random.Chance(600) ? cluster.Leader : cluster.DrawNode();
            if (cluster.Nodes.Exists(IsConverting))
            {
                cluster.Record("interrupted", node.Name);
            }

            await (
                _random.Next(0, 3) switch
                {
                    0 or 1 => _faults.RestartAsync(node, losesPower: _random.Chance(500)),
                    2 => _faults.IsolateAsync(node),
                    _ => _faults.FillAsync(node, tenthsMin: 9),
                }
            );
        }

        bool IsPending() => cluster.Nodes.Exists(static each => each.Database?.Machine.Conversion.IsPending != false);
    }

    private async Task WriteAsync()
    {
        long number = ++_writes;
        Exception? failure = await ExecuteAsync(cluster.DrawNode(), $"INSERT INTO done VALUES ({number})");
        if (failure is null or RejectedException)
        {
            _outcomes[number] = failure is null;
        }

        cluster.Record(failure is null ? "committed" : "failed", $"write {number} {failure?.Message}");
    }

    private Task<Exception?> ExecuteAsync(DiskNode node, string sql) =>
        cluster.CallAsync(node, async database =>
            ThrowIfFailed((await database.ExecuteAsync(Request(sql), cancellation: CancellationToken.None)).Answer)
        );

    private async Task CheckDataAsync(SqliteDatabase database)
    {
        var query = new SqlQuery([
            new SqlStatement("SELECT id FROM done; SELECT count(*) FROM old WHERE length(v) = 4000"),
        ]);
        SqlAnswer answer = ThrowIfFailed(
            (await database.QueryAsync(query, cancellation: CancellationToken.None)).Answer
        );
        var rows = (SqlRows)answer.Results[0];
        HashSet<long> stored = [.. Enumerable.Range(0, rows.Count).Select(row => rows[row][0].Integer)];
        if (
            ((SqlRows)answer.Results[1])[0][0].Integer != plan.Database * DiskPlan.RowsPerUnit
            || _outcomes.Any(write => stored.Contains(write.Key) != write.Value)
        )
        {
            cluster.Loop.Fail("invariant violated: the converted data matches each write's outcome", "");
        }
    }

    private async Task RequireAsync(string rule, Func<Task<Exception?>> attempt)
    {
        TimeSpan limit = cluster.Loop.Elapsed + Bound;
        while (await attempt() is { } failure)
        {
            if (cluster.Loop.Elapsed > limit)
            {
                cluster.Loop.Fail($"invariant violated: without faults, {rule} in time: {failure.Message}", "");
            }

            await cluster.DelayAsync(500);
        }
    }
}
