using Graft.Sqlite;
using Graft.TestServer;
using Microsoft.Playwright;

namespace Graft.Pages.Tests;

/// <summary>Tests that operator tasks can be completed with the keyboard alone.</summary>
public sealed class KeyboardTests(Browser browser)
{
    [Fact]
    public async Task Members_are_added_promoted_made_leader_and_removed()
    {
        await using Cluster cluster = await Cluster.StartAsync(voters: 2);
        await using BrowserSession visit = await browser.OpenAsync(cluster.Address(1));
        await Assertions.Expect(visit.Heading("Healthy")).ToBeVisibleAsync();
        ILocator dialog = visit.Page.GetByRole(AriaRole.Dialog);
        IKeyboard keys = visit.Page.Keyboard;
        await visit.PressAsync("g", "b");

        await visit.TabToAsync("Add a node", "Enter");
        await cluster.AddAsync(MemberKind.Learner);
        await Assertions.Expect(dialog.GetByText("node3 has joined.")).ToBeVisibleAsync();
        Assert.Empty(await visit.FindBarriersAsync());
        await visit.TabToAsync("Done", "Enter");

        await visit.TabToAsync("Promote node3", "Enter");
        await Assertions.Expect(dialog.GetByRole(AriaRole.Table)).ToBeVisibleAsync();
        await visit.TabToAsync("Promote node3", "Enter");
        await Assertions.Expect(visit.Button("Make leader node3")).ToBeVisibleAsync();

        // Either of the first two nodes may have won an election by now.
        await visit.TabToAsync("Make leader node3", "Enter");
        await Assertions
            .Expect(dialog.GetByRole(AriaRole.Button, new() { Name = "Transfer leadership" }))
            .ToBeEnabledAsync();
        await keys.PressAsync("Enter");
        await Assertions.Expect(visit.Button("Make leader node1")).ToBeVisibleAsync();
        await Assertions.Expect(visit.Button("Make leader node2")).ToBeVisibleAsync();
        await Assertions.Expect(visit.Button("Make leader node3")).Not.ToBeVisibleAsync();

        await visit.TabToAsync("Remove node2", "Enter");
        await Assertions.Expect(dialog.GetByRole(AriaRole.Table)).ToBeVisibleAsync();
        await keys.TypeAsync("node2");
        await Assertions.Expect(dialog.GetByRole(AriaRole.Button, new() { Name = "Remove node2" })).ToBeEnabledAsync();
        await keys.PressAsync("Enter");
        await Assertions.Expect(dialog).Not.ToBeVisibleAsync();
        await Assertions.Expect(visit.Button("Remove node2")).Not.ToBeVisibleAsync();
    }

