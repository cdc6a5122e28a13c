using Graft.Network;

namespace Graft.Sqlite;

/// <summary>
/// An API token. An application that presents the token acts as the owning account, with that account's permissions.
/// </summary>
/// <param name="Id">The token's id, which is the first part of the token string.</param>
/// <param name="User">The account that owns the token.</param>
/// <param name="Note">A description supplied when the token was created.</param>
/// <param name="Expires">
/// The expiration time, by the clock of the node that checks the token. Null for no expiration.
/// </param>
/// <param name="Secret">The verifier of the token's secret. Null or redacted in lists returned to clients.</param>
public sealed record AccountToken(string Id, string User, string Note, DateTimeOffset? Expires, Verifier? Secret);
