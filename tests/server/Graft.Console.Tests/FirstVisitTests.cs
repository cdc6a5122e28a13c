using Graft.TestServer;
using Microsoft.Playwright;

namespace Graft.Pages.Tests;

/// <summary>Tests what a new user looks for in the console.</summary>
public sealed class FirstVisitTests(Browser browser)
{
    [Fact]
    public async Task The_console_shows_how_to_connect_and_its_own_queries_are_not_counted()
    {
        await using GraftTestServer server = await SingleNode.StartAsync("CREATE TABLE t AS SELECT 'apricot' AS a");
        await using BrowserSession visit = await browser.OpenAsync(new Uri($"http://{server.Server.Address}"));
        await Assertions.Expect(visit.Page.GetByText($"Host={server.Server.Address}")).ToBeVisibleAsync();

        await visit.GoAsync("#/settings", "Settings");
        await Assertions.Expect(visit.Page.GetByLabel("Cluster settings")).ToContainTextAsync("write-time-limit");
        await Assertions.Expect(visit.Page.GetByLabel("Cluster settings")).ToContainTextAsync("extensions");

        await visit.GoAsync("#/schema/t", "t");
        await Assertions.Expect(visit.Page.GetByText("apricot").First).ToBeVisibleAsync();
        await visit.GoAsync("#/statements", "Slow statements");
        await Assertions
            .Expect(visit.Page.Locator("ul.costs code"))
            .ToHaveTextAsync(["CREATE TABLE t AS SELECT ? AS a"]);
    }
}
