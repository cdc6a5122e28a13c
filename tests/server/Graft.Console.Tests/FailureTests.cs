using Graft.Testing;
using Microsoft.Playwright;

namespace Graft.Pages.Tests;

/// <summary>What the page shows while nodes are down, when operators need it most.</summary>
public sealed class FailureTests(Browser browser, Shop shop)
{
    [Fact]
    public async Task The_console_fails_over_and_shows_advice_without_a_quorum()
    {
        using var secret = new SecretFile();
        await using Cluster cluster = await Cluster.StartAsync(voters: 3, secret.Path);
        await using BrowserSession visit = await browser.OpenAsync(cluster.Address(1));

        // Browsers log an error for every failed or unanswered request.
        visit.Expects = static error =>
            error.StartsWith("Failed to load resource", StringComparison.Ordinal)
            || error.Contains("ERR_", StringComparison.Ordinal);
        await Assertions.Expect(visit.Heading("Log in to Graft")).ToBeVisibleAsync();
        await visit.Page.GotoAsync(visit.Root + SecretFile.Login);
        await Assertions.Expect(visit.Heading("Healthy")).ToBeVisibleAsync();
        await visit.GoAsync("#/timeline", "Timeline");

        await cluster.StopAsync(1);
        await visit.Page.GetByRole(AriaRole.Link, new() { Name = "Switch to" }).First.ClickAsync();
        await Assertions.Expect(visit.Heading("Timeline")).ToBeVisibleAsync();
        var next = new Uri(visit.Page.Url);
        Assert.NotEqual(cluster.Address(1).Port, next.Port);

        await cluster.StopAsync(cluster.Find(next) == 2 ? 3 : 2);
        await using BrowserSession late = await browser.OpenAsync(new Uri(next.GetLeftPart(UriPartial.Authority)));
        late.Expects = visit.Expects;
        await Assertions.Expect(late.Heading("Log in to Graft")).ToBeVisibleAsync();
        await late.Page.GotoAsync(late.Root + SecretFile.Login);
        await Assertions.Expect(late.Heading("No quorum")).ToBeVisibleAsync();
        await Assertions.Expect(late.Page.GetByText("1 of 3 voters reachable")).ToBeVisibleAsync();
        await Assertions.Expect(late.Page.GetByText("graft help no-quorum")).ToBeVisibleAsync();
        Assert.DoesNotContain("login", late.Page.Url, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_link_opens_its_dialog_although_the_login_arrives_after_the_page()
    {
        await using BrowserSession visit = await browser.OpenAsync(shop.Address);
        await visit.Page.GotoAsync("about:blank");
        var isPageOpen = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await visit.Page.RouteAsync("**/api/v1/login", async route =>
        {
            await isPageOpen.Task;
            await route.ContinueAsync();
        });

        await visit.Page.GotoAsync(visit.Root + "#/members?do=add");
        await Assertions.Expect(visit.Heading("Members")).ToBeVisibleAsync();
        isPageOpen.SetResult();

        await Assertions.Expect(visit.Page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("Add a node");
    }

    [Fact]
    public async Task Twelve_tabs_share_one_stream_of_events()
    {
        await using BrowserSession visit = await browser.OpenAsync(shop.Address);
        await Assertions.Expect(visit.Heading("Healthy")).ToBeVisibleAsync();

        // Begin counting while no page can have a stream.
        await visit.Page.GotoAsync("about:blank");
        var streams = new EventStreams(visit.Context);
        await visit.Page.GotoAsync(visit.Root.ToString());
        await Assertions.Expect(visit.Heading("Healthy")).ToBeVisibleAsync();

        await Task.WhenAll(
            Enumerable
                .Range(2, 11)
                .Select(async _ =>
                {
                    IPage opened = await visit.OpenTabAsync();
                    await Assertions.Expect(opened.GetByText("Healthy").First).ToBeVisibleAsync();
                })
        );

        await streams.UntilOneIsLeftAsync().WaitAsync(HangLimit.Duration, TestContext.Current.CancellationToken);
    }

    /// <summary>
    /// Tracks the event streams that a browser has opened since this object was created and that are still open.
    /// </summary>
    private sealed class EventStreams
    {
        private readonly Lock _gate = new();
        private readonly TaskCompletionSource _isOne = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly HashSet<IRequest> _open = [];
        private bool _isWaiting;

        internal EventStreams(IBrowserContext context)
        {
            context.Request += (_, request) => Change(request, _open.Add);
            context.RequestFinished += (_, request) => Change(request, _open.Remove);
            context.RequestFailed += (_, request) => Change(request, _open.Remove);
        }

        internal Task UntilOneIsLeftAsync()
        {
            lock (_gate)
            {
                _isWaiting = true;
            }

            Judge();
            return _isOne.Task;
        }

        private void Change(IRequest request, Func<IRequest, bool> change)
        {
            if (request.Url.Contains("/api/v1/events", StringComparison.Ordinal))
            {
                lock (_gate)
                {
                    change(request);
                }

                Judge();
            }
        }

        private void Judge()
        {
            lock (_gate)
            {
                if (_isWaiting && _open.Count == 1)
                {
                    _isOne.TrySetResult();
                }
            }
        }
    }
}
