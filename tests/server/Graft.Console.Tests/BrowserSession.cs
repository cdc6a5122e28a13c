using System.Collections.Concurrent;
using Deque.AxeCore.Commons;
using Microsoft.Playwright;

namespace Graft.Pages.Tests;

/// <summary>
/// A browser session on the console. Disposing it fails the test if the browser reported an unexpected error.
/// </summary>
internal sealed class BrowserSession : IAsyncDisposable
{
    private const string NameOf = """
        at => (at.getAttribute('aria-label') ?? at.labels?.[0]?.innerText ?? at.innerText ?? '')
          .trim().replace(/\s+/g, ' ')
        """;

    private static readonly string[] ColourRules = ["color-contrast"];

    private readonly ConcurrentQueue<string> _errors = new();

    private BrowserSession(IBrowserContext context, Uri root, IPage page) =>
        (Context, Root, Page) = (context, root, page);

    internal IPage Page { get; }

    internal IBrowserContext Context { get; }

    /// <summary>The console's base URL, with a trailing slash.</summary>
    internal Uri Root { get; }

    /// <summary>Matches the errors that the test expects, such as those from an unreachable node.</summary>
    internal Func<string, bool> Expects { get; set; } = static _ => false;

    internal static async Task<BrowserSession> BeginAsync(IBrowserContext context, Uri root)
    {
        var visit = new BrowserSession(context, root, await context.NewPageAsync());

        // The console must work without internet access.
        context.Request += (_, request) =>
        {
            if (new Uri(request.Url) is { Scheme: "http" or "https" } asked && asked.Host != root.Host)
            {
                visit._errors.Enqueue($"The page asks for {asked}.");
            }
        };
        visit.Watch(visit.Page);
        await visit.Page.GotoAsync(root.ToString());
        return visit;
    }

    /// <summary>Navigates to another console page, and waits for its heading and data.</summary>
    internal async Task GoAsync(string place, string heading)
    {
        // The previous page may have the same heading, so wait until the browser has rendered the new route.
        const string Script = """
            async place => {
              const heard = new Promise(done => addEventListener('hashchange', done, { once: true }));
              location.hash = place;
              await heard;
              for (let frame = 0; frame < 3; frame++) {
                await new Promise(requestAnimationFrame);
              }
            }
            """;
        if (!Page.Url.EndsWith(place, StringComparison.Ordinal))
        {
            await Page.EvaluateAsync(Script, place);
        }

        await Assertions.Expect(Heading(heading)).ToBeVisibleAsync();
        await Assertions.Expect(Page.Locator("main [aria-busy=true]")).ToHaveCountAsync(0);
    }

    internal ILocator Heading(string name) => Page.GetByRole(AriaRole.Heading, new() { Name = name, Level = 1 });

    internal ILocator Button(string name) => Page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    internal ILocator Link(string name) => Page.GetByRole(AriaRole.Link, new() { Name = name, Exact = true }).First;

    internal ILocator Editor => Page.GetByRole(AriaRole.Textbox, new() { Name = "SQL" });

    /// <summary>Runs a script on the SQL page.</summary>
    internal async Task RunAsync(string sql)
    {
        await Editor.FillAsync(sql);
        await Page.Locator("#run").ClickAsync();
    }

    /// <summary>Returns by how many pixels the page or its dialog scrolls sideways.</summary>
    internal Task<int> MeasureOverflowAsync() =>
        Page.EvaluateAsync<int>(
            """
            () => Math.max(...[document.documentElement, ...document.querySelectorAll('dialog[open]')]
              .map(each => each.scrollWidth - each.clientWidth))
            """
        );

    /// <summary>Presses keys in sequence.</summary>
    internal async Task PressAsync(params string[] keys)
    {
        foreach (string key in keys)
        {
            await Page.Keyboard.PressAsync(key);
        }
    }

    /// <summary>Waits for a control, focuses it using only the Tab key, and presses a key on it.</summary>
    internal async Task TabToAsync(string name, string key)
    {
        await WaitForControlAsync(name);
        var passed = new List<string>();
        while (passed.Count < 80)
        {
            await Page.Keyboard.PressAsync("Tab");
            passed.Add(await Page.EvaluateAsync<string>($"() => ({NameOf})(document.activeElement)"));
            if (passed[^1] == name)
            {
                await Page.Keyboard.PressAsync(key);
                return;
            }
        }

        Assert.Fail($"The tab key doesn't lead to {name}, but to {string.Join(", ", passed)}.");
    }

    /// <summary>Returns the serious and critical accessibility violations on the current page.</summary>
    /// <param name="areColours">Whether to check only colour contrast.</param>
    internal async Task<string[]> FindBarriersAsync(bool areColours = false)
    {
        // Deque.AxeCore.Playwright would load the script twice for each check, once in another tab.
        if (!await Page.EvaluateAsync<bool>("() => 'axe' in window"))
        {
            await Page.EvaluateAsync(new BundledAxeScriptProvider().GetScript());
        }

        return await Page.EvaluateAsync<string[]>(
            """
            async rules => (await axe.run({ resultTypes: ['violations'], ...rules })).violations
              .filter(found => ['serious', 'critical'].includes(found.impact))
              .map(found => `${location.hash}: ${found.help} ${found.nodes.map(node => node.html).join('; ')}`)
            """,
            areColours ? new { runOnly = ColourRules } : new object()
        );
    }

    /// <summary>Opens another tab in the same browser context.</summary>
    internal async Task<IPage> OpenTabAsync()
    {
        IPage tab = await Context.NewPageAsync();
        Watch(tab);
        await tab.GotoAsync(Root.ToString());
        return tab;
    }

    public async ValueTask DisposeAsync()
    {
        await Context.DisposeAsync();
        string[] unexpected = [.. _errors.Where(error => !Expects(error))];
        Assert.True(unexpected.Length == 0, $"The browser reported:\n{string.Join('\n', unexpected)}");
    }

    private async Task WaitForControlAsync(string name)
    {
        try
        {
            // The controls behind a dialog are visible, but can't be focused.
            await Page.WaitForFunctionAsync(
                $$"""
                name => [...(document.querySelector('dialog[open]') ?? document)
                  .querySelectorAll('a[href], button, input, select, textarea, [tabindex="0"]')]
                  .some(each => !each.disabled && each.checkVisibility() && ({{NameOf}})(each) === name)
                """,
                name
            );
        }
        catch (TimeoutException timeout)
        {
            string text = await Page.EvaluateAsync<string>("() => document.body.innerText");
            throw new TimeoutException($"{Page.Url} has no enabled control '{name}'. Its text is:\n{text}", timeout);
        }

        // A new page or a closed dialog moves the focus within two frames.
        await Page.EvaluateAsync("() => new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))");
    }

    private void Watch(IPage page)
    {
        page.Console += (_, message) =>
        {
            if (message.Type is "error" or "warning")
            {
                _errors.Enqueue($"{message.Text} ({message.Location})");
            }
        };
        page.PageError += (_, error) => _errors.Enqueue(error);
    }
}
