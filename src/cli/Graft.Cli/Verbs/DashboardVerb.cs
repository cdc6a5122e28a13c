using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;
using Graft.Network;
using Graft.Server;

namespace Graft.Cli;

/// <summary>
/// <c>graft dashboard</c>: prints the console's URL, with a login link if one is needed and available.
/// </summary>
internal static class DashboardVerb
{
    private const string Page = "ui/";

    // A browser that isn't already running takes a few seconds to load its first page.
    private static readonly TimeSpan BrowserStart = TimeSpan.FromSeconds(10);

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var opens = new Option<bool>("--open") { Description = "Also open the URL in a browser" };
        return verbs.With(
            new GraftVerb("dashboard", "Print the URL of the web console", VerbGroup.Start)
            {
                Aliases = { "console" },
                Options = { opens },
                Examples = ["graft dashboard", "graft dashboard --open"],
                Remarks =
                [
                    "Every node serves the same console. If the cluster requires authentication, the",
                    "URL logs you in as your user. Such a URL works only once on each node, and",
                    "expires after five minutes.",
                    "graft console is an alias of this command.",
                ],
            },
            async (run, cancellation) =>
            {
                await Connection.CheckDatabaseAsync(run, cancellation);

                // The console logs in to the default database.
                string query = run.Selection.CheckedName is { } database ? $"?db={database}" : "";
                run = run.ForDatabase(null);
                using var http = new NodeHttp(run, run.Seeds.Addresses);
                bool isServed = await IsServedAsync(http, cancellation);
                string? link = isServed ? await FindLinkAsync(run, http, cancellation) : null;
                string root = $"{(run.Tls is null ? "http" : "https")}://{http.Node}/";
                string address = $"{root}{Page}{query}{(link is null ? "" : $"#/login?t={link}")}";
                if (run.IsJson)
                {
                    await run.Terminal.PrintAsync(JsonText.OfKind("Dashboard", json =>
                        {
                            json.WriteString("url", address);
                            json.WriteBoolean("served", isServed);
                        }));
                }
                else
                {
                    await run.Terminal.PrintAsync($"{address}\n");
                }

                if (!isServed)
                {
                    run.Inform(
                        $"{http.Node} does not serve the console: the node was started with --ui off. "
                            + "To monitor the cluster in a terminal, run: "
                            + $"{run.Terminal.Name} status --watch"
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
            using HttpResponseMessage response = await http.SendAsync(
                HttpMethod.Get,
                Page,
                null,
                cancellation,
                needsLogin: false
            );
            return true;
        }
        catch (FailureException exception) when (exception.Failure.Code is FailureCode.Incompatible or FailureCode.Auth)
        {
            // A node requires authentication before it reports that the page doesn't exist.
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
            using HttpResponseMessage response = await http.SendAsync(
                HttpMethod.Post,
                "api/v1/login/link",
                null,
                cancellation
            );
            using JsonDocument document = JsonDocument.Parse(await response.Content.ReadAsStringAsync(cancellation));
            return document.RootElement.GetProperty("link").GetString();
        }
        catch (FailureException exception)
            when (run.Credential is null && exception.Failure.Code is FailureCode.Auth or FailureCode.NoQuorum)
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
        catch (Exception exception)
            when (exception is Win32Exception or InvalidOperationException or IOException or UnauthorizedAccessException
            )
        {
            run.Inform("could not open a browser; open the URL manually");
        }
    }
}
