namespace Graft.Network;

/// <summary>The kind of credential. The values are part of the wire format.</summary>
public enum LoginKind : byte
{
    /// <summary>The cluster secret, used by a node or by an operator on a node's machine.</summary>
    Secret = 1,

    /// <summary>A user with a password.</summary>
    User = 2,

    /// <summary>An application with a token.</summary>
    Token = 3,
}
