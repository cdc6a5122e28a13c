namespace Graft.Network;

/// <summary>A dialed connection that may use TLS.</summary>
internal interface ITlsClientConnection
{
    /// <summary>Whether the server requested a client certificate, and this side has none.</summary>
    bool LacksRequestedCertificate { get; }
}
