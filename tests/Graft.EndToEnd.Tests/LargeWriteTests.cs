using System.Diagnostics;
using System.Globalization;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Runs very large, slow and fatal writes on three processes that replicate effects. <c>./test --long</c> sets
/// <c>GRAFT_WRITE_MB=1024</c>, and the output shows the measurements.
/// </summary>
[Collection(nameof(Busy))]
[Trait("Tier", "All")]
public sealed class LargeWriteTests(ITestOutputHelper output) : IAsyncDisposable
{
    // The runtime, the log's cache and buffers, the page caches, and the writes in flight. Independent of the size.
    private const int MemoryMiBMax = 768;

    private const int IndexedRowsPerMiB = 2_000;
    private const int RowsPerInsert = 100_000;
    private const int BaselineReads = 300;

    // More entries than an idle leader appends, so that some of them are parts.
    private const int PartsBeforeKill = 6;

    private const string Rows = "SELECT count(*) || ' ' || total(length(body)) FROM large";
    private const string FreePages = "PRAGMA freelist_count";

    private static readonly int Size = Settings.WriteSize;
    private static readonly int[] Everywhere = [.. Enumerable.Range(0, EffectsNodes.Count)];

    private readonly EffectsNodes _cluster = new(TimeSpan.FromMinutes(Size / 50));

    private GraftNodes Nodes => _cluster.Nodes;

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_large_transaction_and_a_large_vacuum_need_no_election_and_bounded_memory()
    {
        int leader = await StartAsync("CREATE TABLE large(id INTEGER PRIMARY KEY, body)");
        long term = await _cluster.ReadRaftAsync(leader, "term");

        await TimeAsync("transaction", leader, Fill(Size + 1));
        await _cluster.WriteAsync(leader, "DELETE FROM large WHERE id = 1");
        await TimeAsync("vacuum", leader, "VACUUM");

        foreach (int node in Everywhere)
        {
            Assert.Equal(RowsOf(Size), await _cluster.ReadAsync(node, Rows));
            Assert.Equal("0", await _cluster.ReadAsync(node, FreePages));
            long current = await _cluster.ReadRaftAsync(node, "term");
            Assert.True(current == term, $"The term changed from {term} to {current}.\n{Nodes.Said}");
            output.WriteLine($"node {node + 1} used at most {_cluster.PeakMemoryOf(node)} MiB");
            Assert.InRange(_cluster.PeakMemoryOf(node), 1, MemoryMiBMax);
        }
    }

    [Fact]
    public async Task A_large_transaction_and_a_large_vacuum_are_all_or_nothing_when_the_leader_is_lost()
    {
        await StartAsync("CREATE TABLE large(id INTEGER PRIMARY KEY, body)");

        bool isAcknowledged = await KillLeaderDuringAsync(Fill(Size + 1));
        string rows = await ReadEverywhereAsync(Rows);
        output.WriteLine($"rows and bytes after the transaction: {rows}");
        Assert.Contains(rows, isAcknowledged ? [RowsOf(Size + 1)] : (string[])[RowsOf(0), RowsOf(Size + 1)]);

        int leader = await Nodes.FindLeaderAsync();
        if (rows == RowsOf(0))
        {
            await _cluster.WriteAsync(leader, Fill(Size + 1));
        }

        await _cluster.WriteAsync(leader, "DELETE FROM large WHERE id = 1");
        string before = await ReadEverywhereAsync(FreePages);
        isAcknowledged = await KillLeaderDuringAsync("VACUUM");
        string after = await ReadEverywhereAsync(FreePages);
        output.WriteLine($"free pages: {before} before the vacuum, {after} after it");

        Assert.NotEqual("0", before);
        Assert.Contains(after, isAcknowledged ? ["0"] : (string[])[before, "0"]);
        Assert.Equal(RowsOf(Size), await ReadEverywhereAsync(Rows));
        Assert.Equal("ok", await ReadEverywhereAsync("PRAGMA integrity_check"));
    }

    /// <summary>Prints how much slower the reads are. The target is at most five times.</summary>
    [Fact]
    public async Task All_nodes_serve_point_reads_while_an_index_is_created()
    {
        int leader = await StartAsync("CREATE TABLE items(id INTEGER PRIMARY KEY, name)");
        int rows = Size * IndexedRowsPerMiB;
        for (int left = rows; left > 0; left -= RowsPerInsert)
        {
            string series = Series(Math.Min(left, RowsPerInsert));
            await _cluster.WriteAsync(leader, $"{series} INSERT INTO items(name) SELECT hex(randomblob(16)) FROM n");
        }

        // The first reads warm up the processes.
        await MeasureReadsAsync(rows, static count => count < BaselineReads);
        double[][] usual = await MeasureReadsAsync(rows, static count => count < BaselineReads);

        Task creating = TimeAsync($"index on {rows} rows", leader, "CREATE INDEX items_name ON items(name)");
        double[][] during = await MeasureReadsAsync(rows, count => count == 0 || !creating.IsCompleted);
        await creating;

        foreach (int node in Everywhere)
        {
            output.WriteLine(
                $"node {node + 1}{(node == leader ? " (leader)" : "")}, {during[node].Length} reads: "
                    + $"median {Compare(usual[node], during[node], 0.5)}; "
                    + $"99th percentile {Compare(usual[node], during[node], 0.99)}; "
                    + $"maximum {Compare(usual[node], during[node], 1)}"
            );
        }

        Assert.Equal($"{rows}", await ReadEverywhereAsync("SELECT count(*) FROM items INDEXED BY items_name"));
    }

