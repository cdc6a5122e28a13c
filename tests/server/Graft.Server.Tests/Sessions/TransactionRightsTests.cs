using System.Text.Json.Nodes;
using Graft.Client;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>
/// Tests that an interactive transaction is subject to its account's permissions, both while it is open and at commit.
/// </summary>
[Trait("Tier", "All")]
public sealed class TransactionRightsTests(SecuredServer cluster) : IClassFixture<SecuredServer>
{
    private const string Lacks = "lacks the permission write";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Permissions_are_enforced_over_HTTP()
    {
        await MakeAsync("over_http");
        (string, string) ada = SecuredServer.Basic("ada");
        HttpCaller client = cluster.First.Client;
        string begun = await client.AskAsync(HttpMethod.Post, "/api/v1/transactions", "", headers: ada);
        string path = $"tx={JsonNode.Parse(begun[4..])!["transaction"]}";

        string answer = await client.AskAsync(
            HttpMethod.Post,
            $"/db/execute?{path}",
            """["INSERT INTO over_http VALUES (1)", "INSERT INTO over_http_2 VALUES (1)"]""",
            headers: ada
        );

        Assert.StartsWith(
            """200 {"results":[{"last_insert_id":1,"rows_affected":1},""",
            answer,
            StringComparison.Ordinal
        );
        Assert.Contains(Lacks, answer, StringComparison.Ordinal);
        Assert.StartsWith(
            "410 ",
            await client.AskAsync(HttpMethod.Post, $"/db/execute?{path}", "[]", headers: SecuredServer.Basic("root")),
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "200 ",
            await client.AskAsync(HttpMethod.Post, $"/api/v1/transactions/commit?{path}", "", headers: ada),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Revoked_permissions_apply_to_open_transactions()
    {
        await MakeAsync("taken");
        (string, string) bob = SecuredServer.Basic("bob");
        HttpCaller client = cluster.First.Client;
        await cluster.SetAsync("bob", "read", "write");
        string path = await BeginAsync();
        Assert.StartsWith(
            "200 ",
            await client.AskAsync(
                HttpMethod.Post,
                $"/db/execute?{path}",
                """["INSERT INTO taken VALUES (1)"]""",
                headers: bob
            ),
            StringComparison.Ordinal
        );

        await cluster.SetAsync("bob", "read:taken", "read:taken_2");

        Assert.StartsWith(
            "410 ",
            await client.AskAsync(HttpMethod.Post, $"/api/v1/transactions/commit?{path}", "", headers: bob),
            StringComparison.Ordinal
        );
        path = await BeginAsync();
        string count = $"/db/query?q=SELECT+count(*)+FROM+taken_2&{path}";
        Assert.EndsWith(
            "\"values\":[[0]]}]}",
            await client.AskAsync(HttpMethod.Get, count, null, headers: bob),
            StringComparison.Ordinal
        );

        await cluster.SetAsync("bob", "read:taken");

        Assert.StartsWith(
            "409 the permissions of bob have changed",
            await client.AskAsync(HttpMethod.Get, count, null, headers: bob),
            StringComparison.Ordinal
        );

        async Task<string> BeginAsync()
        {
            string begun = await client.AskAsync(HttpMethod.Post, "/api/v1/transactions", "", headers: bob);
            return $"tx={JsonNode.Parse(begun[4..])!["transaction"]}";
        }
    }

    [Fact]
    public async Task Permissions_are_enforced_over_the_client_protocol()
    {
        await MakeAsync("by_client");
        await using var client = new GraftClient(
            new ClientOptions { Seeds = [cluster.First.Server.Address], Credential = SecuredServer.LoginOf("ada") }
        );
        await using SqlTransaction transaction = await SqlTransaction.BeginAsync(
            (query, consistency, cancellation) => client.QueryAsync(query, consistency, default, cancellation),
            (command, cancellation) => client.WriteAsync(command, default, cancellation),
            cancellation: Cancellation
        );

        SqlAnswer answer = await transaction.ExecuteAsync(
            new SqlRequest([new("INSERT INTO by_client VALUES (1)"), new("INSERT INTO by_client_2 VALUES (1)")]),
            Cancellation
        );

        Assert.IsType<SqlChange>(answer.Results[0]);
        Assert.Contains(Lacks, answer.FirstFailure!.Message, StringComparison.Ordinal);
        Assert.True(await transaction.CommitAsync(default, Cancellation) > transaction.BeganAt);
    }

    [Fact]
    public async Task Conflict_counts_name_only_tables_that_the_user_may_read()
    {
        await MakeAsync("salary");
        await cluster.SetAsync("bob", "read:salary_2");
        HttpCaller client = cluster.First.Client;
        (string, string) root = SecuredServer.Basic("root");
        string begun = await client.AskAsync(HttpMethod.Post, "/api/v1/transactions", "", headers: root);
        string path = $"tx={JsonNode.Parse(begun[4..])!["transaction"]}";
        const string Insert = """["SELECT count(*) FROM salary", "INSERT INTO salary VALUES (1)"]""";
        await client.AskAsync(HttpMethod.Post, $"/db/request?{path}", Insert, headers: root);
        await client.AskAsync(HttpMethod.Post, "/db/request", Insert, headers: root);

        Assert.StartsWith(
            "409 ",
            await client.AskAsync(HttpMethod.Post, $"/api/v1/transactions/commit?{path}", "", headers: root),
            StringComparison.Ordinal
        );

        const string Status = "/status?key=store.transactions.conflicts_by_table";
        Assert.Contains(
            "\"salary\":1",
            await client.AskAsync(HttpMethod.Get, Status, null, headers: root),
            StringComparison.Ordinal
        );
        (string, string) bob = SecuredServer.Basic("bob");
        string told = await client.AskAsync(HttpMethod.Get, Status, null, headers: bob);
        Assert.Contains("\"others\":", told, StringComparison.Ordinal);
        Assert.DoesNotContain("salary", told, StringComparison.Ordinal);
        Assert.DoesNotContain(
            "salary",
            await client.AskAsync(HttpMethod.Get, "/metrics", null, headers: bob),
            StringComparison.Ordinal
        );
    }

    private async Task MakeAsync(string table)
    {
        await cluster.SetAsync("root", "admin");
        await cluster.SetAsync("ada", "read", $"write:{table}");
        await cluster.First.Client.AskAsync(
            HttpMethod.Post,
            "/db/execute",
            $"""["CREATE TABLE {table}(a)", "CREATE TABLE {table}_2(a)"]""",
            headers: SecuredServer.Basic("root")
        );
    }
}
