using System.Globalization;
using static Graft.Cli.Tests.LimitClients;

namespace Graft.Cli.Tests;

/// <summary>
/// Every client can use 90% of each size limit in docs/reference/limits.md. Just above the limit, it gets an error that
/// names the limit, and nothing is stored. A new limit or client belongs in <see cref="Limits"/> or
/// <see cref="LimitClients"/>.
/// </summary>
/// <remarks>The limits are part of the log's and the protocols' formats, and so can't be scaled down.</remarks>
[Trait("Tier", "All")]
public sealed class DocumentedLimitTests(DocumentedLimitTests.Node node) : IClassFixture<DocumentedLimitTests.Node>
{
    private const int MiB = 1 << 20;

    // The scripts store or return this character, which no response has otherwise.
    private const char Mark = '~';

    private static readonly string[] WithParameters =
    [
        .. AllClients.Except([ViaShell, ViaCommand], StringComparer.Ordinal),
    ];

    private static readonly Dictionary<string, Limit> Limits = new(StringComparer.Ordinal)
    {
        ["SQL and parameters"] = new(64 * MiB, "64 MiB", RequestKind.Write, static size => [InsertOf(size)]),
        ["computed value"] = new(64 * MiB, "64 MiB", RequestKind.Write, static size =>
            [new($"INSERT INTO t(body) VALUES ({Marks(size)})")]
        ),
        ["value in a query"] = new(64 * MiB, "64 MiB", RequestKind.Query, static size =>
            [new($"SELECT '{Mark}' AS Value WHERE length(zeroblob({size})) = {size}")]
        )
        {
            HasOneMark = true,
        },
        ["row"] = new(64 * MiB, "64 MiB", RequestKind.Write, static size =>
            [new($"INSERT INTO t(body, rest) VALUES (zeroblob({size / 2}), zeroblob({size - (size / 2)}))")]
        ),
        ["blob literal"] = new(32 * MiB, "64 MiB", RequestKind.Write, static size =>
            [new($"INSERT INTO t(body) VALUES (x'{new string('7', 2 * size)}')")]
        ),
        ["temporary table"] = new(2 * MiB, "2 MiB", RequestKind.Write, static size =>
            [new($"CREATE TEMP TABLE u AS SELECT {Marks(size)} AS body"), new("SELECT body FROM u")]
        )
        {
            Clients = [ViaLibsql, ViaAdoNet, ViaPython, ViaShell],
            AppliesTo = [ViaLibsql, ViaAdoNet, ViaPython],
        },
        ["statement in a transaction"] = new(64 * MiB, "64 MiB", RequestKind.Transaction, static size =>
            [InsertOf(size)]
        ),
        ["transaction"] = new(64 * MiB, "64 MiB", RequestKind.Transaction, static size =>
            [.. Enumerable.Repeat(InsertOf(size / 128), 127), InsertOf(size - (127 * (size / 128)))]
        ),
        ["result in a transaction"] = new(16 * MiB, "would exceed 167", RequestKind.Transaction, SelectOf)
        {
            AppliesTo = [ViaHttp, ViaLibsql, ViaShell],
        },
        ["result of a query"] = new(16 * MiB, "16777216", RequestKind.Query, SelectOf)
        {
            AppliesTo = [ViaHttp, ViaGrpc, ViaLibsql, ViaShell, ViaCommand],
        },
        ["rows of a query"] = new(100_000, "100000", RequestKind.Query, static size =>
            [new($"WITH s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s LIMIT {size}) SELECT '{Mark}' AS Value FROM s")]
        )
        {
            AppliesTo = [ViaHttp, ViaGrpc, ViaShell, ViaCommand],
            IsSlow = true,
        },
        ["result of a write"] = new(MiB, "1048576", RequestKind.Write, ReturningOf)
        {
            Clients = [.. AllClients.Except([ViaCommand], StringComparer.Ordinal)],
            AppliesTo = [ViaHttp, ViaGrpc],
        },
        ["result of graft command"] = new(256 << 10, "262144", RequestKind.Write, ReturningOf)
        {
            Clients = [ViaCommand],
        },
        ["columns"] = new(2000, "too many columns", RequestKind.Query, static size =>
            [new($"SELECT {Marks(size)} AS Value FROM (SELECT {List(size, static i => $"{i} AS c{i}")})")]
        ),
        ["parameters"] = new(32_766, "too many SQL variables", RequestKind.Write, static size =>
            [
                new(
                    $"INSERT INTO t(body) VALUES {List(size, static _ => "(?)")}",
                    [.. Enumerable.Repeat<object?>($"{Mark}", size)]
                ),
            ]
        )
        {
            Clients = WithParameters,
            IsSlow = true,
        },
        ["terms of a compound"] = new(500, "too many terms", RequestKind.Query, static size =>
            [new(string.Join(" UNION ALL ", Enumerable.Repeat($"SELECT '{Mark}' AS Value", size)))]
        ),
        ["arguments of a function"] = new(1000, "too many arguments", RequestKind.Query, static size =>
            [new($"SELECT char({List(size, static _ => $"{(int)Mark}")}) AS Value")]
        ),
        ["depth of an expression"] = new(1000, "maximum depth 1000", RequestKind.Query, static size =>
            [new($"SELECT {string.Join(" || ", Enumerable.Repeat($"'{Mark}'", size))} AS Value")]
        ),
        ["tables in a join"] = new(64, "at most 64 tables", RequestKind.Query, static size =>
            [new($"SELECT {Marks(size)} AS Value FROM {List(size, static i => $"one AS t{i}")}")]
        ),
        ["pattern"] = new(1000, "pattern too complex", RequestKind.Query, static size =>
            [new($"SELECT {Marks(size)} AS Value WHERE 'a' NOT LIKE {Marks(size)}")]
        ),
        ["pattern in a write"] = PatternLimit(50_000, longestValue: 1),
        ["pattern with values up to 256 KiB"] = PatternLimit(16_384, longestValue: 200_000) with { IsSlow = true },
        ["pattern with values up to 1 MiB"] = PatternLimit(4096, longestValue: 900_000) with { IsSlow = true },
        ["pattern with larger values"] = PatternLimit(1000, longestValue: 5 * MiB) with { IsSlow = true },
        ["dimensions of a vector"] = new(65_536, "65536 dimensions", RequestKind.Query, static size =>
            [new($"SELECT {Marks(size)} AS Value WHERE length(vector(zeroblob({4 * size}))) > 0")]
        ),
        ["arguments of json_extract"] = new(127, "127 arguments", RequestKind.Query, static size =>
            [new($"SELECT {Marks(size)} AS Value WHERE json_extract('1', {List(size - 1, static _ => "'$'")}) NOTNULL")]
        ),
    };

