namespace Graft.Network;

/// <summary>
/// The identity that the dialing side claims, and proves when challenged (docs/internals/security.md).
/// </summary>
/// <param name="Kind">The kind of credential.</param>
/// <param name="Name">
/// The user name, or the id of the token or secret. Must be non-empty and at most <see cref="NameBytesMax"/> bytes of
/// UTF-8.
/// </param>
/// <param name="Nonce">A random value that the dialing side generates for this connection.</param>
public sealed record Login(LoginKind Kind, string Name, UInt128 Nonce)
{
    /// <summary>The maximum length of a name, in UTF-8 bytes.</summary>
    public const int NameBytesMax = 128;
}
