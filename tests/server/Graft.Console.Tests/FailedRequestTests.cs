using Graft.TestServer;
using Microsoft.Playwright;

namespace Graft.Pages.Tests;

/// <summary>A failed request is shown as an error, and never as empty data.</summary>
public sealed class FailedRequestTests(Browser browser)
{
    [Fact]
    public async Task Pages_show_the_errors_of_their_secondary_requests()
    {
        await using GraftTestServer server = await SingleNode.StartAsync("CREATE TABLE t(a)");
        await using BrowserSession visit = await browser.OpenAsync(new Uri($"http://{server.Server.Address}"));
        visit.Expects = static error => error.Contains("status of 503", StringComparison.Ordinal);
        (string Place, string Heading, string Request)[] cases =
        [
            ("#/changes", "Row changes", "webhooks"),
            ("#/backups", "Backups", "archive"),
            ("#/", "Healthy", "timeline"),
            ("#/sql", "SQL", "schema"),
        ];

        foreach ((string place, string heading, string request) in cases)
        {
            await visit.Page.RouteAsync($"**/api/v1/{request}*", route =>
                route.FulfillAsync(new() { Status = 503, Body = $"Too busy for the {request}." })
            );
            await visit.GoAsync(place, heading);
            await Assertions.Expect(visit.Page.GetByText($"Too busy for the {request}.")).ToBeVisibleAsync();
        }

        await visit.GoAsync("#/settings", "Settings");
        await visit.PressAsync("Control+k");
        await Assertions.Expect(visit.Page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("Too busy for the schema.");
        await visit.PressAsync("Escape");

        await visit.Page.RouteAsync("**/api/v1/schema*", static async route =>
        {
            string schema = await (await route.FetchAsync()).TextAsync();
            await route.FulfillAsync(new() { Body = schema.Insert(1, "\"missing\":[\"indexes\"],") });
        });
        await visit.GoAsync("#/schema/t", "t");
        await Assertions.Expect(visit.Page.GetByText("The node couldn't read the indexes.")).ToBeVisibleAsync();
    }
}
