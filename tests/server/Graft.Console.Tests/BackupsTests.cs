using System.Text.RegularExpressions;
using Graft.Sqlite;
using Graft.TestServer;
using Microsoft.Playwright;

namespace Graft.Pages.Tests;

/// <summary>Tests the Backups page.</summary>
public sealed partial class BackupsTests(Browser browser) : IDisposable
{
    private readonly DirectoryInfo _archive = Directory.CreateTempSubdirectory("graft-console-");

    public void Dispose() => _archive.Delete(recursive: true);

    [Fact]
    public async Task The_page_shows_the_restorable_range_and_previews_the_undo_of_a_found_write()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using GraftTestServer node = await SingleNode.StartAsync(Shop.Sql, options =>
            options.Archive = _archive.FullName
        );
        await node.Server.Database.ExecuteAsync(
            new SqlRequest([new SqlStatement("DELETE FROM invoice")]),
            cancellation: cancellation
        );
        await using BrowserSession visit = await browser.OpenAsync(new($"http://{node.Server.Address}"));
        ILocator Fact(string name) => visit.Page.Locator($"dt:text-is('{name}') + dd");

        await visit.GoAsync("#/backups", "Backups");
        await Assertions.Expect(Fact("State")).ToHaveTextAsync("Verified");
        await Assertions.Expect(Fact("Lag")).ToHaveTextAsync("none");
        await Assertions.Expect(Fact("Restorable range")).ToHaveTextAsync(TimeRange());
        await visit.Page.GetByLabel("Text to find in the archive").FillAsync("delete from invoice");
        await visit.Button("Search").ClickAsync();
        await visit.Page.GetByRole(AriaRole.Button, new() { Name = "Preview undo of entry" }).ClickAsync();

        ILocator plan = visit.Page.GetByRole(AriaRole.Region, new() { Name = "Undo plan" });
        await Assertions.Expect(plan).ToContainTextAsync("2 rows will be restored (2 deleted, 0 changed)");
        await Assertions.Expect(plan).ToContainTextAsync("cents=9007199254740993");
        await Assertions.Expect(plan).ToContainTextAsync($"graft archive undo '{_archive.FullName}'");
        Assert.Empty(await visit.FindBarriersAsync());
        SqlRead read = await node.Server.Database.QueryAsync(
            new SqlQuery([new SqlStatement("SELECT * FROM invoice")]),
            cancellation: cancellation
        );
        Assert.Equal(0, ((SqlRows)read.Answer.Results[0]).Count);
    }

    [Fact]
    public async Task A_restore_needs_confirmation_on_an_empty_node_that_may_be_behind()
    {
        await using GraftTestServer node = await SingleNode.StartAsync();
        await using BrowserSession visit = await browser.OpenAsync(new($"http://{node.Server.Address}"));
        visit.Expects = static error => error.Contains("status of 503", StringComparison.Ordinal);
        await Assertions.Expect(visit.Heading("Healthy")).ToBeVisibleAsync();
        await visit.GoAsync("#/backups", "Backups");
        await visit.Page.RouteAsync("**/api/v1/schema", static route => route.FulfillAsync(new() { Status = 503 }));
        string file = Path.Join(_archive.FullName, "shop.db");
        DatabaseFile.Make(file, new StringReader(Shop.Sql));

        await visit.Page.GetByLabel("File to restore").SetInputFilesAsync(file);

        await Assertions.Expect(visit.Button("Replace all data")).ToBeDisabledAsync();
    }

    [GeneratedRegex(@"\d:\d\d.* to .*\d:\d\d", RegexOptions.None, matchTimeoutMilliseconds: 1000)]
    private static partial Regex TimeRange();
}
