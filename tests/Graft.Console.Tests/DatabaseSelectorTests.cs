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
        await visit.Page.Locator("nav.side a[href='#/settings']").ClickAsync();
        await Assertions.Expect(visit.Page.GetByText("max-size")).ToBeVisibleAsync();
        Assert.Empty(await visit.FindBarriersAsync());
    }
}
