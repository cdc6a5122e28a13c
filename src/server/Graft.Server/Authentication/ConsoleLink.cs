using Graft.Network;

namespace Graft.Server;

/// <summary>Creates login links for the web console.</summary>
internal static class ConsoleLink
{
    /// <summary>Creates a login link for an operator who has the cluster secret. Doesn't contact any node.</summary>
    /// <param name="secret">The cluster secret.</param>
    /// <param name="now">
    /// The current time. The link is valid for five minutes and can be used once on each node.
    /// </param>
    /// <returns>The ticket to append to <c>/ui/#/login?t=</c>.</returns>
    /// <exception cref="ArgumentException">The secret is too short.</exception>
    public static string OfSecret(string secret, DateTimeOffset now)
    {
        var login = new Login(LoginKind.Secret, Credential.OfSecret(secret).Name, 0);
        return SessionTicket
            .NewLink(login, now + CookieAuthentication.LinkLifetime, now + CookieAuthentication.Lifetime)
            .Write(SessionTicket.KeyOf(secret), Verifier.OfSecret(secret), NodeAuthenticator.All);
    }
}
