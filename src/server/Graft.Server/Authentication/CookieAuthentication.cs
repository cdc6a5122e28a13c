using System.Security.Cryptography;
using Graft.Consensus;
using Graft.Network;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Cookie authentication for browsers, and the login links that lead to a cookie (docs/internals/security.md, section
/// 9).
/// </summary>
/// <param name="authenticator">Authenticates logins.</param>
/// <param name="cluster">
/// The cluster id, used in the cookie name. Browsers send a host's cookies to all its ports, so two clusters need
/// different names.
/// </param>
/// <param name="revoked">The revoked cookies.</param>
/// <param name="time">The clock.</param>
internal sealed class CookieAuthentication(
    NodeAuthenticator authenticator,
    ClusterId cluster,
    RevokedSessions revoked,
    TimeProvider time
)
{
    /// <summary>The header that the console sends as CSRF protection. Pages from other origins can't send it.</summary>
    internal const string Header = "X-Graft";

    internal static readonly TimeSpan Lifetime = TimeSpan.FromHours(24);
    internal static readonly TimeSpan LinkLifetime = TimeSpan.FromMinutes(5);

    // Only authenticated users can create links, so this limit isn't reached in practice.
    private const int LinksMax = 10_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, DateTimeOffset> _used = [];

    private string Cookie { get; } = $"graft_{cluster}";

    /// <summary>Returns the caller that a request's cookie identifies, and the cookie's expiry.</summary>
    /// <returns>Null if the cookie is missing or invalid, or the request comes from a page of another origin.</returns>
    /// <exception cref="RequestRefusedException">
    /// The request may change something and lacks the console's header.
    /// </exception>
    internal (Caller Caller, DateTimeOffset Expires)? Identify(HttpRequest request)
    {
        if (
            request.Cookies[Cookie] is not { Length: > 0 } text
            || Check(text, isLink: false) is not var (caller, ticket)
            || request.Headers["Sec-Fetch-Site"].ToString() is not ("" or "same-origin" or "none")
        )
        {
            return null;
        }

        // A WebSocket request isn't safe: any operation can follow, and a page can't add a header to it.
        bool isSafe =
            (HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method))
            && !request.HttpContext.WebSockets.IsWebSocketRequest;
        return isSafe || IsOfConsole(request)
            ? (caller, ticket.Expires)
            : throw new RequestRefusedException(
                StatusCodes.Status403Forbidden,
                $"a request that uses cookie authentication and may change data must include the {Header} header"
            );
    }

    internal static bool IsOfConsole(HttpRequest request) => request.Headers.ContainsKey(Header);

    /// <summary>Starts a browser session by setting the cookie.</summary>
    /// <param name="context">The request.</param>
    /// <param name="caller">The authenticated user.</param>
    /// <param name="maxExpiry">The latest allowed expiry, or null for a full new lifetime.</param>
    internal DateTimeOffset Begin(HttpContext context, Caller caller, DateTimeOffset? maxExpiry = null)
    {
        DateTimeOffset now = time.GetUtcNow();
        DateTimeOffset expires = maxExpiry < now + Lifetime ? maxExpiry.Value : now + Lifetime;
        string ticket = Write(SessionTicket.New(isLink: false, caller.Login!, expires), caller);
        context.Response.Cookies.Append(Cookie, ticket, OptionsFor(context, expires - now));
        return expires;
    }

    /// <summary>Ends a browser session, which also invalidates any copy of its cookie.</summary>
    /// <returns>The revocation message for the other nodes, or null if there was no valid cookie.</returns>
    internal byte[]? End(HttpContext context)
    {
        // If the cookie can't be checked now, this throws, and the browser keeps the cookie for the next attempt.
        SessionTicket? ticket = Check(context.Request.Cookies[Cookie] ?? "", isLink: false)?.Ticket;
        context.Response.Cookies.Delete(Cookie, OptionsFor(context, null));
        return ticket is { } known ? revoked.Add(known.Number, known.Expires) : null;
    }

    /// <summary>Creates a login link ticket for an authenticated user.</summary>
    /// <param name="caller">The user that the link logs in.</param>
    /// <param name="sessionExpiry">
    /// The expiry of the session that creates the link, or null if the request has no session.
    /// </param>
    internal (string Ticket, DateTimeOffset Expires) NewLink(Caller caller, DateTimeOffset? sessionExpiry)
    {
        DateTimeOffset now = time.GetUtcNow();
        var link = SessionTicket.NewLink(caller.Login!, now + LinkLifetime, sessionExpiry ?? now + Lifetime);
        return (Write(link, caller), link.Expires);
    }

    /// <summary>Redeems a link ticket, which works only once on each node.</summary>
    /// <returns>
    /// The user and the session's expiry, or null if the ticket is invalid or was already used on this node.
    /// </returns>
    internal (Caller Caller, DateTimeOffset? Ends)? RedeemLink(string text)
    {
        if (Check(text, isLink: true) is not var (caller, ticket))
        {
            return null;
        }

        lock (_gate)
        {
            DateTimeOffset now = time.GetUtcNow();
            foreach (ulong expired in _used.Where(link => link.Value <= now).Select(static link => link.Key).ToArray())
            {
                _used.Remove(expired);
            }

            // A link created by an earlier version contains no session expiry.
            return _used.Count < LinksMax && _used.TryAdd(ticket.Number, ticket.Expires)
                ? (caller, ticket.Ends > now ? ticket.Ends : null)
                : null;
        }
    }

    private static CookieOptions OptionsFor(HttpContext context, TimeSpan? lifetime) =>
        new()
        {
            HttpOnly = true,
            SameSite = SameSiteMode.Strict,
            Secure = context.Request.IsHttps,
            MaxAge = lifetime,
            IsEssential = true,
        };

    private string Write(SessionTicket ticket, Caller caller) =>
        ticket.Write(authenticator.PageKeys[0], caller.ProvedBy!, caller.Rights);

    // A ticket is only reported as invalid while the accounts are current.
    private (Caller Caller, SessionTicket Ticket)? Check(string text, bool isLink)
    {
        (Caller Caller, SessionTicket Ticket)? valid = Verify(text, isLink);
        if (valid is null)
        {
            authenticator.EnsureAccountsLoaded(null);
        }

        return valid;
    }

    private (Caller Caller, SessionTicket Ticket)? Verify(string text, bool isLink)
    {
        if (
            SessionTicket.Read(text, out byte[] signature) is not { } ticket
            || ticket.IsLink != isLink
            || ticket.Expires <= time.GetUtcNow()
            || revoked.Has(ticket.Number, isLink ? null : ticket.Expires)
            || authenticator.Find(ticket.Kind, ticket.Name) is not { } verifier
            || authenticator.CallerOf(new Login(ticket.Kind, ticket.Name, 0), verifier) is not { } caller
        )
        {
            return null;
        }

        // There are several keys while the secret is being rotated.
        bool isSigned = false;
        foreach (byte[] key in authenticator.PageKeys)
        {
            isSigned |= CryptographicOperations.FixedTimeEquals(ticket.Sign(key, verifier, caller.Rights), signature);
        }

        return isSigned ? (caller, ticket) : null;
    }
}