    [Fact]
    public async Task A_file_is_restored_a_row_changed_a_backup_made_and_all_data_replaced()
    {
        await using GraftTestServer server = await SingleNode.StartAsync();
        await using BrowserSession visit = await browser.OpenAsync(new Uri($"http://{server.Server.Address}"));
        await Assertions.Expect(visit.Heading("Healthy")).ToBeVisibleAsync();
        ILocator dialog = visit.Page.GetByRole(AriaRole.Dialog);
        IKeyboard keys = visit.Page.Keyboard;
        string folder = Directory.CreateTempSubdirectory("graft-console-").FullName;
        string given = Path.Join(folder, "shop.db");
        DatabaseFile.Make(given, new StringReader(Shop.Sql));

        // The database is empty, so no data can be lost.
        await visit.PressAsync("g", "k");
        await ChooseAsync(visit, given);
        await visit.TabToAsync("Restore", "Enter");
        await visit.TabToAsync("View tables", "Enter");

        await visit.TabToAsync("customer", "Enter");
        await Assertions.Expect(visit.Page.GetByText("Bob")).ToBeVisibleAsync();
        await visit.TabToAsync("Rows of customer", "Enter");
        await visit.Page.GetByLabel("name text").WaitForAsync();
        await visit.TabToAsync("name text", "Control+a");
        await keys.TypeAsync("Eve & <b>Ann</b>");
        await visit.TabToAsync("Save changes", "Enter");
        await Assertions
            .Expect(visit.Page.GetByRole(AriaRole.Gridcell, new() { Name = "Eve & <b>Ann</b>" }))
            .ToBeVisibleAsync();

        await visit.TabToAsync("Backups", "Enter");
        IDownload download = await visit.Page.RunAndWaitForDownloadAsync(() => visit.TabToAsync("Download", "Enter"));
        string backup = Path.Join(folder, "backup.db");
        await download.SaveAsAsync(backup);
        string dump = Dump(backup);
        Assert.EndsWith(".db", download.SuggestedFilename, StringComparison.Ordinal);
        Assert.Contains("'Eve & <b>Ann</b>'", dump, StringComparison.Ordinal);
        Assert.Contains("9007199254740993", dump, StringComparison.Ordinal);

        await ChooseAsync(visit, given);
        await Assertions.Expect(dialog.GetByText("All current data will be lost")).ToBeVisibleAsync();
        await Assertions.Expect(dialog.GetByRole(AriaRole.Textbox)).ToBeFocusedAsync();
        await keys.TypeAsync(server.Server.Address.ToString());
        await keys.PressAsync("Enter");
        await Assertions.Expect(dialog).Not.ToBeVisibleAsync();
        await visit.GoAsync("#/schema/customer", "customer");
        await Assertions
            .Expect(visit.Page.GetByRole(AriaRole.Gridcell, new() { Name = "Ann", Exact = true }))
            .ToBeVisibleAsync();
        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public async Task Login_and_logout_work_and_login_loads_the_requested_page()
    {
        using var secret = new SecretFile();
        await using GraftTestServer server = await SingleNode.StartAsync(Shop.Sql, options =>
            options.SecretFile = secret.Path
        );
        await using BrowserSession visit = await browser.OpenAsync(new Uri($"http://{server.Server.Address}"));
        visit.Expects = static error => error.StartsWith("Failed to load resource", StringComparison.Ordinal);
        IKeyboard keys = visit.Page.Keyboard;

        // Paste the link that `graft dashboard` prints into the tab that shows the login form.
        await Assertions.Expect(visit.Heading("Log in to Graft")).ToBeVisibleAsync();
        Assert.Empty(await visit.FindBarriersAsync());
        await visit.Page.GotoAsync(visit.Root + SecretFile.Login);
        await Assertions.Expect(visit.Heading("Healthy")).ToBeVisibleAsync();
        await visit.Page.EvaluateAsync(
            """
            () => fetch('../api/v1/users', { method: 'POST', headers: { 'X-Graft': 'test' },
              body: JSON.stringify({ name: 'ada', password: 'difference engine', permissions: ['read'] }) })
            """
        );
        await visit.PressAsync("g", ",");
        await visit.TabToAsync("Log out", "Enter");
        await Assertions.Expect(visit.Heading("Log in to Graft")).ToBeVisibleAsync();

        await visit.Page.GotoAsync(visit.Root + "#/schema");
        await visit.Page.ReloadAsync();
        await Assertions.Expect(visit.Page.GetByLabel("Username")).ToBeFocusedAsync();
        await keys.TypeAsync("ada");
        await keys.PressAsync("Tab");
        await keys.TypeAsync("difference engine");
        await keys.PressAsync("Enter");

        await Assertions.Expect(visit.Link("customer")).ToBeVisibleAsync();
    }

    private static async Task ChooseAsync(BrowserSession visit, string file)
    {
        IFileChooser chooser = await visit.Page.RunAndWaitForFileChooserAsync(() =>
            visit.TabToAsync("File to restore", "Enter")
        );
        await chooser.SetFilesAsync(file);
        await visit.Page.GetByRole(AriaRole.Dialog).WaitForAsync();
    }

    private static string Dump(string path)
    {
        using DatabaseFile file = DatabaseFile.Open(path);
        using var text = new StringWriter();
        file.Dump(text, []);
        return text.ToString();
    }
}
