using System.Globalization;
using Graft.Testing;
using Graft.TestServer;
using Microsoft.Playwright;

namespace Graft.Pages.Tests;

/// <summary>Tests the console's sessions on nodes that require authentication.</summary>
public sealed class LoginTests(Browser browser) : IDisposable
{
    private const string Password = "a password for tests";
    private const string Private = "SELECT 'salary of the director'";

    private readonly SecretFile _secret = new();
    private readonly AdvancingClock _clock = new();

    public void Dispose() => _secret.Dispose();

    [Fact]
    public async Task A_user_without_access_to_a_database_is_told_so_and_can_continue()
    {
        await using GraftTestServer server = await StartAsync();
        await server.CreateDatabaseAsync("shop", TestContext.Current.CancellationToken);
        await using BrowserSession visit = await OpenAsync(new($"http://{server.Server.Address}"));
        await visit.Page.GotoAsync($"{visit.Root}?db=shop#/sql");

        await LogInAsync(visit, "reader");

        await Assertions.Expect(visit.Heading("No access to shop")).ToBeVisibleAsync();
        Assert.Empty(await visit.FindBarriersAsync());
        await visit.Link("Open the default database").ClickAsync();
        await Assertions.Expect(visit.Heading("Healthy")).ToBeVisibleAsync();
        await visit.Page.GotoAsync($"{visit.Root}?db=shop#/sql");
        await visit.Button("Log in as another user").ClickAsync();
        await LogInAsync(visit, "boss");
        await Assertions.Expect(visit.Heading("SQL")).ToBeVisibleAsync();
    }

    [Fact]
    public async Task A_logout_deletes_the_history_and_the_drafts_of_all_tabs()
    {
        await using GraftTestServer server = await StartAsync();
        await using BrowserSession visit = await OpenAsync(new($"http://{server.Server.Address}"));
        await LogInAsync(visit, "boss");
        await RunPrivateQueryAsync(visit);
        IPage other = await visit.OpenTabAsync();
        await other.Locator("nav.side a[href='#/settings']").ClickAsync();

        await AfterReloadAsync(visit.Page, () =>
            other.GetByRole(AriaRole.Button, new() { Name = "Log out" }).ClickAsync()
        );

        await LogInAsync(visit, "reader");
        await AssertNothingIsLeftAsync(visit);
    }

    [Fact]
    public async Task After_a_login_expires_only_the_same_user_gets_the_draft_back()
    {
        await using GraftTestServer server = await StartAsync();
        await using BrowserSession visit = await OpenAsync(new($"http://{server.Server.Address}"));
        await LogInAsync(visit, "boss");
        await RunPrivateQueryAsync(visit);

        await ExpireAsync();
        await LogInAsync(visit, "boss");
        await Assertions.Expect(visit.Editor).ToHaveValueAsync(Private);
        await Assertions.Expect(visit.Page.Locator(".history-text")).ToContainTextAsync(Private);

        await ExpireAsync();
        await AfterReloadAsync(visit.Page, () => LogInAsync(visit, "reader"));
        await AssertNothingIsLeftAsync(visit);

        // The open palette is modal, and must not block the login form.
        async Task ExpireAsync()
        {
            await visit.PressAsync("Control+k");
            _clock.Advance(TimeSpan.FromHours(25));
            await visit.Page.EvaluateAsync("location.hash = '#/schema'");
            await Assertions.Expect(visit.Heading("Log in to Graft")).ToBeVisibleAsync();
            await visit.Page.EvaluateAsync("location.hash = '#/sql'");
        }
    }