    /// <summary>
    /// The test kills each process that executes the request, as the kernel does when memory runs out, and restarts it.
    /// The client keeps repeating the request.
    /// </summary>
    [Fact]
    public async Task A_request_that_kills_the_process_is_refused_and_the_cluster_keeps_serving()
    {
        const int CrashesPerNode = 3;
        await StartAsync("CREATE TABLE items(id INTEGER PRIMARY KEY, name)");
        string fatal = $"{Series(int.MaxValue)} INSERT INTO items(name) SELECT count(*) FROM n";
        int[] crashes = new int[EffectsNodes.Count];

        // More CPU time than a new process needs to win an election and receive the request.
        var enough = TimeSpan.FromSeconds(2);

        string? failure = "";
        while (failure?.Contains("refused to execute", StringComparison.Ordinal) == false)
        {
            int leader = await Nodes.FindLeaderAsync();
            TimeSpan[] before = [.. Everywhere.Select(_cluster.ExecutorTimeOf)];
            Task<string?> writing = _cluster.TryWriteAsync(leader, fatal);
            await Poll.UntilAsync(async () =>
            {
                foreach (int node in Everywhere.Where(node => _cluster.ExecutorTimeOf(node) - before[node] >= enough))
                {
                    Assert.True(++crashes[node] <= CrashesPerNode, $"Node {node + 1} crashed {crashes[node]} times.");
                    await Nodes[node].KillAsync();
                    await Nodes.RestartAsync(node);
                    before[node] = _cluster.ExecutorTimeOf(node);
                }

                return writing.IsCompleted;
            });

            failure = await writing;
            output.WriteLine($"crashes {string.Join(' ', crashes)}: {failure}");
            Assert.DoesNotContain("too expensive", failure ?? "", StringComparison.Ordinal);
        }

        await _cluster.WriteAsync(await Nodes.FindLeaderAsync(), "INSERT INTO items(name) VALUES ('later')");
        Assert.Equal("later", await ReadEverywhereAsync("SELECT group_concat(name) FROM items"));
    }

    private static string Series(int count) =>
        $"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count})";

    // One row per MiB.
    private static string Fill(int rows) => $"{Series(rows)} INSERT INTO large SELECT i, randomblob(1048576) FROM n";

    private static string RowsOf(int rows) => $"{rows} {(long)rows << 20}.0";

    private static string Compare(double[] usual, double[] during, double quantile)
    {
        (double before, double after) = (At(usual), At(during));
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{before:0.0} to {after:0.0} ms, ratio {after / before:0.0}"
        );

        double At(double[] sorted) => sorted[(int)((sorted.Length - 1) * quantile)];
    }

    // Returns the leader.
    private async Task<int> StartAsync(string schema)
    {
        Assert.SkipWhen(Size == 0, "Runs with ./test --long, or with GRAFT_WRITE_MB.");
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Memory and CPU time are read from /proc.");
        await Nodes.StartAsync(EffectsNodes.Count);
        await _cluster.WriteAsync(0, schema);
        return await Nodes.FindLeaderAsync();
    }

    private async Task TimeAsync(string what, int node, string sql)
    {
        long start = Stopwatch.GetTimestamp();
        await _cluster.WriteAsync(node, sql);
        output.WriteLine(
            string.Create(CultureInfo.InvariantCulture, $"{what}: {Stopwatch.GetElapsedTime(start).TotalSeconds:0.0} s")
        );
    }

    // Kills the leader once a follower has some of the write's parts. Returns whether the write succeeded before that.
    private async Task<bool> KillLeaderDuringAsync(string sql)
    {
        int leader = await Nodes.FindLeaderAsync();
        int follower = (leader + 1) % EffectsNodes.Count;
        long index = await _cluster.ReadRaftAsync(leader, "last_log_index") + PartsBeforeKill;
        Task<string?> writing = _cluster.TryWriteAsync(leader, sql);
        await Poll.UntilAsync(async () =>
        {
            bool hasParts = await _cluster.ReadRaftAsync(follower, "last_log_index") >= index;
            Assert.True(
                hasParts || !writing.IsCompleted || await writing is null,
                $"{sql} failed before the leader was killed."
            );
            return hasParts;
        });

        await Nodes[leader].KillAsync();
        bool isAcknowledged = await writing is null;
        await Nodes.RestartAsync(leader);
        return isAcknowledged;
    }

    private async Task<string> ReadEverywhereAsync(string sql)
    {
        string[] values = await Task.WhenAll(Everywhere.Select(node => _cluster.ReadAsync(node, sql)));
        return Assert.Single(values.Distinct(StringComparer.Ordinal));
    }

    // Returns each node's latencies in milliseconds, sorted.
    private Task<double[][]> MeasureReadsAsync(int rows, Func<int, bool> continues) =>
        Task.WhenAll(
            Everywhere.Select(async node =>
            {
                List<double> latencies = [];
                while (continues(latencies.Count))
                {
                    long id = 1 + (latencies.Count * 7919L % rows);
                    long start = Stopwatch.GetTimestamp();
                    Assert.Equal($"{id}", await _cluster.ReadAsync(node, $"SELECT id FROM items WHERE id = {id}"));
                    latencies.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
                }

                return latencies.Order().ToArray();
            })
        );
}
