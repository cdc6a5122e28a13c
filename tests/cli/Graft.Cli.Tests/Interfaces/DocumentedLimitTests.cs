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
            MarkCount = 1,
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
        ["depth of triggers"] = new(1000, "too many levels of trigger", RequestKind.Write, static size =>
            [new("PRAGMA recursive_triggers=ON"), new($"INSERT INTO countdown VALUES ({size})")]
        )
        {
            Clients = [.. AllClients.Except([ViaHttp, ViaGrpc, ViaEfCore, ViaCommand], StringComparer.Ordinal)],
            IsSlow = true,
        },
        ["depth of cascades"] = new(1000, "too many levels of trigger", RequestKind.Write, static size =>
            [new($"DELETE FROM chain WHERE id = 1 RETURNING {Marks(size)} AS Value")]
        )
        {
            Clients = [ViaHttp, ViaGrpc, ViaEfCore, ViaCommand],
            Setup = static size =>
                "UPDATE chain SET parent = NULL; DELETE FROM chain; "
                + $"WITH s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s LIMIT {size}) "
                + "INSERT INTO chain SELECT i, nullif(i - 1, 0) FROM s",
            IsSlow = true,
        },
        ["chain of common table expressions"] = new(140, "too expensive", RequestKind.Query, static size =>
            [new($"{ChainOf(size, depth: 1)} SELECT {Marks(size)} AS Value FROM c{size}")]
        )
        {
            Excess = 150,
        },
        ["depth of subqueries in FROM"] = new(400, "Recursion limit", RequestKind.Query, static size =>
            [new($"SELECT {Marks(size)} AS Value FROM {Subqueries(size, "one")}")]
        )
        {
            Excess = 420,
        },
        ["depth of subqueries along a chain"] = new(5000, "5,000 levels", RequestKind.Query, static size =>
            [
                new(
                    $"{ChainOf(size / 100, 100)} SELECT {Marks(size)} AS Value "
                        + $"FROM {Subqueries(size % 100, $"c{size / 100}")}"
                ),
            ]
        )
        {
            IsSlow = true,
        },
        ["chain of generated columns"] = new(10_000, "10,000 tokens", RequestKind.Write, static size =>
            [new($"CREATE TABLE g(c0, {List(size / 100, static i => $"c{i + 1} AS (+c{i}{Repeat("+0", 49)})")})")]
        )
        {
            MarkCount = 0,
            Setup = static _ => "DROP TABLE IF EXISTS g",
            Excess = 10_100,
            IsSlow = true,
        },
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

    /// <summary>Each view reads the previous one, which also tests the depth of views.</summary>
    [Theory]
    [InlineData("CREATE VIEW v{n} AS SELECT a FROM v{n-1}", 1000, "1,000 views")]
    [InlineData("CREATE TABLE v{n}(a)", 10_000, "10,000 tables")]
    [Trait("Tier", "Long")]
    public async Task A_limit_of_schema_objects_holds(string create, int max, string error)
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync("CREATE TABLE v0(a)");
        int count = max - 50;
        foreach (int[] batch in Enumerable.Range(1, count).Chunk(100))
        {
            await server.WriteAsync(string.Join(';', batch.Select(each => SqlOf(each, source: each - 1))));
        }

        foreach (string client in AllClients)
        {
            await SendAsync(client, server.Peer, RequestKind.Query, [new($"SELECT a AS Value FROM v{Below(max)}")]);
            await CreateAsync(client);
        }

        // Graft's own tables count too.
        await Assert.ThrowsAsync<RefusedException>(async () =>
        {
            while (count <= max)
            {
                await CreateAsync(ViaHttp);
            }
        });

        foreach (string client in AllClients)
        {
            AssertNames(error, await Assert.ThrowsAsync<RefusedException>(() => CreateAsync(client)));
        }

        string SqlOf(int number, int source) =>
            create
                .Replace("{n}", $"{number}", StringComparison.Ordinal)
                .Replace("{n-1}", $"{source}", StringComparison.Ordinal);

        Task CreateAsync(string client) =>
            SendAsync(client, server.Peer, RequestKind.Write, [new(SqlOf(++count, source: 0))]);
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

    private static string Repeat(string text, int count) => string.Concat(Enumerable.Repeat(text, count));

    private static string Subqueries(int depth, string table) =>
        $"{Repeat("(SELECT 1 FROM ", depth)}{table}{Repeat(")", depth)}";

    // Defines c1 to c{count}. Each reads the previous one through a number of nested subqueries.
    private static string ChainOf(int count, int depth) =>
        $"WITH {List(count, i => $"c{i + 1} AS {Subqueries(depth, i == 0 ? "one" : $"c{i}")}")}";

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
        Assert.Equal(limit.MarkCount ?? Below(limit.Max), await CountMarksAsync(Below(limit.Max)));

        if (limit.AppliesTo.Contains(client, StringComparer.Ordinal))
        {
            AssertNames(limit.Error, await Assert.ThrowsAsync<RefusedException>(() => CountMarksAsync(limit.Excess)));
            Assert.Equal(0, await CountStoredAsync());
        }
        else
        {
            Assert.Equal(limit.Excess, await CountMarksAsync(limit.Excess));
        }

        async Task<int> CountMarksAsync(int size)
        {
            await node.Server.WriteAsync($"DELETE FROM t; {limit.Setup(size)}");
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
            await Server.WriteAsync(
                $"""
                CREATE TABLE t(id INTEGER PRIMARY KEY, body, rest);
                CREATE TABLE one AS SELECT 1;
                CREATE TABLE chain(id INTEGER PRIMARY KEY, parent UNIQUE REFERENCES chain ON DELETE CASCADE);
                CREATE TABLE countdown(n);
                CREATE TRIGGER again AFTER INSERT ON countdown BEGIN
                    INSERT INTO t(body) VALUES ('{Mark}');
                    INSERT INTO countdown SELECT new.n - 1 WHERE new.n > 1;
                END
                """
            );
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

        /// <summary>The number of marks of a script that can't store or return as many as its size.</summary>
        internal int? MarkCount { get; init; }

        /// <summary>Creates the SQL that runs before a script of a given size.</summary>
        internal Func<int, string> Setup { get; init; } = static _ => "";

        /// <summary>A size that exceeds the limit. An approximate limit needs a margin.</summary>
        internal int Excess { get; init; } = Above(Max);

        internal bool IsSlow { get; init; } = Max > MiB;
    }
}
