using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Drizzle, Kysely and Prisma work with a cluster through the libSQL client. Migrations, queries and transactions
/// behave as on a SQLite file.
/// </summary>
[Trait("Tier", "All")]
[Trait("Needs", "OrmJs")]
public sealed class OrmTests(OrmTests.Cluster cluster) : IClassFixture<OrmTests.Cluster>
{
    /// <summary>
    /// Each program first runs against a file, and must produce the same results over HTTP and WebSocket.
    /// </summary>
    [Theory]
    [InlineData("drizzle.mjs")]
    [InlineData("kysely.mjs")]
    [InlineData("prisma.mjs")]
    public async Task Results_match_those_of_a_local_file(string program)
    {
        GraftNodes nodes = await cluster.StartAsync();

        await AssertAsync(program, $"http://{nodes.Addresses[0]}", $"ws://{nodes.Addresses[1]}");
    }

    /// <summary>Every acknowledged write is applied exactly once, and all errors are retryable.</summary>
    [Fact]
    public async Task No_write_is_lost_or_duplicated_when_the_leader_is_killed_and_restarted()
    {
        GraftNodes nodes = await cluster.StartAsync();
        Task writers = AssertAsync("writers.mjs", [.. nodes.Addresses]);

        // Wait until all twelve writers have written.
        using var http = new HttpClient();
        var question = new Uri($"http://{nodes.Addresses[0]}/db/query?q=SELECT+count(DISTINCT+writer)+FROM+entry");
        await Poll.UntilAsync(async () =>
            writers.IsCompleted
            || (await http.GetStringAsync(question, nodes.Bound)).Contains("[[12]]", StringComparison.Ordinal)
        );

        int leader = await nodes.FindLeaderAsync();
        await nodes[leader].KillAsync();
        await Poll.UntilAsync(async () => await nodes.FindLeaderAsync() != leader);

        await nodes.RestartAsync(leader);
        await File.WriteAllTextAsync(nodes.PathOf("all-up"), "", nodes.Bound);

        await writers;
    }

    /// <summary>The languages page shows the same connection code as the tested program.</summary>
    [Theory]
    [InlineData("drizzle({ connection: { url } })")]
    [InlineData("new Kysely({ dialect: new LibsqlDialect({ url }) })")]
    [InlineData("new PrismaClient({ adapter: new PrismaLibSql({ url }) })")]
    public async Task The_page_connects_as_its_test_does(string connection)
    {
        string program = Path.Join(SourceTree.Root, "tests/Graft.EndToEnd.Tests/OrmJs/writers.mjs");
        string page = Path.Join(SourceTree.Root, LanguageTests.Page);
        CancellationToken cancellation = TestContext.Current.CancellationToken;

        Assert.Contains($"`{connection}`", await File.ReadAllTextAsync(page, cancellation), StringComparison.Ordinal);
        Assert.Contains(connection, await File.ReadAllTextAsync(program, cancellation), StringComparison.Ordinal);
    }

    private async Task AssertAsync(string program, params string[] urls)
    {
        (int code, string said) = await cluster.RunAsync(program, urls);

        Assert.True(code == 0, said);
        Assert.Contains("All of it went.", said, StringComparison.Ordinal);
    }

    /// <summary>Three nodes and the installed packages, for all tests of the class.</summary>
    public sealed class Cluster : IAsyncDisposable
    {
        private readonly GraftNodes _nodes = new();
        private Task? _ready;

        public ValueTask DisposeAsync() => _nodes.DisposeAsync();

        /// <summary>Starts the cluster on first use.</summary>
        internal async Task<GraftNodes> StartAsync()
        {
            if (_ready is null)
            {
                new NpmProject(_nodes.Root).CopyFrom("OrmJs");
                _ready = _nodes.StartAsync(3);
            }

            await _ready;
            return _nodes;
        }

        internal Task<(int Code, string Said)> RunAsync(string program, string[] urls) =>
            new NpmProject(_nodes.Root).RunAsync("node", [program, .. urls], _nodes.Bound);
    }
}
