using System.Diagnostics;
using System.Text;
using Graft.Bench.Http;

namespace Graft.Bench.Answers;

/// <summary>Measures the startup time of <c>graft start</c> after a kill, by database size.</summary>
internal static class StartAnswer
{
    private const int RowsAtOnce = 10_000;
    private const int StatementMegabytes = 10;

    private static readonly string Fill =
        $"[\"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {RowsAtOnce}) "
        + "INSERT INTO big(t) SELECT hex(randomblob(500)) FROM n\"]";

    internal static async Task<Answer> MeasureAsync(ReportArguments arguments, CancellationToken stop)
    {
        int rounds = arguments.Pace.Rounds(3);

        // The sizes are numbers of statements.
        int[] sizes = arguments.IsLarge ? [0, 10, 100, 1000] : [0, arguments.Pace.Count(10)];
        string root = Directory.CreateTempSubdirectory("graft-start-").FullName;
        string address = $"127.0.0.1:{FreePorts.Find(1)[0]}";
        using var http = new HttpClient { BaseAddress = new Uri($"http://{address}") };
        List<(string Size, double Start, double Read)> found = [];
        try
        {
            int filled = 0;
            foreach (int statements in sizes)
            {
                string name = statements == 0 ? "empty" : $"{Figure.Rate(statements * StatementMegabytes)} MB";
                await using (ServerChild server = await StartAsync())
                {
                    await PostAsync("[\"CREATE TABLE IF NOT EXISTS big(id INTEGER PRIMARY KEY, t TEXT)\"]");
                    for (; filled < statements; filled++)
                    {
                        await PostAsync(Fill);
                    }
                }

                List<double> times = [];
                for (int round = 0; round < rounds; round++)
                {
                    long began = Stopwatch.GetTimestamp();
                    await using ServerChild server = await StartAsync();
                    await PostAsync("[\"INSERT INTO big(t) VALUES ('started')\"]");
                    times.Add(Stopwatch.GetElapsedTime(began).TotalSeconds);
                }

                found.Add((name, Median.Of(times), ReadAll(root)));
                await Progress.SayAsync($"{name}: {found[^1].Start:0.00} s");
            }

            return new Answer(
                "A single node is restarted after SIGKILL. The startup time lasts from the start of the "
                    + $"process until the first insert completes, and is the median of {rounds} restarts. The limit "
                    + "is the time to read all of the node's files, which are in the page cache.",
                ["database", "start, s", "limit, s"],
                [
                    .. found.Select(static each =>
                        (string[])[each.Size, Figure.Short(each.Start), Figure.Short(each.Read)]
                    ),
                ],
                [
                    .. found.Select(static each => new BarGroup(
                        each.Size,
                        [
                            Bar.Own(each.Start, $"{Figure.Short(each.Start)} s", "until the first insert"),
                            Bar.Limit("to read the files", each.Read, $"{Figure.Short(each.Read)} s"),
                        ]
                    )),
                ]
            );
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }

        async Task<ServerChild> StartAsync()
        {
            string program = Path.Join(AppContext.BaseDirectory, "Graft.Cli.dll");
            var server = ServerChild.Start(
                "dotnet",
                [program, "start", address, "-c", address, "--data", root, "--log-level", "warn", "--json", "--tied"]
            );
            await server.ReadLineAsync(stop);
            return server;
        }

        async Task PostAsync(string body)
        {
            using var content = new StringContent(body, Encoding.UTF8, "application/json");
            using HttpResponseMessage response = await http.PostAsync(
                "/db/execute?step_budget=100000000&timeout=60s",
                content,
                stop
            );
            string text = await response.Content.ReadAsStringAsync(stop);
            if (!response.IsSuccessStatusCode || text.Contains("\"error\"", StringComparison.Ordinal))
            {
                throw new BenchmarkFailedException($"The server returned HTTP {(int)response.StatusCode}: {text}");
            }
        }
    }

    // Returns seconds.
    private static double ReadAll(string root)
    {
        byte[] buffer = new byte[1 << 20];
        long began = Stopwatch.GetTimestamp();
        foreach (string path in Directory.EnumerateFiles(root, "*", SearchOption.AllDirectories))
        {
            using FileStream file = File.OpenRead(path);
            while (file.Read(buffer) > 0) { }
        }

        return Stopwatch.GetElapsedTime(began).TotalSeconds;
    }
}
