using System.CommandLine;
using Graft.Server;

namespace Graft.Cli;

/// <summary>
/// The flags that list the host names and web origins from which a node accepts HTTP requests, and the hosts that it
/// may call.
/// </summary>
internal static class AllowFlags
{
    internal static readonly Option<string[]> Host = new("--allow-host")
    {
        Description = "Accept HTTP requests for this host name, or * for any. IP addresses are always accepted",
        HelpName = "name",
    };

    internal static readonly Option<string?> DatabaseDomain = new("--database-domain")
    {
        Description =
            "Let the host name NAME.DOMAIN of an HTTP request select the database NAME, as libSQL does; "
            + "none ignores host names",
        HelpName = "domain",
    };

    internal static readonly Option<string[]> Origin = new("--allow-origin")
    {
        Description = "Let web pages from this origin call the node (CORS), or * for any; may be repeated",
        HelpName = "url",
    };

    internal static readonly Option<string[]> WebhookHost = new("--webhook-host")
    {
        Description =
            "Allow webhook requests to this host; may be repeated. If you omit the port, all ports are allowed",
        HelpName = "host[:port]",
    };

    /// <exception cref="FailureException">An origin or the domain is malformed, and could never match.</exception>
    internal static void Apply(Invocation run, ServerOptions server)
    {
        foreach (string host in ListSetting.Read(run, Host, SettingCatalog.AllowHost).Items)
        {
            server.AllowedHosts.Add(host);
        }

        string? variable = run.Terminal.Variable(SettingCatalog.DatabaseDomain.Variable);
        if ((run.Typed.GetValue(DatabaseDomain) ?? variable) is { } domain)
        {
            server.DatabaseDomain = Server.DatabaseDomain.IsValid(domain)
                ? domain
                : throw Failure.Usage($"--database-domain: expected {Server.DatabaseDomain.Syntax}, found '{domain}'");
        }

        foreach (string host in ListSetting.Read(run, WebhookHost, SettingCatalog.WebhookHost).Items)
        {
            server.WebhookHosts.Add(host);
        }

        foreach (string origin in ListSetting.Read(run, Origin, SettingCatalog.AllowOrigin).Items)
        {
            server.AllowedOrigins.Add(
                origin == "*" || IsOrigin(origin)
                    ? origin
                    : throw Failure.Usage(
                        $"--allow-origin: expected an origin such as https://app.example, or *, found '{origin}'"
                    )
            );
        }
    }

    private static bool IsOrigin(string text) =>
        text.Contains("://", StringComparison.Ordinal)
        && !text.AsSpan().ContainsAny("*?#@")
        && Uri.TryCreate(text, UriKind.Absolute, out Uri? origin)
        && origin is { Host.Length: > 0, AbsolutePath: "/" };
}
