using Graft.Sqlite;
using Microsoft.Playwright;

namespace Graft.Pages.Tests;

/// <summary>Tests the console's SQL editor.</summary>
public sealed class WorkTests(Browser browser, Shop shop)
{
    [Fact]
    public async Task Sql_runs_by_the_keyboard_alone_and_a_write_takes_one_more_step()
    {
        await using BrowserSession visit = await browser.OpenAsync(shop.Address);
        IKeyboard keys = visit.Page.Keyboard;
        await Assertions.Expect(visit.Heading("Healthy")).ToBeVisibleAsync();

        await keys.PressAsync("g");
        await keys.PressAsync("s");
        await Assertions.Expect(visit.Heading("SQL")).ToBeVisibleAsync();
        ILocator editor = visit.Page.GetByRole(AriaRole.Textbox, new() { Name = "SQL" });
        await editor.FocusAsync();
        await keys.TypeAsync("DELETE FROM draft WHERE id = 2");
        await keys.PressAsync("Control+Enter");
        await Assertions.Expect(visit.Page.GetByText("Press Enter to confirm.")).ToBeVisibleAsync();
        Assert.Equal(2, await CountAsync());

        await Assertions.Expect(visit.Button("Run write")).ToBeFocusedAsync();
        await keys.PressAsync("Enter");
        await Assertions.Expect(visit.Button("Run write")).ToBeVisibleAsync();
        await Assertions.Expect(visit.Page.GetByText("Press Enter to confirm.")).Not.ToBeVisibleAsync();
        await Assertions.Expect(visit.Page.GetByText("1 row").First).ToBeVisibleAsync();
        Assert.Equal(1, await CountAsync());
    }

    private async Task<long> CountAsync()
    {
        SqlRead read = await shop.Server.Server.Database.QueryAsync(
            new SqlQuery([new SqlStatement("SELECT count(*) FROM draft")]),
            cancellation: TestContext.Current.CancellationToken
        );
        return ((SqlRows)read.Answer.Results[0])[0][0].Integer;
    }
}
