using System.Diagnostics;
using System.Globalization;
using System.Text;
using Graft.Bench.Http;
using Graft.Sqlite;

namespace Graft.Bench.Vectors;

/// <summary>Compares a search in a <c>vec0</c> table on a node with the same search on a local file.</summary>
internal static class SqliteVecCommand
{
    private const double RatioMax = 1.5;
    private const string Usage = """
        usage: ./bench sqlite-vec [--rows N] [--dimensions N] [--rounds N]

        Finds the ten nearest of random vectors with sqlite-vec, on one Graft node over HTTP, and with the same
        SQLite library on a local file. Fails if the rows differ, or if the node's median time is more than 1.5 times
        that of the file. Needs npm. The options are those of ./bench vectors.
        """;

    internal static Task<int> RunAsync(ReadOnlyMemory<string> args)
    {
        // ./bench downloads the extension, and passes it first.
        (string path, int used) = args.Span is ["--extension", var given, ..] ? (given, 2) : ("vec0.so", 0);
        var extension = new SqliteExtension("vec", "0.1.9", path);
        return VectorsCommand.RunAsync(args[used..], Usage, (root, rows, dimensions, rounds, stop) =>
            MeasureAsync(extension, root, (rows, dimensions, rounds), stop)
        );
    }

    private static async Task<string> MeasureAsync(
        SqliteExtension extension,
        string root,
        (int Rows, int Dimensions, int Rounds) size,
        CancellationToken stop
    )
    {
        string file = Path.Join(root, "local.db");
        using SqliteConnection local = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            file,
            OpenFlags.ReadWrite | OpenFlags.Create,
            vfs: null
        );
        ExtensionCheck.Load([extension], local.Library).WithAll().AddTo(local);

        // Each insert walks a chunk's overflow pages, so the chunk must fit into the cache.
        local.Execute(
            $"PRAGMA cache_size=-16384; CREATE VIRTUAL TABLE item USING vec0(embedding float[{size.Dimensions}])"
        );
        string vector = VectorsCommand.Fill(local, size.Rows, size.Dimensions);
        string search = $"SELECT rowid FROM item WHERE embedding MATCH '{vector}' AND k = 10 ORDER BY distance";

        await using IHttpCluster node = await OwnHttpCluster.StartAsync(
            root,
            otherBuild: null,
            ["--extension", extension.ToString()],
            nodes: 1,
            stop
        );
        using var http = new HttpClient { BaseAddress = node.Leader, Timeout = Timeout.InfiniteTimeSpan };
        using var enable = new StringContent(
            $$"""{"extensions":"{{extension.Label}}"}""",
            Encoding.UTF8,
            "application/json"
        );
        await JsonPost.SendAsync(http, "/api/v1/settings", enable, stop);
        await VectorsCommand.LoadAsync(http, file, stop);

        List<(double Node, double File)> samples = [];
        for (long began = Stopwatch.GetTimestamp(); samples.Count < size.Rounds; )
        {
            VectorsCommand.Timing own = (await VectorsCommand.TimeAsync(http, node, [search], stop))[0];
            long start = Stopwatch.GetTimestamp();
            string expected = string.Join(',', TableShape.Column(local, search));
            if (own.Result != expected)
            {
                throw new BenchmarkFailedException($"SQLite found {expected}, but Graft found {own.Result}.");
            }

            if (Stopwatch.GetElapsedTime(began, start) > VectorsCommand.WarmUp)
            {
                samples.Add((own.Ms, Stopwatch.GetElapsedTime(start).TotalMilliseconds));
            }
        }

        double onNode = Median.Of(samples.Select(static each => each.Node));
        double onFile = Median.Of(samples.Select(static each => each.File));
        string report = string.Create(
            CultureInfo.InvariantCulture,
            $"The ten nearest of {size.Rows:N0} vectors of {size.Dimensions} dimensions; median of {size.Rounds} "
                + $"rounds\nGraft {onNode:0.0} ms, local file {onFile:0.0} ms, ratio {onNode / onFile:0.00} "
                + $"(limit {RatioMax})"
        );
        return onNode <= RatioMax * onFile ? report : throw new BenchmarkFailedException(report);
    }
}
