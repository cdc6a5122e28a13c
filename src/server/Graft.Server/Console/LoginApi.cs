using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Network;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Logs browsers in and out, and reports the current user: <c>/api/v1/login</c>.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="logins">Authenticates HTTP requests.</param>
/// <param name="pages">Cookie authentication for browsers, or null if the console is off.</param>
internal sealed class LoginApi(ClusterView cluster, HttpLogins logins, CookieAuthentication? pages)
{
    // Long enough for a healthy member to respond.
    private static readonly TimeSpan MemberTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Returns the current user. An anonymous caller isn't an error, because the console needs to know whether to show
    /// the login form.
    /// </summary>
    internal async Task ReadAsync(RequestContext exchange) =>
        await RespondAsync(
            exchange,
            await logins.IdentifyObserverAsync(exchange.Http),
            logins.IsOn ? EndOf(exchange.Request) : null
        );

    /// <summary>Accepts a username and password, a token or a login link, and sets a session cookie.</summary>
    internal async Task BeginAsync(RequestContext exchange)
    {
        CookieAuthentication cookies = RequireConsole(exchange);
        if (!logins.IsOn)
        {
            await RespondAsync(exchange, Caller.Anybody, null);
            return;
        }

        Dictionary<string, string> fields = ReadTexts(await exchange.ReadBodyAsync());
        DateTimeOffset? ends = null;
        Caller? caller =
            fields.Count == 1 && fields.TryGetValue("link", out string? link) ? TakeLink(link)
            : fields.Count == 1 && fields.TryGetValue("token", out string? token)
                ? await logins.IdentifyAsync(exchange.Http, token)
            : fields.Count == 2
            && fields.TryGetValue("name", out string? name)
            && fields.TryGetValue("password", out string? password)
                ? await logins.IdentifyAsync(exchange.Http, name, password)
            : throw new RequestRefusedException(
                "the request body must contain either name and password, or token, or link"
            );
        if (caller is null)
        {
            await exchange.RespondAsync(
                StatusCodes.Status401Unauthorized,
                fields.ContainsKey("link")
                    ? "this login link has already been used or is more than five minutes old; "
                        + "run graft dashboard to create a new one"
                    : "invalid username, password or token"
            );
            return;
        }

        await RespondAsync(exchange, caller, cookies.Begin(exchange.Http, caller, ends));

        Caller? TakeLink(string ticket)
        {
            (Caller Caller, DateTimeOffset? Ends)? taken = cookies.RedeemLink(ticket);
            ends = taken?.Ends;
            return taken?.Caller;
        }
    }

    internal async Task EndAsync(RequestContext exchange)
    {
        if (RequireConsole(exchange).End(exchange.Http) is { } ended)
        {
            await cluster.Node.NotifyMembersAsync(ended, MemberTimeout, exchange.Aborted);
        }

        await RespondAsync(exchange, logins.IsOn ? null : Caller.Anybody, null);
    }

    /// <summary>
    /// Creates a login link with which the current user can continue on another node or in another browser.
    /// </summary>
    internal async Task LinkAsync(RequestContext exchange)
    {
        (string Ticket, DateTimeOffset Expires)? link = exchange.Caller.Login is null
            ? null
            : pages?.NewLink(exchange.Caller, EndOf(exchange.Request));
        await exchange.RespondJsonAsync(json =>
            JsonTree.Write(json, new JsonObject { ["link"] = link?.Ticket, ["expires"] = TextOf(link?.Expires) })
        );
    }

    /// <summary>
    /// Returns a challenge with which the next request can authenticate without sending the password.
    /// </summary>
    internal async Task ChallengeAsync(RequestContext exchange)
    {
        (LoginKind kind, string name) =
            exchange.Parameters.Find("token") is { } id ? (LoginKind.Token, id)
            : exchange.Parameters.Find("secret") is { } secret ? (LoginKind.Secret, secret)
            : (LoginKind.User, exchange.Parameters.Find("user") ?? "");
        if (Encoding.UTF8.GetByteCount(name) > Login.NameBytesMax)
        {
            throw new RequestRefusedException($"the name must not be longer than {Login.NameBytesMax} bytes");
        }

        exchange.SetHeader("Cache-Control", "no-store");
        HttpLogins selected = exchange.Database?.Logins ?? logins;
        (byte[] nonce, Verifier verifier) = await selected.ChallengeAsync(new Login(kind, name, 0), exchange.Aborted);
        await exchange.RespondJsonAsync(json =>
            JsonTree.Write(
                json,
                new JsonObject
                {
                    ["required"] = logins.IsOn,
                    ["nonce"] = Convert.ToBase64String(nonce),
                    ["salt"] = Convert.ToBase64String(verifier.Salt.Span),
                    ["iterations"] = verifier.Iterations,
                }
            )
        );
    }

    // Returns the session cookie's expiry, if the request authenticated with a cookie.
    private DateTimeOffset? EndOf(HttpRequest request) =>
        request.Headers.Authorization.Count > 0 ? null : pages?.Identify(request)?.Expires;

    private CookieAuthentication RequireConsole(RequestContext exchange) =>
        pages is null
            ? throw new RequestRefusedException(StatusCodes.Status403Forbidden, "the console is disabled on this node")
        : CookieAuthentication.IsOfConsole(exchange.Request) ? pages
        : throw new RequestRefusedException(
            StatusCodes.Status403Forbidden,
            $"this endpoint is for the browser console and requires the {CookieAuthentication.Header} header; "
                + "other clients must send credentials with each request"
        );

    private Task RespondAsync(RequestContext exchange, Caller? caller, DateTimeOffset? expires)
    {
        exchange.SetHeader("Cache-Control", "no-store");
        var permissions = new JsonArray([.. (caller?.Rights.Names ?? []).Select(static name => (JsonNode)name)]);
        return exchange.RespondJsonAsync(json =>
            JsonTree.Write(
                json,
                new JsonObject
                {
                    ["required"] = logins.IsOn,
                    ["name"] = logins.IsOn ? caller?.Name : null,
                    ["permissions"] = permissions,
                    ["admin"] = caller?.Rights.IsAdministrator ?? false,
                    ["read_only"] = cluster.Options.ConsoleMode == ConsoleMode.ReadOnly,
                    ["expires"] = TextOf(expires),
                    ["cluster"] = caller is null ? null : cluster.Node.Cluster.ToString(),
                    ["node"] = caller is null ? null : cluster.Node.Id.ToString(),
                    ["node_name"] = caller is null ? null : cluster.Node.Name,
                    ["version"] = NodeHealthCollector.Version,
                    ["application"] = caller is not null && cluster.HasApplication,
                }
            )
        );
    }

    private static Dictionary<string, string> ReadTexts(ReadOnlyMemory<byte> body)
    {
        var texts = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (JsonProperty member in JsonTree.ReadObject(body)?.EnumerateObject() ?? default)
        {
            texts[member.Name] = member.Value.ValueKind == JsonValueKind.String ? member.Value.GetString()! : "";
        }

        return texts;
    }

    private static string? TextOf(DateTimeOffset? time) =>
        time?.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
