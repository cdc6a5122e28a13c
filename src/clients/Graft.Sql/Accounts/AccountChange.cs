using Graft.Network;

namespace Graft.Sqlite;

/// <summary>A change to the accounts. It applies only if the account list is still at the expected revision.</summary>
/// <param name="Expected">The expected <see cref="AccountList.Revision"/>.</param>
internal abstract record AccountChange(ulong Expected)
{
    /// <summary>Creates or updates an account.</summary>
    /// <param name="Expected">The expected revision of the account list.</param>
    /// <param name="Name">The account's name.</param>
    /// <param name="Rights">The account's new permissions.</param>
    /// <param name="Password">The verifier of a new password, or null to keep the current one.</param>
    public sealed record Put(ulong Expected, string Name, AccountRights Rights, Verifier? Password)
        : AccountChange(Expected);

    /// <summary>Removes an account and its tokens.</summary>
    /// <param name="Expected">The expected revision of the account list.</param>
    /// <param name="Name">The account's name.</param>
    public sealed record Remove(ulong Expected, string Name) : AccountChange(Expected);

    /// <summary>Adds a token.</summary>
    /// <param name="Expected">The expected revision of the account list.</param>
    /// <param name="Token">The token, including the verifier of the secret.</param>
    public sealed record AddToken(ulong Expected, AccountToken Token) : AccountChange(Expected);

    /// <summary>Revokes a token.</summary>
    /// <param name="Expected">The expected revision of the account list.</param>
    /// <param name="Id">The token's id.</param>
    public sealed record RevokeToken(ulong Expected, string Id) : AccountChange(Expected);
}
