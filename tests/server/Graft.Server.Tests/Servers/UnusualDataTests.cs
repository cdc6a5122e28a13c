using System.Text.Json.Nodes;

namespace Graft.Server.Tests;

/// <summary>The endpoints that inspect or load a database cope with unusual schemas and data.</summary>
public sealed class UnusualDataTests
{
    [Fact]
    public async Task The_schema_lists_columns_despite_hidden_pragma_functions_and_an_index_that_cannot_be_opened()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        string loaded = await LoadAsync(
            server,
            "CREATE TABLE pragma_table_xinfo(a); CREATE TABLE pragma_table_list(b); CREATE TABLE pragma_index_list(c);"
                + "CREATE TABLE t(x); CREATE VIRTUAL TABLE v USING fts4(content=t); DROP TABLE t"
        );
        Assert.StartsWith("200", loaded, StringComparison.Ordinal);

        string response = await server.Client.GetAsync("/api/v1/schema");

        Assert.StartsWith("200", response, StringComparison.Ordinal);
        JsonArray tables = JsonNode.Parse(response["200 ".Length..])!["tables"]!.AsArray();
        Assert.Equal(["c", "b", "a"], tables.Take(3).Select(static table => (string?)table!["columns"]![0]!["name"]));
    }

    [Fact]
    public async Task A_dump_with_orphaned_rows_is_rejected_with_a_pointer_to_graft_restore()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();

        string response = await LoadAsync(
            server,
            "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE p(id INTEGER PRIMARY KEY);\n"
                + "CREATE TABLE c(p REFERENCES p);\nINSERT INTO c VALUES(7);\nCOMMIT;\n"
        );

        Assert.Matches("^400 .*FOREIGN KEY constraint failed.*graft restore", response);
    }

    private static Task<string> LoadAsync(SqliteServer server, string sql) =>
        server.Client.AskAsync(HttpMethod.Post, "/db/load", sql, "text/plain");
}
