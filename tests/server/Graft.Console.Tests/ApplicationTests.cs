using System.Text.Json.Nodes;
using Graft.TestServer;
using Microsoft.Playwright;

namespace Graft.Pages.Tests;

/// <summary>Tests the Application page, with recorded responses of a <c>graft run</c> node.</summary>
public sealed class ApplicationTests(Browser browser)
{
    private const string Cart = "database=data%2Fcart.db";

    private const string Program = """
        {"name":"site","leader":"n2","default_database":"shop.db","directories":["data"],"entries":4,"bytes":9000,
         "databases":[{"name":"shop.db","bytes":4096},{"name":"data/cart.db","bytes":4096}],"restoring":false,
         "trash":{"files":2,"bytes":100,"reach_seconds":30,"retention_seconds":86400,"awaits_restore":false},
         "nodes":[
          {"id":"n1","name":"ann","state":"standby","restarts":3,"last_failure":"It exited with code 7.",
           "last_failure_seconds_ago":30,"pending_bytes":0,"file_problem":null,"notes":["/srv/tmp isn't replicated"]},
          {"id":"n2","name":"bob","state":"up","restarts":0,"last_failure":null,"last_failure_seconds_ago":null,
           "pending_bytes":100,"file_problem":null,"notes":[]}]}
        """;

    [Fact]
    public async Task The_page_shows_the_machines_and_the_output_and_selects_a_database()
    {
        await using GraftTestServer node = await SingleNode.StartAsync(Shop.Sql);
        await using BrowserSession visit = await browser.OpenAsync(new($"http://{node.Server.Address}"));
        await Assertions.Expect(visit.Heading("Healthy")).ToBeVisibleAsync();
        await visit.Page.RouteAsync("**/api/v1/login", static async route =>
        {
            JsonNode login = JsonNode.Parse(await (await route.FetchAsync()).TextAsync())!;
            login["application"] = true;
            await route.FulfillAsync(new() { Body = login.ToJsonString() });
        });
        await visit.Page.RouteAsync("**/api/v1/program", static route => route.FulfillAsync(new() { Body = Program }));
        await visit.Page.RouteAsync("**/api/v1/program/output*", static route =>
            route.FulfillAsync(new() { Body = $"<b>listening</b> {new Uri(route.Request.Url).Query}" })
        );

        // The test server's only database stands in for the application's, whose names it would reject.
        await visit.Page.RouteAsync(
            static url => url.Contains(Cart, StringComparison.Ordinal),
            static route =>
                route.ContinueAsync(
                    new() { Url = route.Request.Url.Replace(Cart, "database=:node:", StringComparison.Ordinal) }
                )
        );
        ILocator Region(string name) => visit.Page.GetByRole(AriaRole.Region, new() { Name = name, Exact = true });

        await visit.Page.ReloadAsync();
        await visit.GoAsync("#/application", "Application");
        await Assertions.Expect(visit.Page.GetByText("site is running on bob.")).ToBeVisibleAsync();
        await Assertions.Expect(Region("Machines")).ToContainTextAsync("It exited with code 7.");
        await Assertions.Expect(Region("Replicated data")).ToContainTextAsync("2 files, 100 B, reaches back 30 s");
        await Assertions.Expect(Region("Recent output")).ToHaveTextAsync("<b>listening</b>");
        await visit.Page.GetByLabel("Machine", new() { Exact = true }).SelectOptionAsync("n1");
        await Assertions.Expect(Region("Recent output")).ToHaveTextAsync("<b>listening</b> ?node=n1");
        Assert.Empty(await visit.FindBarriersAsync());

        await visit.Page.RunAndWaitForRequestAsync(
            () => visit.Button("Browse data/cart.db").ClickAsync(),
            static request => request.Url.Contains("/schema?database=data%2Fcart.db", StringComparison.Ordinal)
        );
        await visit.Link("Backups").ClickAsync();
        await Assertions.Expect(Region("Databases and files")).ToContainTextAsync("graft backup --all");
        await Assertions.Expect(Region("Restore")).ToHaveCountAsync(0);
    }
}
