using System.Diagnostics;
using System.Globalization;
using System.Net.Http.Headers;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Bench.Http;
using Graft.Sqlite;

namespace Graft.Bench.Vectors;

/// <summary>
/// <c>./bench vectors</c>: compares a nearest-neighbor search with libSQL's, and with reading the rows.
/// </summary>
internal static class VectorsCommand
{
    private const string Usage = """
        usage: ./bench vectors [--rows N] [--dimensions N] [--rounds N]

        Finds the ten nearest of random 32-bit vectors by cosine distance, on one Graft node over HTTP, and with
        libSQL's JavaScript client on a local file. Also measures a query that only reads every vector. Reports the
        medians of the elapsed time and the CPU time, and fails if the searches return different rows. Needs node and
        npm, and disk space for about five copies of the vectors.

          --rows N        the number of vectors (default: 100000)
          --dimensions N  the length of each vector (default: 768)
          --rounds N      the number of interleaved rounds (default: 7)
        """;

    private const string Rival = "tools/rival-libsql/run";

    // The comparison makes SQLite load each blob, and ends at the first byte.
    private const string Read = "SELECT count(*) FROM item WHERE embedding = x'00'";

    // The runtime optimizes a method only after it has been running for a while.
    internal static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(3);

    internal static Task<int> RunAsync(ReadOnlyMemory<string> args) => RunAsync(args, Usage, MeasureAsync);

    /// <summary>Runs a measurement, given a scratch directory and the numbers of rows, dimensions and rounds.</summary>
    internal static async Task<int> RunAsync(
        ReadOnlyMemory<string> args,
        string usage,
        Func<string, int, int, int, CancellationToken, Task<string>> measure
    )
    {
        var sizes = new Dictionary<string, int>(StringComparer.Ordinal)
        {
            ["--rows"] = 100_000,
            ["--dimensions"] = 768,
            ["--rounds"] = 7,
        };
        return await NumberOptions.ReadAsync(args, sizes, usage)
            ?? await StoppableRun.RunAsync(async stop =>
            {
                string root = Directory.CreateTempSubdirectory("graft-vectors-").FullName;
                try
                {
                    return await measure(root, sizes["--rows"], sizes["--dimensions"], sizes["--rounds"], stop);
                }
                finally
                {
                    Directory.Delete(root, recursive: true);
                }
            });
    }

    private static async Task<string> MeasureAsync(
        string root,
        int rows,
        int dimensions,
        int rounds,
        CancellationToken stop
    )
    {
        (string script, string version) = RivalScript.Require(Rival);
        string file = Path.Join(root, "local.db");
        string vector = CreateFile(file, rows, dimensions);
        string scan = $"SELECT id FROM item ORDER BY vector_distance_cos(embedding, vector32('{vector}')) LIMIT 10";
        string[] queries = [scan, $"SELECT id FROM vector_top_k('nearest', '{vector}', 10)", Read];

        await using IHttpCluster node = await OwnHttpCluster.StartAsync(root, otherBuild: null, [], nodes: 1, stop);
        using var http = new HttpClient { BaseAddress = node.Leader, Timeout = Timeout.InfiniteTimeSpan };
        await LoadAsync(http, file, stop);

        await RunSqlAsync(http, "/db/execute", "CREATE INDEX nearest ON item(libsql_vector_idx(embedding))", stop);
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < WarmUp; )
        {
            await TimeAsync(http, node, queries, stop);
        }

        var samples = new List<Timing[]>();
        for (int round = 0; round < rounds; round++)
        {
            Timing[] own = await TimeAsync(http, node, queries, stop);
            Timing[] rival = TimeRival(script, [file, scan, Read]);
            if (own[0].Result != rival[0].Result || own[1].Result != rival[0].Result)
            {
                throw new BenchmarkFailedException(
                    $"libSQL found {rival[0].Result}, but Graft found {own[0].Result} and {own[1].Result}."
                );
            }

            samples.Add([.. own, .. rival]);
        }

