using Graft.Network;

namespace Graft;

/// <summary>
/// Decides what a node's port lacks. Beyond loopback, a node requires authentication and TLS, or an opt-out for each.
/// </summary>
/// <param name="LacksAuthentication">Whether the node needs a secret or the opt-out.</param>
/// <param name="LacksTls">Whether the node needs a certificate or the opt-out.</param>
internal readonly record struct PortProtection(bool LacksAuthentication, bool LacksTls)
{
    // An older release rejects unknown options but ignores unknown variables. An operator can therefore set these
    // before an upgrade, and still roll back.
    internal const string AllowAnonymousVariable = "GRAFT_ALLOW_ANONYMOUS";
    internal const string AllowNoTlsVariable = "GRAFT_ALLOW_NO_TLS";

    /// <summary>Checks a node that listens on a real socket.</summary>
    internal static PortProtection Check(NodeOptions options, bool hasAuthentication, bool hasTls) =>
        options.Listen.IsLoopback
            ? default
            : new(!hasAuthentication && !options.AllowAnonymousBeyondLoopback, !hasTls && !options.AllowNoTls);

    /// <summary>Whether an opt-out's variable is <c>true</c> or <c>1</c>. No other value opts out.</summary>
    internal static bool IsOptedOut(string variable) =>
        Environment.GetEnvironmentVariable(variable) is var text
        && (text == "1" || (bool.TryParse(text, out bool isOn) && isOn));

    /// <summary>Returns the error message for an application that embeds the node, or null if there is none.</summary>
    internal string? Describe(NodeAddress listen)
    {
        string authentication = LacksAuthentication
            ? " Without authentication, anyone who can connect has full access. Set SecretFile, or on a trusted "
                + $"network, set AllowAnonymousBeyondLoopback or the variable {AllowAnonymousVariable} to true."
            : "";
        string tls = LacksTls
            ? " Without TLS, all data crosses the network unencrypted. Set Tls, or on a trusted network, set "
                + $"AllowNoTls or the variable {AllowNoTlsVariable} to true."
            : "";
        return this == default ? null : $"Listen ({listen}) is reachable from other machines.{authentication}{tls}";
    }
}
