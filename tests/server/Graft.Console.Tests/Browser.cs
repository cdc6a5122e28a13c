using Graft.Pages.Tests;
using Graft.Testing;
using Microsoft.Playwright;

[assembly: AssemblyFixture(typeof(Browser))]

namespace Graft.Pages.Tests;

/// <summary>The locally installed Chromium, in headless mode. All tests share it, each with its own profile.</summary>
/// <remarks>Set <c>GRAFT_CHROMIUM</c> to the executable. Otherwise it is searched for on the path.</remarks>
public sealed class Browser : IAsyncLifetime
{
    private const string Setting = "GRAFT_CHROMIUM";

    private static readonly float Patience = (float)HangLimit.Duration.TotalMilliseconds;
    private static readonly string[] Names = ["chromium", "chromium-browser", "google-chrome", "chrome", "chrome.exe"];

    // Raises the console's request timeouts, in the browser and on the server, to the hang limit. Timers of less than
    // ten seconds are unchanged. They only delay or repeat work, such as opening the event stream.
    private static readonly string WithoutRequestTimeouts = $$"""
        {
          const { setTimeout, fetch } = window;
          const limit = parseInt('{{HangLimit.Argument}}') * 1000;
          window.setTimeout = (act, delay, ...rest) => setTimeout(act, delay >= 10000 ? limit : delay, ...rest);
          window.fetch = (url, options) =>
            fetch(String(url).replace(/(?<=[?&](db_)?timeout=)\d+s(?=&|$)/g, '{{HangLimit.Argument}}'), options);
        }
        """;

    private IPlaywright? _driver;
    private IBrowser? _browser;

    /// <summary>Starts Chromium, if it is installed.</summary>
    public async ValueTask InitializeAsync()
    {
        if (Find() is { } program)
        {
            Assertions.SetDefaultExpectTimeout(Patience);
            _driver = await Playwright.CreateAsync();
            _browser = await _driver.Chromium.LaunchAsync(new() { ExecutablePath = program, Timeout = Patience });
        }
    }

    /// <summary>Opens a page. The test is skipped on a machine without Chromium.</summary>
    internal async Task<BrowserSession> OpenAsync(Uri address, bool isDark = false, int width = 1280)
    {
        Prerequisite.Require(
            _browser is not null,
            $"There's no Chromium on the path. Install it, or name its program in {Setting}."
        );
        IBrowserContext context = await _browser.NewContextAsync(
            new()
            {
                ColorScheme = isDark ? ColorScheme.Dark : ColorScheme.Light,
                ReducedMotion = ReducedMotion.Reduce,
                ViewportSize = new() { Width = width, Height = 800 },
            }
        );
        context.SetDefaultTimeout(Patience);
        await context.AddInitScriptAsync(WithoutRequestTimeouts);
        return await BrowserSession.BeginAsync(context, new Uri(address, "ui/"));
    }

    /// <summary>Closes Chromium.</summary>
    public async ValueTask DisposeAsync()
    {
        await (_browser?.DisposeAsync() ?? default);
        _driver?.Dispose();
    }

    private static string? Find() =>
        Environment.GetEnvironmentVariable(Setting) is { Length: > 0 } named
            ? named
            : (Environment.GetEnvironmentVariable("PATH") ?? "")
                .Split(Path.PathSeparator)
                .SelectMany(static folder => Names.Select(name => Path.Join(folder, name)))
                .FirstOrDefault(File.Exists);
}
