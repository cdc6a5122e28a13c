using Graft.Sqlite;
using Graft.TestServer;
using Microsoft.Playwright;

namespace Graft.Pages.Tests;

/// <summary>Tests what a script on the SQL page stores, and what the page says about it.</summary>
public sealed class SqlScriptTests(Browser browser)
{
    private const string People = """
        CREATE TABLE people(id INTEGER PRIMARY KEY, email TEXT);
        INSERT INTO people VALUES(1, 'a@example.com'), (2, NULL), (3, 'c@example.com');
        """;

    [Fact]
    public async Task A_failed_script_stores_nothing_and_names_its_statement()
    {
        await using GraftTestServer server = await SingleNode.StartAsync(People);
        await using BrowserSession visit = await browser.OpenAsync(new($"http://{server.Server.Address}"));
        ILocator error = visit.Page.Locator("main .notice.error");
        await visit.GoAsync("#/sql", "SQL");

        await visit.RunAsync(
            """
            INSERT INTO people VALUES(4, 'before');
            BEGIN;
            CREATE TABLE people_new(id INTEGER PRIMARY KEY, email TEXT NOT NULL);
            INSERT INTO people_new SELECT * FROM people;
            DROP TABLE people;
            ALTER TABLE people_new RENAME TO people;
            COMMIT;
            INSERT INTO people VALUES(5, 'after');
            """
        );

        await Assertions.Expect(error).ToContainTextAsync("NOT NULL constraint failed");
        Assert.Equal("1,2,3", await ReadIdsAsync(server));
        await Assertions.Expect(error).ToContainTextAsync("INSERT INTO people_new SELECT * FROM people");
        await Assertions
            .Expect(error)
            .ToContainTextAsync("Statement 4 of 8 failed, and 4 later statements didn't run. Nothing was stored.");
        await Assertions.Expect(visit.Button("Go to line 4")).ToBeVisibleAsync();
        await Assertions
            .Expect(visit.Page.Locator(".result h2"))
            .ToHaveTextAsync(["Rolled back", "Rolled back", "Rolled back"]);
        Assert.Empty(await visit.FindBarriersAsync());
    }

    [Fact]
    public async Task The_results_show_which_statements_a_script_rolled_back_itself()
    {
        await using GraftTestServer server = await SingleNode.StartAsync(People);
        await using BrowserSession visit = await browser.OpenAsync(new($"http://{server.Server.Address}"));
        await visit.GoAsync("#/sql", "SQL");

        await visit.RunAsync("BEGIN; DELETE FROM people; ROLLBACK; INSERT INTO people VALUES(4, 'kept')");

        await Assertions
            .Expect(visit.Page.Locator(".result h2"))
            .ToHaveTextAsync(["Done", "Rolled back", "Done", "1 row affected"]);
        Assert.Equal("1,2,3,4", await ReadIdsAsync(server));
    }

    [Fact]
    public async Task A_savepoint_stores_all_of_its_statements_or_none()
    {
        await using GraftTestServer server = await SingleNode.StartAsync(People);
        await using BrowserSession visit = await browser.OpenAsync(new($"http://{server.Server.Address}"));
        ILocator results = visit.Page.Locator(".result h2");
        await visit.GoAsync("#/sql", "SQL");

        await visit.RunAsync("SAVEPOINT s; INSERT INTO people(id) VALUES(4); RELEASE s");
        await Assertions.Expect(results).ToHaveTextAsync(["Done", "1 row affected", "Done"]);
        await visit.RunAsync("SAVEPOINT s; DELETE FROM people; INSERT INTO people(id) VALUES('x'); RELEASE s");
        await Assertions.Expect(results).ToHaveTextAsync(["Rolled back", "Rolled back"]);

        Assert.Equal("1,2,3,4", await ReadIdsAsync(server));
    }

    private static async Task<string> ReadIdsAsync(GraftTestServer server)
    {
        SqlRead read = await server.Server.Database.QueryAsync(
            new SqlQuery([new SqlStatement("SELECT id FROM people ORDER BY id")]),
            cancellation: TestContext.Current.CancellationToken
        );
        var rows = (SqlRows)read.Answer.Results[0];
        return string.Join(',', Enumerable.Range(0, rows.Count).Select(i => rows[i][0].Integer));
    }
}
