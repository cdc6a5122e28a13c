using Graft.Sqlite;
using Graft.Testing;
using Graft.TestServer;
using Microsoft.Playwright;

namespace Graft.Pages.Tests;

/// <summary>Tests searching, editing and deleting table rows.</summary>
public sealed class RowsTests(Browser browser) : IAsyncLifetime
{
    private const string Sql = """
        CREATE TABLE guest (id INTEGER PRIMARY KEY, name TEXT NOT NULL, town TEXT, street TEXT, phone TEXT, note TEXT);
        CREATE TABLE stay (id INTEGER PRIMARY KEY, guest INTEGER REFERENCES Guest ON DELETE CASCADE, nights INTEGER);
        CREATE TABLE bill (id INTEGER PRIMARY KEY, stay INTEGER REFERENCES stay(ID) ON DELETE CASCADE, cents INTEGER);
        INSERT INTO guest VALUES
            (1, 'Ann Lindquist', 'ZÜRICH', 'Ring 1', '1', 'a'), (2, 'Bob', 'Bern', 'Ring 2', '2', 'b');
        INSERT INTO stay VALUES (10, 1, 3), (11, 1, 1), (12, 2, 5);
        INSERT INTO bill VALUES (100, 10, 9007199254740993), (101, 12, 50);
        """;

    private GraftTestServer? _server;

    /// <summary>Starts a dedicated server, because these tests modify its rows.</summary>
    public async ValueTask InitializeAsync() => _server = await SingleNode.StartAsync(Sql);

    /// <summary>Stops the server.</summary>
    public ValueTask DisposeAsync() => _server?.DisposeAsync() ?? default;

    [Fact]
    public async Task All_columns_are_there_after_a_search_that_has_found_nothing()
    {
        await using BrowserSession visit = await OpenAsync("guest");
        ILocator search = visit.Page.GetByLabel("Search all columns");
        ILocator names = visit.Page.GetByRole(AriaRole.Columnheader);
        await Assertions.Expect(names).ToHaveCountAsync(7);

        await search.FillAsync("lindquistt");
        await Assertions.Expect(visit.Page.GetByText("No matching rows.")).ToBeVisibleAsync();
        await search.FillAsync("zürich");

        await Assertions.Expect(Cell(visit, "Ann Lindquist")).ToBeVisibleAsync();
        await Assertions.Expect(names).ToHaveCountAsync(7);
    }

    [Fact]
    public async Task Rows_that_are_deleted_with_another_are_counted_and_come_back_with_it()
    {
        await using BrowserSession visit = await OpenAsync("guest");
        ILocator dialog = visit.Page.GetByRole(AriaRole.Dialog);

        await Cell(visit, "Ann Lindquist").ClickAsync();
        await visit.Button("Delete row").ClickAsync();
        await Assertions
            .Expect(dialog.GetByText("4 rows will be deleted: 1 row in guest, 2 rows in stay, 1 row in bill."))
            .ToBeVisibleAsync();
        await visit.Button("Delete 4 rows").ClickAsync();
        await Assertions.Expect(Cell(visit, "Ann Lindquist")).Not.ToBeVisibleAsync();

        // The user checks that the dependent rows are gone, then undoes the delete.
        await visit.GoAsync("#/schema/bill", "bill");
        await Assertions.Expect(Cell(visit, "9007199254740993")).Not.ToBeVisibleAsync();
        await visit.GoAsync("#/schema/guest", "guest");
        await visit.Button("Undo").ClickAsync();
        await visit.Button("Undo change").ClickAsync();

        await Assertions.Expect(Cell(visit, "Ann Lindquist")).ToBeVisibleAsync();
        await visit.GoAsync("#/schema/bill", "bill");
        await Assertions.Expect(Cell(visit, "9007199254740993")).ToBeVisibleAsync();
    }

    [Fact]
    public async Task Dependent_rows_are_counted_in_a_table_that_the_page_has_not_loaded()
    {
        await using BrowserSession visit = await OpenAsync("guest");
        await Cell(visit, "Ann Lindquist").ClickAsync();
        await _server!.Server.Database.ExecuteAsync(
            new SqlRequest([
                new SqlStatement("CREATE TABLE pet (guest REFERENCES guest ON DELETE CASCADE)"),
                new SqlStatement("INSERT INTO pet VALUES (1)"),
            ]),
            cancellation: TestContext.Current.CancellationToken
        );

        await visit.Button("Delete row").ClickAsync();

        await Assertions.Expect(visit.Button("Delete 5 rows")).ToBeVisibleAsync();
    }

    [Fact]
    public async Task Dependent_rows_are_not_counted_with_stale_reads()
    {
        await using BrowserSession visit = await OpenAsync("guest");
        await visit.GoAsync("#/sql?level=local", "SQL");
        await visit.GoAsync("#/schema/guest", "guest");
        await Assertions.Expect(visit.Page.GetByText("1 to 2 of 2 rows · stale")).ToBeVisibleAsync();
        await Cell(visit, "Ann Lindquist").ClickAsync();
        await visit.Page.RouteAsync("**/db/query?*level=none*", static route => route.AbortAsync());

        await visit.Button("Delete row").ClickAsync();

        await Assertions.Expect(visit.Button("Delete 4 rows")).ToBeVisibleAsync();
    }

