using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Graft.Bench.Http;

/// <summary><c>./bench databases</c>: measures what named databases cost, and how independent they are.</summary>
internal static class DatabasesCommand
{
    private const string Usage = """
        usage: ./bench databases [--databases N] [--mebibytes N] [--seconds N] [--cycles N]

        Creates named databases on three servers with --memory 2GiB. Measures each idle server, the delay that a long
        write causes in another database, transactions that hold the write lock for 20 ms on one and on 16 databases,
        and the time until every database accepts a write after the leader is killed.

          --databases N  the number of databases, at least 16 (default: 200)
          --mebibytes N  the data in each; needs up to ten times the total in disk space (default: 0)
          --seconds N    the duration of each measurement (default: 10)
          --cycles N     instead, creates and drops a database N times, and measures what remains (default: 0)
        """;

    private const int Clients = 16;
    private const string Insert = "INSERT INTO t VALUES (1)";
    private const string Numbers = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)";

    private static readonly TimeSpan LockTime = TimeSpan.FromMilliseconds(20);

    // Groups become quiescent, and release their threads and caches.
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(25);

    internal static async Task<int> RunAsync(ReadOnlyMemory<string> args)
    {
        var sizes = new Dictionary<string, int>(StringComparer.Ordinal)
        {
            ["--databases"] = 200,
            ["--mebibytes"] = 0,
            ["--seconds"] = 10,
            ["--cycles"] = 0,
        };
        return await NumberOptions.ReadAsync(args, sizes, Usage)
            ?? await StoppableRun.RunAsync(async stop =>
            {
                string root = Directory.CreateTempSubdirectory("graft-databases-").FullName;
                try
                {
                    await using var cluster = (OwnHttpCluster)
                        await OwnHttpCluster.StartAsync(root, otherBuild: null, ["--memory", "2GiB"], stop);
                    return sizes["--cycles"] > 0
                        ? await MeasureCyclesAsync(cluster, root, sizes["--cycles"], stop)
                        : await MeasureAsync(
                            cluster,
                            Math.Max(Clients, sizes["--databases"]),
                            sizes["--mebibytes"],
                            TimeSpan.FromSeconds(sizes["--seconds"]),
                            stop
                        );
                }
                finally
                {
                    Directory.Delete(root, recursive: true);
                }
            });
    }

    private static async Task<string> MeasureAsync(
        OwnHttpCluster cluster,
        int count,
        int mebibytes,
        TimeSpan duration,
        CancellationToken stop
    )
    {
        using var http = new HttpClient { BaseAddress = cluster.Leader };
        var clock = Stopwatch.StartNew();
        for (int database = 0; database < count; database++)
        {
            await PostAsync(http, "/api/v1/databases", $$"""{"name":"d{{database}}"}""", stop);
            await WriteAsync(http, database, "CREATE TABLE t(v)", stop);
            for (int done = 0; done < mebibytes; done++)
            {
                await WriteAsync(
                    http,
                    database,
                    $"{Numbers} INSERT INTO t SELECT randomblob(4000) FROM n LIMIT 256",
                    stop
                );
            }

            await PostAsync(http, $"/db/query?database=d{database}", """["SELECT count(*) FROM t"]""", stop);
            if (database % 10 == 9)
            {
                double busy = cluster.Servers.Sum(static server => server.ProcessorTime.TotalSeconds);
                await PrintAsync($"{database + 1} after {clock.Elapsed.TotalSeconds:0.0} s, {busy:0.0} s of CPU time");
            }
        }

        await PrintAsync($"{count} databases of {mebibytes} MiB created in {clock.Elapsed.TotalSeconds:0.0} s");
        await MeasureIdleAsync(cluster, duration, stop);
        await MeasureLongWriteAsync(http, duration, stop);
        double many = await MeasureTransactionsAsync(http, Clients, duration, stop);
        double one = await MeasureTransactionsAsync(http, 1, duration, stop);
        await PrintAsync($"transactions/s: {one:0} on one database, {many:0} on {Clients} ({many / one:0.0} times)");

        using var survivor = new HttpClient { BaseAddress = cluster.Urls[1] };
        cluster.Servers[0].Kill();
        clock.Restart();
        await Task.WhenAll(Enumerable.Range(0, count).Select(database => WriteAsync(survivor, database, Insert, stop)));
        return FormattableString.Invariant(
            $"all databases accepted a write {clock.Elapsed.TotalSeconds:0.0} s after the kill"
        );
    }

    private static async Task<string> MeasureCyclesAsync(
        OwnHttpCluster cluster,
        string root,
        int count,
        CancellationToken stop
    )
    {
        using var http = new HttpClient { BaseAddress = cluster.Leader };
        TimeSpan before = await MeasureRestartAsync(cluster, stop);
        for (int cycle = 1; cycle <= count; cycle++)
        {
            await PostAsync(http, "/api/v1/databases", """{"name":"d0"}""", stop);
            await WriteAsync(http, 0, "CREATE TABLE t(v)", stop);
            await PostAsync(http, "/db/query?database=d0", """["SELECT count(*) FROM t"]""", stop);
            using HttpResponseMessage dropped = await http.DeleteAsync(
                new Uri("/v1/namespaces/d0", UriKind.Relative),
                stop
            );
            dropped.EnsureSuccessStatusCode();
            if (cycle % 100 == 0 || cycle == count)
            {
                // Followers delete their files after the response.
                await Task.Delay(TimeSpan.FromSeconds(2), stop);
                (long bytes, int threads, int open) = cluster.Servers[0].Resources;
                FileSystemInfo[] paths = new DirectoryInfo(root).GetFileSystemInfos("*", SearchOption.AllDirectories);
                long stored = paths.OfType<FileInfo>().Sum(static file => file.Length);
                await PrintAsync($"after {cycle}: the leader has {bytes >> 20} MiB, {threads} threads, {open} files");
                await PrintAsync($"  all nodes store {stored >> 20} MiB in {paths.Length} files and directories");
            }
        }

        TimeSpan after = await MeasureRestartAsync(cluster, stop);
        return FormattableString.Invariant(
            $"a restart took {before.TotalSeconds:0.0} s before, {after.TotalSeconds:0.0} s after"
        );
    }

    private static async Task<TimeSpan> MeasureRestartAsync(OwnHttpCluster cluster, CancellationToken stop)
    {
        var clock = Stopwatch.StartNew();
        await cluster.RestartAsync(node: 2, stop);
        return clock.Elapsed;
    }

    private static async Task MeasureIdleAsync(OwnHttpCluster cluster, TimeSpan duration, CancellationToken stop)
    {
        await Task.Delay(SettleTime, stop);
        TimeSpan[] before = [.. cluster.Servers.Select(static server => server.ProcessorTime)];
        await Task.Delay(duration, stop);
        foreach ((int i, ServerChild server) in cluster.Servers.Index())
        {
            double load = (server.ProcessorTime - before[i]) / duration;
            (long bytes, int threads, int files) = server.Resources;
            await PrintAsync(
                $"idle node {i}: {bytes >> 20} MiB, {load:P1} of a core, {threads} threads, {files} files"
            );
        }
    }

    private static async Task MeasureLongWriteAsync(HttpClient http, TimeSpan duration, CancellationToken stop)
    {
        Task endless = WriteAsync(http, 0, $"{Numbers} INSERT INTO t SELECT max(i) FROM n", stop);
        double slowest = 0;
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < duration; )
        {
            long began = Stopwatch.GetTimestamp();
            await WriteAsync(http, 1, Insert, stop);
            slowest = Math.Max(slowest, Stopwatch.GetElapsedTime(began).TotalMilliseconds);
        }

        const string Activity = "/api/v1/activity?database=d0";
        JsonNode list = JsonNode.Parse(await http.GetStringAsync(new Uri(Activity, UriKind.Relative), stop))!;
        JsonNode running = list["activity"]!.AsArray().FirstOrDefault()
            ?? throw new BenchmarkFailedException("The long write ended early.");
        using HttpResponseMessage canceled = await http.DeleteAsync(
            new Uri($"{Activity}&id={running["id"]}", UriKind.Relative),
            stop
        );
        canceled.EnsureSuccessStatusCode();
        await endless.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await PrintAsync($"slowest write during a write of {duration.TotalSeconds} s: {slowest:0} ms");
    }

    private static async Task<double> MeasureTransactionsAsync(
        HttpClient http,
        int databases,
        TimeSpan duration,
        CancellationToken stop
    )
    {
        var clock = Stopwatch.StartNew();
        int committed = 0;
        await Task.WhenAll(
            Enumerable
                .Range(0, Clients)
                .Select(async client =>
                {
                    string selector = $"database=d{client % databases}";
                    while (clock.Elapsed < duration)
                    {
                        JsonNode begun = await PostAsync(http, $"/api/v1/transactions?lock&{selector}", "", stop);
                        await Task.Delay(LockTime, stop);
                        await PostAsync(
                            http,
                            $"/db/execute?{selector}&tx={begun["transaction"]}&commit",
                            $"[\"{Insert}\"]",
                            stop
                        );
                        Interlocked.Increment(ref committed);
                    }
                })
        );
        return committed / clock.Elapsed.TotalSeconds;
    }

    private static Task PrintAsync(FormattableString line) =>
        Console.Out.WriteLineAsync(line.ToString(CultureInfo.InvariantCulture));

    private static Task<JsonNode> WriteAsync(HttpClient http, int database, string sql, CancellationToken stop) =>
        PostAsync(
            http,
            $"/db/execute?database=d{database}&timeout=90s",
            JsonSerializer.Serialize<string[]>([sql]),
            stop
        );

    private static async Task<JsonNode> PostAsync(HttpClient http, string path, string json, CancellationToken stop)
    {
        using var body = new StringContent(json, Encoding.UTF8, "application/json");
        return await JsonPost.SendAsync(http, path, body, stop);
    }
}
