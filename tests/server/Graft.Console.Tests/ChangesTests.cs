using Graft.Sqlite;
using Graft.TestServer;
using Microsoft.Playwright;

namespace Graft.Pages.Tests;

/// <summary>Tests the console's page of row changes.</summary>
public sealed class ChangesTests(Browser browser)
{
    [Fact]
    public async Task A_change_appears_live_and_markup_stays_text()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using GraftTestServer server = await SingleNode.StartAsync(Shop.Sql);
        SqliteDatabase database = server.Server.Database;
        await using BrowserSession visit = await browser.OpenAsync(new Uri($"http://{server.Server.Address}"));
        await visit.GoAsync("#/changes", "Row changes");
        await Assertions.Expect(visit.Page.GetByText("row changes are off")).ToBeVisibleAsync();

        await database.SetChangeRetentionAsync(ChangeRetention.Default, default, cancellation);
        await Assertions.Expect(visit.Page.GetByText("Waiting for changes")).ToBeVisibleAsync();
        await database.ExecuteAsync(
            new SqlRequest([new SqlStatement("UPDATE customer SET note = NULL WHERE id = 1")]),
            cancellation: cancellation
        );

        await Assertions.Expect(visit.Page.GetByText("note: '<img src=x onerror=alert(1)>' → NULL")).ToBeVisibleAsync();
        Assert.Empty(await visit.FindBarriersAsync());
    }
}