    [Theory]
    [InlineData("**/db/query?*", 503, "The node is too busy.")]
    [InlineData("**/api/v1/schema", 200, """{"tables":[],"missing":["foreign keys: too busy"]}""")]
    public async Task A_failed_check_of_the_dependent_rows_stops_the_deletion(string url, int status, string body)
    {
        await using BrowserSession visit = await OpenAsync("guest");
        visit.Expects = static error => error.Contains("status of 503", StringComparison.Ordinal);
        await Cell(visit, "Ann Lindquist").ClickAsync();
        await visit.Button("Delete row").ClickAsync();
        await Assertions.Expect(visit.Button("Delete 4 rows")).ToBeVisibleAsync();

        await visit.Page.RouteAsync(url, route => route.FulfillAsync(new() { Status = status, Body = body }));
        await visit.Button("Delete 4 rows").ClickAsync();

        ILocator dialog = visit.Page.GetByRole(AriaRole.Dialog);
        await Assertions.Expect(dialog).ToContainTextAsync("Nothing was deleted");
        await Assertions.Expect(dialog).ToContainTextAsync("The referencing rows couldn't be checked");
        await Assertions.Expect(dialog).ToContainTextAsync("too busy");
    }

    [Theory]
    [InlineData("INSERT INTO bill VALUES (102, 11, x'00ff')", 5)]
    [InlineData("UPDATE bill SET cents = cents - 1", 4)]
    [InlineData(
        "CREATE TABLE pet (guest REFERENCES guest ON DELETE CASCADE, fingerprint); "
            + "INSERT INTO pet VALUES (1, 'Zoë'), (1, 0.1), (1, NULL)",
        7
    )]
    public async Task A_write_between_the_check_and_the_deletion_stops_the_deletion(string sql, int rows)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using BrowserSession visit = await OpenAsync("guest");
        await Cell(visit, "Ann Lindquist").ClickAsync();
        await visit.Button("Delete row").ClickAsync();
        var held = new TaskCompletionSource<IRoute>(TaskCreationOptions.RunContinuationsAsynchronously);
        await visit.Page.RouteAsync("**/db/execute?*", route =>
            held.TrySetResult(route) ? Task.CompletedTask : route.ContinueAsync()
        );

        await visit.Button("Delete 4 rows").ClickAsync();
        IRoute deletion = await held.Task.WaitAsync(HangLimit.Duration, cancellation);
        var write = new SqlRequest([new SqlStatement(sql)]);
        await _server!.Server.Database.ExecuteAsync(write, cancellation: cancellation);
        await deletion.ContinueAsync();

        await Assertions.Expect(visit.Page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("The row wasn't deleted");
        await visit.Button($"Delete {rows} rows").ClickAsync();
        await Assertions.Expect(visit.Button("Undo")).ToBeVisibleAsync();
    }

    [Fact]
    public async Task The_row_editor_skips_the_key_and_confirms_discarding_edits()
    {
        await using BrowserSession visit = await OpenAsync("guest");
        ILocator dialog = visit.Page.GetByRole(AriaRole.Dialog);

        await visit.Button("Edit row").ClickAsync();
        await Assertions.Expect(dialog.GetByLabel("name text")).ToBeFocusedAsync();
        await visit.Page.Keyboard.TypeAsync("Dr. ");
        await visit.PressAsync("Escape");
        await Assertions.Expect(dialog.GetByText("Press Escape again to discard them.")).ToBeVisibleAsync();
        await visit.PressAsync("Escape");
        await Assertions.Expect(dialog).Not.ToBeVisibleAsync();

        await visit.Button("Edit row").ClickAsync();
        await Assertions.Expect(dialog).ToBeVisibleAsync();
        await visit.Page.GoBackAsync();
        await Assertions.Expect(dialog).Not.ToBeVisibleAsync();
    }

    [Fact]
    public async Task A_csv_file_becomes_a_table_that_is_found_by_its_name()
    {
        await using BrowserSession visit = await OpenAsync("guest");
        await visit.GoAsync("#/schema", "Tables");

        await visit.Button("Import a CSV file").ClickAsync();
        await visit
            .Page.GetByLabel("CSV file", new() { Exact = true })
            .SetInputFilesAsync(
                new FilePayload
                {
                    Name = "Price list.csv",
                    MimeType = "text/csv",
                    Buffer = "article;price\r\nKäse;1,50\r\nBrot;3\r\n"u8.ToArray(),
                }
            );
        await visit.Button("Import 2 rows").ClickAsync();

        await Assertions.Expect(visit.Heading("Price_list")).ToBeVisibleAsync();
        await Assertions.Expect(Cell(visit, "1.5")).ToBeVisibleAsync();
        await visit.GoAsync("#/", "Healthy");
        await visit.PressAsync("Control+k");
        await visit.Page.Keyboard.TypeAsync("price");
        await Assertions.Expect(visit.Page.GetByRole(AriaRole.Option)).ToHaveCountAsync(1);
        await visit.PressAsync("Enter");
        await Assertions.Expect(visit.Heading("Price_list")).ToBeVisibleAsync();
    }

    private static ILocator Cell(BrowserSession visit, string text) =>
        visit.Page.GetByRole(AriaRole.Gridcell, new() { Name = text, Exact = true });

    private async Task<BrowserSession> OpenAsync(string table)
    {
        BrowserSession visit = await browser.OpenAsync(new Uri($"http://{_server!.Server.Address}"));
        await visit.GoAsync($"#/schema/{table}", table);
        await Assertions.Expect(visit.Page.GetByRole(AriaRole.Grid)).ToBeVisibleAsync();
        return visit;
    }
}
