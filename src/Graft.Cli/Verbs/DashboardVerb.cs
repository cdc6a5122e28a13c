using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;
using Graft.Network;
using Graft.Server;

namespace Graft.Cli;

/// <summary><c>graft dashboard</c>: prints the console's URL, including a login link.</summary>
internal static class DashboardVerb
{
    private const string Page = "ui/";

    // A browser that isn't already running takes a few seconds to load its first page.
    private static readonly TimeSpan BrowserStart = TimeSpan.FromSeconds(10);

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var opens = new Option<bool>("--open") { Description = "Open it in the browser, too" };
        return verbs.With(
            new GraftVerb("dashboard", "Print the address of the console", VerbGroup.Start)
            {
                Aliases = { "console" },
                Options = { opens },
                Examples = ["graft dashboard", "graft dashboard --open"],
                Remarks =
                [
                    "Every node has the same console. If your cluster asks for logins, open the",
                    "address within five minutes. It logs your browser in once, as the command's",
                    "user. graft console does the same.",
                ],
            },
            async (run, cancellation) =>
            {
                using var http = new NodeHttp(run, run.Seeds.Addresses);
                bool isServed = await IsServedAsync(http, cancellation);
                string? link = isServed ? await FindLinkAsync(run, http, cancellation) : null;
                string root = $"{(run.Tls is null ? "http" : "https")}://{http.Node}/";
                string address = $"{root}{Page}{(link is null ? "" : $"#/login?t={link}")}";
                await run.Terminal.Out.WriteAsync(run.IsJson ? JsonText.OfKind("Dashboard", json =>
                        {
                            json.WriteString("url", address);
                            json.WriteBoolean("served", isServed);
                        }) : $"{address}\n");
                if (!isServed)
                {
                    run.Inform(
                        $"{http.Node} was started with --ui off, or with an older version. "
                            + $"In a terminal: {run.Terminal.Name} status --watch"
                    );
                }
                else if (run.Typed.GetValue(opens))
                {
                    await OpenAsync(run, address, hasLogin: link is not null, cancellation);
                }

                return 0;
            }
        );
    }

    private static async Task<bool> IsServedAsync(NodeHttp http, CancellationToken cancellation)
    {
        try
        {
            using HttpResponseMessage answer = await http.SendAsync(
                HttpMethod.Get,
                Page,
                null,
                cancellation,
                needsLogin: false
            );
            return true;
        }
        catch (FailureException refused) when (refused.Failure.Code is FailureCode.Incompatible or FailureCode.Auth)
        {
            // An older node demands authentication before reporting that the page doesn't exist.
            return false;
        }
    }

    // Returns null if no authentication is required, or if the console must prompt for credentials.
    private static async Task<string?> FindLinkAsync(Invocation run, NodeHttp http, CancellationToken cancellation)
    {
        if (run.Credential is { Kind: LoginKind.Secret })
        {
            return ConsoleLink.OfSecret(SecretText.ReadFile(run.SecretFile!), run.Terminal.Time.GetUtcNow());
        }

        try
        {
            using HttpResponseMessage answer = await http.SendAsync(
                HttpMethod.Post,
                "api/v1/login/link",
                null,
                cancellation
            );
            using JsonDocument made = JsonDocument.Parse(await answer.Content.ReadAsStringAsync(cancellation));
            return made.RootElement.GetProperty("link").GetString();
        }
        catch (FailureException refused)
            when (run.Credential is null && refused.Failure.Code is FailureCode.Auth or FailureCode.NoQuorum)
        {
            return null;
        }
    }

    private static async Task OpenAsync(Invocation run, string address, bool hasLogin, CancellationToken cancellation)
    {
        try
        {
            using LoginPage? page = hasLogin
                ? LoginPage.Write(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), address)
                : null;
            var opening = new ProcessStartInfo(page?.Path ?? address) { UseShellExecute = true };
            using Process? browser = Process.Start(opening);
            await (page is null ? Task.CompletedTask : Task.Delay(BrowserStart, run.Terminal.Time, cancellation));
        }
        catch (OperationCanceledException)
        {
            // Ctrl+C: the user chose not to wait any longer for the browser.
        }
        catch (Exception missing)
            when (missing is Win32Exception or InvalidOperationException or IOException or UnauthorizedAccessException)
        {
            run.Inform("no browser could be opened here; copy the address");
        }
    }
}
