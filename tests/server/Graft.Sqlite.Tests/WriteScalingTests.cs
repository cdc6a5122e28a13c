#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.

namespace Graft.Sqlite.Tests;

/// <summary>Tests that a write reads no more pages when the database has more rows and tables.</summary>
[Trait("Tier", "All")]
public sealed class WriteScalingTests
{
    private const string Schema = """
        CREATE TABLE note(v);
        CREATE TABLE author(id INTEGER PRIMARY KEY, name);
        CREATE TABLE book(id INTEGER PRIMARY KEY, author REFERENCES author DEFERRABLE INITIALLY DEFERRED, body);
        CREATE VIRTUAL TABLE page USING fts5(body);
        INSERT INTO author VALUES (1, 'a');
        """;

    private const string Write =
        "INSERT INTO note VALUES (1); INSERT INTO author(name) VALUES ('b'); INSERT INTO book(author) VALUES (1); "
        + "UPDATE author SET name='c' WHERE id=1; DELETE FROM book WHERE id=(SELECT max(id) FROM book)";

    // Merges the segments of the index each time, so that automatic merges don't vary the cost.
    private const string Index = "INSERT INTO page VALUES ('oak'); INSERT INTO page(page) VALUES ('optimize')";

    private const string Failing = "INSERT INTO note VALUES (1); INSERT INTO author VALUES (1, 'a')";

    // Page splits and deeper trees. A scan of the added books or of the added schema reads at least 50 pages.
    private const int Tolerance = 10;

    private static readonly (string Name, bool TakesWriteLock, string[] Texts)[] Kinds =
    [
        ("request", false, [Write]),
        ("request with a transaction", false, [$"BEGIN; {Write}; COMMIT"]),
        ("request with a rollback", false, [$"BEGIN; {Write}; ROLLBACK"]),
        ("failed request", false, [Failing]),
        ("request that fails with OR ROLLBACK", false, ["INSERT OR ROLLBACK INTO author VALUES (1, 'a')"]),
        ("optimistic transaction", false, ["BEGIN", Write, "COMMIT"]),
        ("optimistic rollback", false, ["BEGIN", Write, "ROLLBACK"]),
        ("locking transaction", true, ["BEGIN", Write, "COMMIT"]),
        ("locking rollback", true, ["BEGIN", Write, "ROLLBACK"]),
        ("full-text request", false, [Index]),
        ("full-text transaction", false, ["BEGIN", Index, "COMMIT"]),
        ("full-text rollback", true, ["BEGIN", Index, "ROLLBACK"]),
        ("savepoint", true, ["BEGIN", "SAVEPOINT s", Write, "ROLLBACK TO s", Failing, "COMMIT"]),
    ];

    [Fact]
    public void No_kind_of_transaction_and_no_pragma_makes_a_write_read_unrelated_pages() =>
        ClusterTests.Play(
            static async (world, at) =>
            {
                world.Configure = StateClient.AllowParts;
                await world.StartAsync("a");
                SqliteDatabase database = at("a");
                await database.SetExtensionsAsync(["bucket@4"]);
                await LockCluster.WriteAsync(database, Schema + AddBooks(5));
                List<(string Name, long Pages)> small = await MeasureAsync(database);

                string text = new('x', 3_500);
                IEnumerable<string> tables = Enumerable
                    .Range(0, 50)
                    .Select(number => $"CREATE TABLE t{number}(a REFERENCES author, b /* {text} */);");
                await LockCluster.WriteAsync(database, AddBooks(100) + string.Concat(tables));
                List<(string Name, long Pages)> large = await MeasureAsync(database);

                string[] grown =
                [
                    .. small
                        .Zip(large)
                        .Where(static each => each.Second.Pages > each.First.Pages + Tolerance)
                        .Select(static each => $"{each.First} grew to {each.Second}"),
                ];
                Assert.True(grown.Length == 0, string.Join('\n', grown));
            },
            extension: ManagedExtensions.Counting
        );

    private static string AddBooks(int count) =>
        $"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count}) "
        + "INSERT INTO book SELECT NULL, 1, zeroblob(3000) FROM n;";

    private static async Task<List<(string Name, long Pages)>> MeasureAsync(SqliteDatabase database)
    {
        List<(string Name, long Pages)> costs = [];
        foreach (PragmaFlags pragma in PragmaDefinition.All.Select(static each => each.Flag).Prepend(PragmaFlags.None))
        {
            foreach ((string name, bool takesWriteLock, string[] texts) in Kinds)
            {
                // The first run may have to open a connection, or to load the new schema.
                await RunAsync(database, pragma, takesWriteLock, texts);
                long before = ManagedExtensions.PagesRead;
                await RunAsync(database, pragma, takesWriteLock, texts);
                long pages = ManagedExtensions.PagesRead - before;
                Assert.True(pages > 0 || pragma == PragmaFlags.QueryOnly, $"{name} with {pragma} wasn't measured.");
                costs.Add(($"{name} with {pragma}", pages));
            }
        }

        return costs;
    }

    private static async Task RunAsync(SqliteDatabase database, PragmaFlags pragma, bool takesWriteLock, string[] texts)
    {
        var client = new StateClient(database)
        {
            State = ConnectionState.Initial with { Pragmas = pragma },
            TakesWriteLock = takesWriteLock,
            BeginsWithoutForeignKeys = pragma == PragmaFlags.ForeignKeysOff,
        };
        foreach (string sql in texts)
        {
            string error = await client.RunAsync(sql);
            bool mustFail = sql.EndsWith("(1, 'a')", StringComparison.Ordinal);
            Assert.True(pragma == PragmaFlags.QueryOnly || mustFail == error.Length > 0, $"{pragma}, {sql}: {error}");
        }
    }
}