    private static readonly Dictionary<string, (int Max, string Error, Func<string, int, Task> Send)> HttpLimits = new(
        StringComparer.Ordinal
    )
    {
        ["request body"] = (96 * MiB, "100663296", static (address, size) =>
            RequestAsync(address, "db/execute?timeout=4m", $"[\"{InsertOf(1).Text}\"]".PadRight(size))
        ),
        ["SQL in a URL"] = (512 << 10, "512 KiB", static (address, size) =>
            RequestAsync(address, $"db/query?q={"SELECT+1--".PadRight(size, 'x')}", body: null)
        ),
        ["result with max_bytes"] = (64 * MiB, "67108864", static (address, size) =>
            RequestAsync(
                address,
                $"db/query?db_timeout=4m&max_bytes={64 * MiB}",
                $"[\"SELECT {Marks(size / 2)}, {Marks(size / 2)}\"]"
            )
        ),
        ["stored SQL of a libSQL batch"] = (96 * MiB, "100663296", static (address, size) => RequestAsync(
                address,
                "v3/pipeline",
                $$"""
                {"requests":[{"type":"store_sql","sql_id":1,"sql":"{{"SELECT 1".PadRight(size / 256)}}"},
                {"type":"batch","batch":{"steps":[{{List(256, static _ => "{\"stmt\":{\"sql_id\":1}}")}}]} },
                {"type":"close"}]}
                """
            )),
        ["script"] = (256 * MiB, "268435456", static (address, size) =>
            RequestAsync(
                address,
                "db/load?timeout=4m",
                string.Concat(Enumerable.Repeat("DELETE FROM t WHERE 0".PadRight(size / 256) + ";\n", 256)),
                "text/plain"
            )
        ),
    };

    public static TheoryData<string, string> Small => new(CasesOf(isSlow: false));

    public static TheoryData<string, string> Large => new(CasesOf(isSlow: true));

    public static TheoryData<string> OfHttp => [.. HttpLimits.Keys];

    [Theory]
    [MemberData(nameof(Small))]
    public Task A_small_limit_holds(string limit, string client) => CheckAsync(Limits[limit], client);

    [Theory]
    [MemberData(nameof(Large))]
    [Trait("Tier", "Long")]
    public Task A_large_limit_holds(string limit, string client) => CheckAsync(Limits[limit], client);