        return Report(
            string.Create(
                CultureInfo.InvariantCulture,
                $"The ten nearest of {rows:N0} vectors of {dimensions} dimensions; median of {rounds} rounds; {version}"
            ),
            samples
        );
    }

    private static string Report(string title, List<Timing[]> samples)
    {
        string[] names =
        [
            "Graft, ORDER BY",
            "Graft, vector_top_k",
            "Graft, read only",
            "libSQL, ORDER BY",
            "libSQL, read only",
        ];
        (double Ms, double CpuMs)[] medians =
        [
            .. names.Select(
                (_, i) =>
                    (
                        Median.Of(samples.Select(round => round[i].Ms)),
                        Median.Of(samples.Select(round => round[i].CpuMs))
                    )
            ),
        ];
        var text = new StringBuilder($"{title}\n\n{"", -22}{"ms", 10}{"CPU ms", 10}\n");
        foreach ((string name, (double ms, double cpuMs)) in names.Zip(medians))
        {
            text.Append(CultureInfo.InvariantCulture, $"{name, -22}{ms, 10:0.0}{cpuMs, 10:0.0}\n");
        }

        foreach ((int search, int baseline) in ((int, int)[])[(0, 3), (1, 3), (0, 2), (1, 2)])
        {
            double elapsed = medians[search].Ms / medians[baseline].Ms;
            double cpu = medians[search].CpuMs / medians[baseline].CpuMs;
            text.Append(
                CultureInfo.InvariantCulture,
                $"\n{names[search]} / {names[baseline]}: {elapsed:0.00} (CPU: {cpu:0.00})"
            );
        }

        return text.ToString();
    }

    private static string CreateFile(string path, int rows, int dimensions)
    {
        using SqliteConnection connection = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            path,
            OpenFlags.ReadWrite | OpenFlags.Create,
            vfs: null
        );
        connection.Execute($"CREATE TABLE item(id INTEGER PRIMARY KEY, embedding F32_BLOB({dimensions}))");
        return Fill(connection, rows, dimensions);
    }

    /// <summary>Inserts random vectors, and returns the text of one more, for the searches.</summary>
    internal static string Fill(SqliteConnection connection, int rows, int dimensions)
    {
        var random = new Random(1);
        connection.Execute("BEGIN");
        using (SqliteStatement insert = connection.Prepare("INSERT INTO item(embedding) VALUES (?1)"))
        {
            for (int row = 0; row < rows; row++)
            {
                insert.BindBlob(1, MemoryMarshal.AsBytes<float>(Next()));
                insert.Run();
            }
        }

        connection.Execute("COMMIT");
        return JsonSerializer.Serialize(Next());

        float[] Next() => [.. Enumerable.Range(0, dimensions).Select(_ => random.NextSingle() - 0.5f)];
    }

    internal static async Task<Timing[]> TimeAsync(
        HttpClient http,
        IHttpCluster node,
        string[] queries,
        CancellationToken stop
    )
    {
        var timings = new List<Timing>();
        foreach (string sql in queries)
        {
            (TimeSpan cpu, long start) = (node.ProcessorTime, Stopwatch.GetTimestamp());
            JsonNode response = await RunSqlAsync(http, "/db/query", sql, stop);
            timings.Add(
                new Timing(
                    Stopwatch.GetElapsedTime(start).TotalMilliseconds,
                    (node.ProcessorTime - cpu).TotalMilliseconds,
                    string.Join(',', response["results"]![0]!["values"]!.AsArray().Select(static row => row![0]))
                )
            );
        }

        return [.. timings];
    }

    internal static async Task LoadAsync(HttpClient http, string file, CancellationToken stop)
    {
        using var upload = new StreamContent(File.OpenRead(file));
        upload.Headers.ContentType = new MediaTypeHeaderValue("application/octet-stream");
        await JsonPost.SendAsync(http, "/db/load", upload, stop);
    }

    private static Timing[] TimeRival(string script, string[] arguments)
    {
        (int status, string output, string errors) = RivalScript.Execute(script, arguments);
        return status == 0
            ?
            [
                .. output
                    .Trim()
                    .Split('\n')
                    .Select(static line => JsonSerializer.Deserialize<Timing>(line, BenchCommand.Json)),
            ]
            : throw new BenchmarkFailedException(errors.Trim());
    }

    private static async Task<JsonNode> RunSqlAsync(HttpClient http, string path, string sql, CancellationToken stop)
    {
        using var body = new StringContent(
            JsonSerializer.Serialize<string[]>([sql]),
            Encoding.UTF8,
            "application/json"
        );
        return await JsonPost.SendAsync(http, path, body, stop);
    }

    internal readonly record struct Timing(double Ms, double CpuMs, string Result);
}