    [Fact]
    public async Task A_login_continues_on_another_node_without_the_cookie_and_keeps_its_expiry()
    {
        await using Cluster cluster = await Cluster.StartAsync(voters: 3, _secret.Path);
        await using BrowserSession visit = await OpenAsync(cluster.Address(1));
        await visit.Page.RunAndWaitForResponseAsync(() => LogInAsync(visit, "reader"), "**/api/v1/login/link");
        await visit.GoAsync("#/settings", "Settings");
        DateTimeOffset expires = await ReadExpiryAsync();
        await cluster.StopAsync(1);
        ILocator link = visit.Page.Locator(".hand-over a[href*='login']").First;
        await Assertions.Expect(link).ToBeVisibleAsync();

        // Browsers send a cookie to all ports of a host. A node on another machine wouldn't get it.
        await visit.Context.ClearCookiesAsync();
        await link.ClickAsync();

        await visit.Page.WaitForURLAsync(url => new Uri(url).Port != cluster.Address(1).Port);
        await Assertions.Expect(visit.Page.GetByText("Logged in as reader")).ToBeVisibleAsync();
        Assert.EndsWith("/ui/#/settings", visit.Page.Url, StringComparison.Ordinal);

        // A link rounds the expiry down to a minute.
        Assert.InRange(await ReadExpiryAsync(), expires.AddMinutes(-1), expires);

        async Task<DateTimeOffset> ReadExpiryAsync()
        {
            ILocator time = visit.Page.Locator("p:has-text('Your session expires') time");
            return DateTimeOffset.Parse(await time.GetAttributeAsync("datetime") ?? "", CultureInfo.InvariantCulture);
        }
    }

    private static async Task LogInAsync(BrowserSession visit, string user)
    {
        await visit.Page.GetByLabel("Username").FillAsync(user);
        await visit.Page.GetByLabel("Password").FillAsync(Password);
        await visit.Button("Log in").ClickAsync();
        await Assertions.Expect(visit.Heading("Log in to Graft")).ToBeHiddenAsync();
    }

    private static async Task RunPrivateQueryAsync(BrowserSession visit)
    {
        await visit.GoAsync("#/sql", "SQL");
        await visit.RunAsync(Private);
        await Assertions.Expect(visit.Page.Locator(".history-text")).ToContainTextAsync(Private);
    }

    private static async Task AfterReloadAsync(IPage page, Func<Task> act)
    {
        var loaded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        page.Load += (_, _) => loaded.TrySetResult();
        await act();
        await loaded.Task.WaitAsync(HangLimit.Duration, TestContext.Current.CancellationToken);
    }

    private static async Task AssertNothingIsLeftAsync(BrowserSession visit)
    {
        await Assertions.Expect(visit.Page.Locator(".stamp")).ToBeVisibleAsync();
        await Assertions.Expect(visit.Editor).ToBeVisibleAsync();
        string everything = await visit.Page.EvaluateAsync<string>(
            """
            JSON.stringify([localStorage, sessionStorage, document.body.innerText])
              + document.querySelector('textarea').value
            """
        );
        Assert.DoesNotContain("salary", everything, StringComparison.Ordinal);
    }

    private Task<GraftTestServer> StartAsync() =>
        SingleNode.StartAsync(configure: options => options.SecretFile = _secret.Path, time: _clock);

    /// <summary>Creates the users boss and reader, and opens the login form.</summary>
    private async Task<BrowserSession> OpenAsync(Uri address)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        using var http = new HttpClient { BaseAddress = address };
        http.DefaultRequestHeaders.Add("X-Graft", "console");
        await PostAsync("api/v1/login", new { link = SecretFile.Link });
        foreach ((string name, string permission) in new[] { ("boss", "admin"), ("reader", "read") })
        {
            await PostAsync(
                "api/v1/users",
                new
                {
                    name,
                    password = Password,
                    permissions = new[] { permission },
                }
            );
        }

        BrowserSession visit = await browser.OpenAsync(address);

        // Browsers log an error for every failed or unanswered request.
        visit.Expects = static error =>
            error.StartsWith("Failed to load resource", StringComparison.Ordinal)
            || error.Contains("ERR_", StringComparison.Ordinal);
        return visit;

        async Task PostAsync(string path, object body)
        {
            using HttpResponseMessage response = await http.PostAsJsonAsync(path, body, cancellation);
            Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync(cancellation));
        }
    }

    /// <summary>A clock whose date can jump ahead, without an effect on timers.</summary>
    private sealed class AdvancingClock : TimeProvider
    {
        private long _ticks;

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddTicks(Interlocked.Read(ref _ticks));

        public override long GetTimestamp() => SlowClock.WithoutStalls.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            SlowClock.WithoutStalls.CreateTimer(callback, state, dueTime, period);

        internal void Advance(TimeSpan time) => Interlocked.Add(ref _ticks, time.Ticks);
    }
}
