using Graft.TestServer;
using Microsoft.Playwright;

namespace Graft.Pages.Tests;

/// <summary>An export saves all rows, or reports why it saved none.</summary>
public sealed class ExportTests(Browser browser)
{
    // The first two views exceed the node's default limits for a query, and the third the browser's.
    private const string Views = """
        CREATE VIEW numbers AS
          WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 100001) SELECT i FROM n;
        CREATE VIEW texts AS SELECT hex(zeroblob(5000)) AS text FROM numbers LIMIT 2000;
        CREATE VIEW huge AS SELECT hex(zeroblob(5000)) AS text FROM numbers LIMIT 7000;
        """;

    [Fact]
    public async Task A_large_export_saves_every_row_or_fails_visibly()
    {
        await using GraftTestServer server = await SingleNode.StartAsync(Views);
        await using BrowserSession visit = await browser.OpenAsync(new($"http://{server.Server.Address}"));

        await visit.GoAsync("#/schema/numbers", "numbers");
        Assert.Equal(100_001, await CountExportedRowsAsync());
        await visit.GoAsync("#/sql", "SQL");
        await visit.RunAsync("SELECT * FROM texts");
        Assert.Equal(2000, await CountExportedRowsAsync());

        await visit.GoAsync("#/schema/huge", "huge");
        await ExportAsync();
        await Assertions.Expect(visit.Page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("Nothing was exported");
        await Assertions.Expect(visit.Page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("graft sql --csv");

        async Task ExportAsync()
        {
            await visit.Page.Locator("summary", new() { HasText = "Export" }).ClickAsync();
            await visit.Button("CSV").ClickAsync();
        }

        async Task<int> CountExportedRowsAsync()
        {
            IDownload file = await visit.Page.RunAndWaitForDownloadAsync(ExportAsync);
            return (await File.ReadAllLinesAsync(await file.PathAsync(), TestContext.Current.CancellationToken)).Length
                - 1;
        }
    }
}
