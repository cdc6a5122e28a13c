namespace Graft.Network;

/// <summary>Explains a <see cref="TlsMismatch"/> in terms of the settings that a kind of client has.</summary>
/// <param name="Enable">How to turn on TLS.</param>
/// <param name="Disable">How to turn off TLS.</param>
/// <param name="Authority">The setting for the CA file.</param>
/// <param name="Certificate">The setting for the client certificate.</param>
internal sealed record TlsAdvice(string Enable, string Disable, string Authority, string Certificate)
{
    internal static readonly TlsAdvice ForOptions = new(
        "set SocketNetworkOptions.Tls",
        "leave SocketNetworkOptions.Tls null",
        "TlsOptions.AuthorityPath",
        "TlsOptions.CertificatePath"
    );

    /// <summary>Returns the cause and the remedy, in lower case and without periods.</summary>
    internal (string Cause, string Remedy) Explain(TlsMismatch mismatch) =>
        mismatch switch
        {
            TlsMismatch.NodeRequiresTls => ("the node requires TLS, but this client doesn't use it", Enable),
            TlsMismatch.NodeHasNoTls => ("this client uses TLS, but the node doesn't", Disable),
            TlsMismatch.UntrustedCertificate => (
                "the node's TLS certificate isn't trusted",
                $"specify its certificate authority with {Authority}"
            ),
            TlsMismatch.WrongHost => (
                "the node's TLS certificate is for another host",
                "connect to a name or address that the certificate lists, or issue a certificate for this host"
            ),
            TlsMismatch.NoClientCertificate => (
                "the node requires a TLS client certificate",
                $"specify one with {Certificate}"
            ),
            TlsMismatch.InvalidCertificate => (
                "the node's TLS certificate has expired or is invalid",
                "check this machine's clock, and renew the certificate"
            ),
            TlsMismatch.UnreadableFile => (
                "this client can't load its TLS files",
                "check the paths and permissions of the CA file, the certificate and the key"
            ),
        };

    /// <summary>Returns advice for a call that reached no node, or null if no error points to TLS.</summary>
    /// <remarks>
    /// Releases up to 0.5.0 close a connection that lacks TLS, and all releases close one whose client certificate they
    /// reject. That is no proof of a mismatch, because a starting node and a proxy without a backend do the same.
    /// </remarks>
    internal string? Suggest(IOException[] connectErrors, bool usesTls) =>
        connectErrors.OfType<TlsMismatchException>().FirstOrDefault() is { } failed
        && Explain(failed.Mismatch) is var (cause, remedy)
            ? $"{cause}: {remedy}"
        : !Array.Exists(connectErrors, static error => error is HandshakeClosedException) ? null
        : usesTls ? $"if the node requires a client certificate, specify one that it trusts with {Certificate}"
        : $"if the node uses TLS, {Enable}";
}
