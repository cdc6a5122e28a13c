namespace Graft.Network;

/// <summary>
/// TLS options, with certificates specified by file path. A changed file takes effect at the next handshake, and
/// existing connections stay open.
/// </summary>
/// <remarks>
/// If the files have never been loaded successfully, every handshake fails with an <see cref="IOException"/>. If a
/// reload fails, the previous certificates stay in use and the failure is reported.
/// </remarks>
public sealed record TlsOptions
{
    /// <summary>
    /// The path of this side's certificate: a PEM file with the certificate followed by its chain, or a PFX file that
    /// includes the key. Null for a client that presents no certificate.
    /// </summary>
    public string? CertificatePath { get; init; }

    /// <summary>
    /// The path of the private key for a PEM certificate. Null if the key is in the certificate file or the certificate
    /// is a PFX file.
    /// </summary>
    public string? KeyPath { get; init; }

    /// <summary>The password of the PFX file, or null for a file without a password.</summary>
    public string? Password { get; init; }

    /// <summary>
    /// The path of a PEM file with the certificate authorities trusted to sign the other side's certificate. Null to
    /// use the system's trust store.
    /// </summary>
    public string? AuthorityPath { get; init; }

    /// <summary>
    /// Whether to use mutual TLS. Clients must then present a certificate from a trusted authority, and
    /// <see cref="IConnection.PeerNames"/> contains the names in that certificate.
    /// </summary>
    public bool RequiresClientCertificate { get; init; }

    /// <summary>
    /// Whether to allow plaintext while migrating a running cluster to TLS. Listeners accept both, and dialers fall
    /// back to plaintext if the server has no TLS. While this is set, a man in the middle can downgrade every
    /// connection. Cannot be combined with <see cref="RequiresClientCertificate"/>.
    /// </summary>
    public bool AllowsPlain { get; init; }

    /// <summary>
    /// The name that the server's certificate must contain, or null to use the host of the dialed address.
    /// </summary>
    public string? ServerName { get; init; }
}
