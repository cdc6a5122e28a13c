namespace Graft.Network;

/// <summary>A network that reads its TLS certificates from files.</summary>
internal interface ICertificateSource
{
    /// <summary>Whether TLS is configured, but connections without TLS are accepted too.</summary>
    bool AllowsPlain { get; }

    /// <summary>The keys in the node's chain and those of its authorities, or null if they don't decide.</summary>
    PeerTrust? Trust { get; }

    /// <summary>Returns why the files wouldn't work after a restart, or null if they would.</summary>
    /// <param name="host">The host name or IP address at which others reach this node.</param>
    /// <param name="now">The current time.</param>
    string? FindCertificateProblem(string host, DateTimeOffset now);
}
