using Graft.TestServer;
using Microsoft.Playwright;

namespace Graft.Pages.Tests;

/// <summary>Tests the console's database selector.</summary>
public sealed class DatabaseSelectorTests(Browser browser)
{
    [Fact]
    public async Task The_pages_show_the_selected_database()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using GraftTestServer server = await SingleNode.StartAsync("CREATE TABLE apples(a)");
        await server.CreateDatabaseAsync("blog", cancellation);
        var root = new Uri($"http://{server.Server.Address}");
        using var http = new HttpClient();
        using var body = new StringContent("""["CREATE TABLE pears(a)"]""", null, "application/json");
        (await http.PostAsync(new Uri(root, "dev/blog/db/execute"), body, cancellation)).Dispose();
        await using BrowserSession visit = await browser.OpenAsync(root);
        ILocator selector = visit.Page.GetByRole(AriaRole.Combobox, new() { Name = "Database" });
        await visit.GoAsync("#/log", "Raft log");

        await selector.SelectOptionAsync("blog");

        await Assertions.Expect(visit.Page.GetByText("pears").First).ToBeVisibleAsync();
        await visit.Page.Locator("nav.side a[href='#/schema']").ClickAsync();
        await Assertions.Expect(visit.Page.Locator("a[href*='pears']").First).ToBeVisibleAsync();
        await Assertions.Expect(visit.Page.GetByText("apples")).ToHaveCountAsync(0);
        await Assertions.Expect(selector).ToHaveValueAsync("blog");
        await Assertions.Expect(visit.Page.Locator("p.scope")).ToHaveTextAsync("Database blog");
        await visit.Page.Locator("nav.side a[href='#/settings']").ClickAsync();
        await Assertions.Expect(visit.Page.GetByText("max-size")).ToBeVisibleAsync();
        Assert.Empty(await visit.FindBarriersAsync());
    }

    [Fact]
    public async Task After_Back_the_selector_names_the_database_that_statements_reach()
    {
        await using GraftTestServer server = await SingleNode.StartAsync("CREATE TABLE apples(a)");
        await server.CreateDatabaseAsync("shop", TestContext.Current.CancellationToken);
        await using BrowserSession visit = await browser.OpenAsync(new Uri($"http://{server.Server.Address}"));
        ILocator selector = visit.Page.GetByRole(AriaRole.Combobox, new() { Name = "Database" });
        await visit.GoAsync("#/sql", "SQL");
        foreach (string name in (string[])["shop", "default"])
        {
            await selector.SelectOptionAsync(name);
            await Assertions.Expect(visit.Page.Locator("p.scope")).ToHaveTextAsync($"Database {name}");
        }

        await visit.Page.GoBackAsync();
        await visit.RunAsync("SELECT * FROM apples");

        await Assertions.Expect(visit.Page.Locator("main .notice.error")).ToContainTextAsync("no such table: apples");
        Assert.Equal("shop", await selector.InputValueAsync());
    }

    [Fact]
    public async Task Each_database_has_its_own_history_and_draft()
    {
        await using GraftTestServer server = await SingleNode.StartAsync();
        await server.CreateDatabaseAsync("shop", TestContext.Current.CancellationToken);
        await using BrowserSession visit = await browser.OpenAsync(new Uri($"http://{server.Server.Address}"));
        ILocator history = visit.Page.Locator(".history-text code");
        await visit.GoAsync("#/sql", "SQL");
        await visit.RunAsync("SELECT 'in default'");
        await Assertions.Expect(history).ToHaveCountAsync(1);

        await visit.Page.GotoAsync($"{visit.Root}?db=shop#/sql");
        await visit.RunAsync("SELECT 'in shop'");
        await Assertions.Expect(history.First).ToHaveTextAsync("SELECT 'in shop'");
        Assert.Equal(1, await history.CountAsync());
        await visit.Page.GotoAsync($"{visit.Root}#/sql");

        await Assertions.Expect(history).ToHaveTextAsync(["SELECT 'in default'"]);
        await Assertions.Expect(visit.Editor).ToHaveValueAsync("SELECT 'in default'");
    }

    [Fact]
    public async Task The_backups_page_names_its_database_and_reports_that_it_was_dropped()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using GraftTestServer server = await SingleNode.StartAsync();
        await server.CreateDatabaseAsync("shop", cancellation);
        await using BrowserSession visit = await browser.OpenAsync(new Uri($"http://{server.Server.Address}"));
        visit.Expects = static error => error.StartsWith("Failed to load resource", StringComparison.Ordinal);
        ILocator dialog = visit.Page.GetByRole(AriaRole.Dialog);
        await visit.Page.GotoAsync($"{visit.Root}?db=shop#/sql");
        await visit.RunAsync("CREATE TABLE t(a)");
        await Assertions.Expect(visit.Page.Locator(".result h2")).ToHaveTextAsync("Done");
        await visit.GoAsync("#/backups", "Backups");
        var dump = new FilePayload
        {
            Name = "dump.sql",
            MimeType = "text/plain",
            Buffer = [.. "DROP TABLE t;"u8],
        };
        await visit.Page.GetByLabel("File to restore").SetInputFilesAsync(dump);
        await Assertions.Expect(dialog).ToContainTextAsync("Type shop to confirm");
        await visit.PressAsync("Escape");
        using var http = new HttpClient();
        using HttpResponseMessage dropped = await http.DeleteAsync(
            new Uri(visit.Root, "../api/v1/databases?name=shop"),
            cancellation
        );
        dropped.EnsureSuccessStatusCode();

        await visit.Button("Download").ClickAsync();

        await Assertions.Expect(dialog).ToContainTextAsync("The backup can't be downloaded");
        await Assertions.Expect(dialog).ToContainTextAsync("database 'shop' not found");
    }

    [Fact]
    public async Task An_administrator_creates_lists_and_drops_a_database()
    {
        await using GraftTestServer server = await SingleNode.StartAsync("CREATE TABLE apples(a)");
        await using BrowserSession visit = await browser.OpenAsync(new Uri($"http://{server.Server.Address}"));
        IPage page = visit.Page;
        ILocator row = page.GetByRole(AriaRole.Row).Filter(new() { HasText = "shop" });
        await visit.GoAsync("#/databases", "Databases");

        await ClickAsync("Create a database");
        await page.Locator("dialog input[name=name]").FillAsync("shop");
        visit.Expects = static error => error.Contains("status of 400", StringComparison.Ordinal);
        foreach ((string size, string error) in new[] { ("1", "a number with a unit"), ("1B", "at least 32KiB") })
        {
            await page.Locator("dialog input[name=max_size]").FillAsync(size);
            await ClickAsync("Create database");
            await Assertions.Expect(page.Locator("dialog .failure")).ToContainTextAsync(error);
        }

        await page.Locator("dialog input[name=max_size]").FillAsync("50MiB");
        await ClickAsync("Create database");

        await Assertions.Expect(row).ToContainTextAsync("50MiB");
        await Assertions.Expect(page.Locator("select.database option")).ToHaveTextAsync(["default", "shop"]);
        await Assertions.Expect(page.Locator("p.scope")).ToHaveTextAsync("Whole cluster");
        Assert.Empty(await visit.FindBarriersAsync());
        await visit.GoAsync("#/", "Healthy");
        await Assertions.Expect(page.GetByText("Database size (all databases)")).ToBeVisibleAsync();
        await Assertions.Expect(page.Locator("p.scope")).ToContainTextAsync("those of the database default");
        await visit.GoAsync("#/databases", "Databases");

        await ClickAsync("Drop shop");
        await page.Locator("dialog input[name=confirm]").FillAsync("shop");
        await ClickAsync("Drop database");

        await Assertions.Expect(page.GetByText("Dropped shop").First).ToBeVisibleAsync();
        await Assertions.Expect(row).ToHaveCountAsync(0);

        Task ClickAsync(string name) => page.GetByRole(AriaRole.Button, new() { Name = name }).ClickAsync();
    }
}
