using Graft.TestServer;
using Microsoft.Playwright;

namespace Graft.Pages.Tests;

/// <summary>Tests every page at several window widths and in both themes.</summary>
public sealed class LookTests(Browser browser, Shop shop)
{
    private static readonly int[] Widths = [320, 390, 1280];

    private static readonly (string Place, string Heading)[] Pages =
    [
        ("#/", "Healthy"),
        ("#/members", "Members"),
        ("#/nodes", "node1"),
        ("#/databases", "Databases"),
        ("#/timeline", "Timeline"),
        ("#/log", "Raft log"),
        ("#/metrics", "Metrics"),
        ("#/sql", "SQL"),
        ("#/schema", "Tables"),
        ("#/schema/customer", "customer"),
        ("#/schema/customer/structure", "customer"),
        ("#/changes", "Row changes"),
        ("#/activity", "Activity"),
        ("#/statements", "Slow statements"),
        ("#/backups", "Backups"),
        ("#/users", "Users"),
        ("#/settings", "Settings"),
    ];

    [Fact]
    public async Task Every_page_fits_its_window_and_is_accessible()
    {
        await using BrowserSession visit = await browser.OpenAsync(shop.Address);
        await Assertions.Expect(visit.Heading("Healthy")).ToBeVisibleAsync();

        var findings = new List<string>();
        foreach ((string place, string heading) in Pages)
        {
            await visit.GoAsync(place, heading);
            findings.AddRange(await visit.FindBarriersAsync());

            // The theme changes only colours.
            await visit.Page.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Dark });
            findings.AddRange(await visit.FindBarriersAsync(areColours: true));
            await visit.Page.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Light });
            foreach (int width in Widths)
            {
                await visit.Page.SetViewportSizeAsync(width, 800);
                int surplus = await visit.MeasureOverflowAsync();
                if (surplus > 0)
                {
                    findings.Add($"{place} is {surplus} pixels wider than a window of {width}.");
                }
            }
        }

        Assert.Empty(findings);
    }

    [Fact]
    public async Task A_database_with_the_longest_name_fits_a_phone()
    {
        string name = new('w', 63);
        await using GraftTestServer server = await SingleNode.StartAsync();
        await server.CreateDatabaseAsync(name, TestContext.Current.CancellationToken);
        await using BrowserSession visit = await browser.OpenAsync(new($"http://{server.Server.Address}"), width: 320);
        await visit.Page.GotoAsync($"{visit.Root}?db={name}");
        await Assertions.Expect(visit.Page.GetByText($"The database {name} is empty.")).ToBeVisibleAsync();
        await Assertions.Expect(visit.Page.GetByText("Database size (all databases)")).ToBeVisibleAsync();

        foreach (
            (string place, string heading) in Pages.Where(static each => each.Heading is not ("customer" or "node1"))
        )
        {
            await visit.GoAsync(place, heading);
            Assert.Equal((place, 0), (place, await visit.MeasureOverflowAsync()));
        }

        await visit.GoAsync("#/databases", "Databases");
        await visit.Button($"Drop {name}").ClickAsync();
        await Assertions.Expect(visit.Button("Drop database")).ToBeVisibleAsync();
        Assert.Equal(0, await visit.MeasureOverflowAsync());
    }
}
