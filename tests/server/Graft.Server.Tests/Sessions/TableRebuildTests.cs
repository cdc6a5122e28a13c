using System.Text.Json;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Migrations that rebuild a referenced table through the server, and the setting that affects them.</summary>
[Trait("Tier", "All")]
public sealed class TableRebuildTests
{
    private const string Schema =
        "CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE c(p REFERENCES p(id) ON DELETE CASCADE); "
        + "INSERT INTO p VALUES (1); INSERT INTO c VALUES (1)";

    private const string Count = "SELECT count(*) FROM c";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_connection_rebuilds_a_table_one_statement_at_a_time()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await using ISqlConnection connection = SqlConnectionTests.Open(server);
        await RunAsync(connection, Schema);
        (string Before, string After)[] migrations =
        [
            ("SELECT 1", "SELECT 1"),
            ("PRAGMA foreign_keys=OFF", "PRAGMA foreign_keys=ON"),
            ("BEGIN; PRAGMA foreign_keys=OFF", "COMMIT"),
            ("PRAGMA foreign_keys=OFF; BEGIN", "COMMIT; PRAGMA foreign_keys=ON"),
        ];

        foreach ((string before, string after) in migrations)
        {
            string[] steps =
            [
                before,
                "CREATE TABLE q(id INTEGER PRIMARY KEY)",
                "INSERT INTO q SELECT * FROM p",
                "DROP TABLE p",
                "ALTER TABLE q RENAME TO p",
                after,
            ];
            foreach (string sql in steps)
            {
                Assert.DoesNotContain("error", await RunAsync(connection, sql), StringComparison.Ordinal);
                Assert.Equal("[1]", await RunAsync(connection, Count));
            }
        }
    }

    [Fact]
    public async Task A_cluster_without_foreign_keys_accepts_the_pragma_and_reports_them_as_off()
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: static options =>
            options.ForeignKeys = false
        );
        await using ISqlConnection connection = SqlConnectionTests.Open(server);

        Assert.Equal("ok [0]", await RunAsync(connection, "PRAGMA foreign_keys = ON; PRAGMA foreign_keys"));
    }

    [Fact]
    public async Task The_cascade_is_set_over_HTTP_and_through_the_embedded_API()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await using ISqlConnection connection = SqlConnectionTests.Open(server);
        await RunAsync(connection, Schema);

        Assert.StartsWith("400 ", await SetAsync(server, "\"on\""), StringComparison.Ordinal);
        Assert.False(await ReadSettingAsync(server));
        Assert.StartsWith("200 ", await SetAsync(server, "true"), StringComparison.Ordinal);
        Assert.Equal("ok 1 [0] ok", await RunAsync(connection, $"BEGIN; DROP TABLE p; {Count}; ROLLBACK"));
        Assert.True(await ReadSettingAsync(server));

        await server.Server.Database.SetDropTableCascadeAsync(isOn: false, default, Cancellation);
        Assert.Equal("ok ok [1] ok", await RunAsync(connection, $"BEGIN; DROP TABLE p; {Count}; COMMIT"));
        Assert.False(await ReadSettingAsync(server));
    }

    private static Task<string> SetAsync(SqliteServer server, string value) =>
        server.Client.AskAsync(HttpMethod.Post, "/api/v1/settings", $$"""{"drop_table_cascade":{{value}}}""");

    private static async Task<bool> ReadSettingAsync(SqliteServer server)
    {
        using var status = JsonDocument.Parse((await server.Client.AskAsync(HttpMethod.Get, "/status", null))[4..]);
        return status
            .RootElement.GetProperty("store")
            .GetProperty("sqlite3")
            .GetProperty("drop_table_cascade")
            .GetBoolean();
    }

    private static async Task<string> RunAsync(ISqlConnection connection, string sql) =>
        SqlConnectionTests.Text(await connection.ExecuteAsync([new SqlStatement(sql)], Cancellation));
}
