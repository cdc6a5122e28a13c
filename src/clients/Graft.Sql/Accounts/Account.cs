using Graft.Network;

namespace Graft.Sqlite;

/// <summary>A user account, replicated to every node.</summary>
/// <param name="Name">The username.</param>
/// <param name="Rights">The account's permissions.</param>
/// <param name="Password">
/// The password verifier, or null if the account authenticates only with tokens. Never disclosed to clients.
/// </param>
public sealed record Account(string Name, AccountRights Rights, Verifier? Password)
{
    /// <summary>The maximum length of a name, in UTF-8 bytes.</summary>
    public const int NameBytesMax = Login.NameBytesMax;
}
