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
    /// its login form.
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
        CookieAuthentication open = RequireConsole(exchange);
        if (!logins.IsOn)
        {
            await RespondAsync(exchange, Caller.Anybody, null);
            return;
        }

        Dictionary<string, string> said = ReadTexts(await exchange.ReadBodyAsync());
        DateTimeOffset? ends = null;
        Caller? caller =
            said.Count == 1 && said.TryGetValue("link", out string? link) ? TakeLink(link)
            : said.Count == 1 && said.TryGetValue("token", out string? token)
                ? await logins.IdentifyAsync(exchange.Http, token)
            : said.Count == 2
            && said.TryGetValue("name", out string? name)
            && said.TryGetValue("password", out string? word)
                ? await logins.IdentifyAsync(exchange.Http, name, word)
            : throw new RequestRefusedException("the body has name and password, or token, or link");
        if (caller is null)
        {
            await exchange.RespondAsync(
                StatusCodes.Status401Unauthorized,
                said.ContainsKey("link")
                    ? "this link was used already, or is older than five minutes; graft dashboard makes another one"
                    : "there is no such login, or it has another password"
            );
            return;
        }

        await RespondAsync(exchange, caller, open.Begin(exchange.Http, caller, ends));

        Caller? TakeLink(string ticket)
        {
            (Caller Caller, DateTimeOffset? Ends)? taken = open.RedeemLink(ticket);
            ends = taken?.Ends;
            return taken?.Caller;
        }
    }

    internal async Task EndAsync(RequestContext exchange)
    {
        if (RequireConsole(exchange).End(exchange.Http) is { } ended)
        {
            await cluster.Node.TellMembersAsync(ended, MemberTimeout, exchange.Aborted);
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
            throw new RequestRefusedException($"a name has up to {Login.NameBytesMax} bytes");
        }

        exchange.SetHeader("Cache-Control", "no-store");
        (byte[] nonce, Verifier verifier) = await logins.ChallengeAsync(new Login(kind, name, 0), exchange.Aborted);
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
            ? throw new RequestRefusedException(
                StatusCodes.Status403Forbidden,
                "the console of this node is switched off"
            )
        : CookieAuthentication.IsOfConsole(exchange.Request) ? pages
        : throw new RequestRefusedException(
            StatusCodes.Status403Forbidden,
            $"this is for browsers, and needs the header {CookieAuthentication.Header}; "
                + "others send their login with each request"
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
                    ["node_name"] = caller is null ? null : cluster.Options.Name,
                    ["version"] = NodeHealthCollector.Version,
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