    [Theory]
    [MemberData(nameof(OfHttp))]
    [Trait("Tier", "Long")]
    public async Task A_limit_of_HTTP_requests_holds(string limit)
    {
        (int max, string error, Func<string, int, Task> send) = HttpLimits[limit];

        await send(node.Server.Peer, Below(max));
        RefusedException refused = await Assert.ThrowsAsync<RefusedException>(() => send(node.Server.Peer, Above(max)));

        AssertNames(error, refused);
    }

    private static IEnumerable<(string, string)> CasesOf(bool isSlow) =>
        from limit in Limits
        where limit.Value.IsSlow == isSlow
        from client in limit.Value.Clients
        where Supports(client, limit.Value.Kind)
        select (limit.Key, client);

    private static int Below(int max) => (int)(max * 0.9);

    private static int Above(int max) => max + 1 + (max >= MiB ? max / 200 : 0);

    private static string Marks(int count) => $"printf('%.*c', {count}, '{Mark}')";

    private static string List(int count, Func<int, string> item) =>
        string.Join(", ", Enumerable.Range(0, count).Select(item));

    private static ScriptStatement InsertOf(int size) => new(Insert, new string(Mark, size));

    private static ScriptStatement[] SelectOf(int size) => [new($"SELECT {Marks(size)} AS Value")];

    private static ScriptStatement[] ReturningOf(int size) =>
        [new($"INSERT INTO t(body) VALUES ('{Mark}') RETURNING {Marks(size - 1)} AS Value")];

    private static Limit PatternLimit(int max, int longestValue) =>
        new(max, "pattern too complex", RequestKind.Write, size =>
            [
                new(
                    $"INSERT INTO t(body) SELECT {Marks(size)} "
                        + $"WHERE zeroblob({longestValue}) || '' NOT LIKE {Marks(size)}"
                ),
            ]
        );

    private static void AssertNames(string limit, RefusedException refused) =>
        Assert.True(
            refused.Message.Contains(limit, StringComparison.OrdinalIgnoreCase),
            $"The error doesn't contain \"{limit}\": {refused.Message[..Math.Min(refused.Message.Length, 500)]}"
        );

    private async Task CheckAsync(Limit limit, string client)
    {
        Assert.Equal(limit.HasOneMark ? 1 : Below(limit.Max), await CountMarksAsync(Below(limit.Max)));

        if (limit.AppliesTo.Contains(client, StringComparer.Ordinal))
        {
            AssertNames(
                limit.Error,
                await Assert.ThrowsAsync<RefusedException>(() => CountMarksAsync(Above(limit.Max)))
            );
            Assert.Equal(0, await CountStoredAsync());
        }
        else
        {
            Assert.Equal(Above(limit.Max), await CountMarksAsync(Above(limit.Max)));
        }

        async Task<int> CountMarksAsync(int size)
        {
            await node.Server.WriteAsync("DELETE FROM t");
            string rows = await SendAsync(client, node.Server.Peer, limit.Kind, limit.Script(size));
            return rows.AsSpan().Count(Mark) + await CountStoredAsync();
        }
    }

    private async Task<int> CountStoredAsync() =>
        int.Parse(
            await node.Server.ReadAsync(
                "SELECT coalesce(sum(octet_length(body)), 0) + coalesce(sum(octet_length(rest)), 0) FROM t"
            ),
            CultureInfo.InvariantCulture
        );

    /// <summary>A node with the tables of the scripts.</summary>
    public sealed class Node : IAsyncLifetime
    {
        internal ArchivedServer Server { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            Server = await ArchivedServer.StartAsync();
            await Server.WriteAsync("CREATE TABLE t(id INTEGER PRIMARY KEY, body, rest); CREATE TABLE one AS SELECT 1");
        }

        public ValueTask DisposeAsync() => Server.DisposeAsync();
    }

    /// <summary>A documented limit.</summary>
    /// <param name="Max">The limit.</param>
    /// <param name="Error">A part of the error above the limit.</param>
    /// <param name="Kind">How the script is sent.</param>
    /// <param name="Script">Creates a script of a given size, which stores and returns that many marks.</param>
    private sealed record Limit(int Max, string Error, RequestKind Kind, Func<int, ScriptStatement[]> Script)
    {
        /// <summary>The clients that can send the script.</summary>
        internal string[] Clients { get; init; } = AllClients;

        /// <summary>The clients that have the limit. The others must be able to exceed it.</summary>
        internal string[] AppliesTo { get; init; } = AllClients;

        /// <summary>Whether the script returns one mark, because the full size wouldn't fit in a result.</summary>
        internal bool HasOneMark { get; init; }

        internal bool IsSlow { get; init; } = Max > MiB;
    }
}
