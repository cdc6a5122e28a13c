using System.Globalization;

namespace Graft.Bench.Http;

/// <summary>One kind of request in <c>./bench replication</c>. Each workload has its own table.</summary>
/// <param name="Name">The name on the command line and in the report.</param>
/// <param name="Path">The route that receives the requests.</param>
/// <param name="Setup">The statements that create the table.</param>
/// <param name="NextBody">Creates the JSON body of a request.</param>
internal sealed record HttpWorkload(string Name, string Path, IReadOnlyList<string> Setup, Func<string> NextBody)
{
    private const int ReadRows = 20_000;

    private static readonly string Text = new('x', 100);

    internal static IReadOnlyList<HttpWorkload> All { get; } =
    [
        new("inserts", "/db/execute", ["CREATE TABLE plain (id INTEGER PRIMARY KEY, n INTEGER, t TEXT)"], static () =>
            Format($"[[\"INSERT INTO plain(n, t) VALUES (?, ?)\",{Random.Shared.Next()},\"{Text}\"]]")
        ),
        new(
            "indexes",
            "/db/execute",
            [
                "CREATE TABLE keyed (id INTEGER PRIMARY KEY, n INTEGER, k TEXT, t TEXT)",
                "CREATE INDEX keyed_n ON keyed(n)",
                "CREATE INDEX keyed_k ON keyed(k)",
            ],
            static () =>
                Format($"[[\"INSERT INTO keyed(n, k, t) VALUES (?, ?, ?)\",{Key()},\"{Key():x16}\",\"{Text}\"]]")
        ),
        new(
            "reads",
            "/db/query?level=weak",
            [
                "CREATE TABLE fixed (id INTEGER PRIMARY KEY, t TEXT)",
                Format($"WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < {ReadRows}) ")
                    + $"INSERT INTO fixed SELECT i, '{Text}' FROM n",
            ],
            static () => Format($"[[\"SELECT t FROM fixed WHERE id = ?\",{Random.Shared.Next(ReadRows) + 1}]]")
        ),
    ];

    /// <summary>Creates the table.</summary>
    /// <exception cref="BenchmarkFailedException">The server rejected a statement.</exception>
    internal void Prepare(Uri server)
    {
        using var caller = new HttpCaller(new Uri(server, "/db/execute"));
        foreach (string statement in Setup)
        {
            caller.Send($"[\"{statement}\"]");
            while (!caller.Receive()) { }
        }
    }

    private static long Key() => Random.Shared.NextInt64();

    private static string Format(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
