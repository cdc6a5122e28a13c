using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Graft.Network;

/// <summary>Explains why the other side's certificate is rejected, which TLS errors and alerts barely do.</summary>
internal static class CertificateCheck
{
    // Another authority with the same name, as each run of graft init creates, causes an invalid signature.
    private const X509ChainStatusFlags Untrusted =
        X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.NotSignatureValid;

    /// <summary>Makes a handshake report the reason for rejecting a client.</summary>
    /// <remarks>
    /// Accepts the same clients as <c>SslStream.VerifyRemoteCertificate</c> does without a callback: those without any
    /// policy error.
    /// </remarks>
    internal static SslServerAuthenticationOptions Observe(
        SslServerAuthenticationOptions options,
        Action<string> onRejected
    )
    {
        if (options.ClientCertificateRequired)
        {
            options.RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            {
                if (errors != SslPolicyErrors.None)
                {
                    onRejected(
                        certificate is null
                            ? "the client sent no certificate, but this node requires one"
                            : Explain("client", certificate, chain, errors)
                    );
                }

                return errors == SslPolicyErrors.None;
            };
        }

        return options;
    }

    /// <summary>Returns a callback that accepts a server without any policy error, and reports a rejection.</summary>
    internal static RemoteCertificateValidationCallback ForServer(
        string host,
        Action<TlsMismatch, string> onRejected
    ) =>
        (_, certificate, chain, errors) =>
        {
            if (errors == SslPolicyErrors.RemoteCertificateNameMismatch && certificate is X509Certificate2 named)
            {
                string names = LogText.Quote(
                    string.Join(", ", SocketNetwork.NamesOf(named).Distinct(StringComparer.Ordinal))
                );
                onRejected(TlsMismatch.WrongHost, $"the server certificate is valid for {names}, but not for {host}");
            }
            else if (errors != SslPolicyErrors.None && certificate is not null)
            {
                bool isUntrusted = Array.Exists(chain?.ChainStatus ?? [], static each =>
                    (each.Status & Untrusted) != 0
                );
                onRejected(
                    isUntrusted ? TlsMismatch.UntrustedCertificate : TlsMismatch.InvalidCertificate,
                    Explain("server", certificate, chain, errors)
                );
            }

            return errors == SslPolicyErrors.None;
        };

    private static string Explain(string side, X509Certificate certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        foreach (X509ChainElement element in chain?.ChainElements.AsEnumerable() ?? [])
        {
            if (element.ChainElementStatus is [_, ..] statuses)
            {
                return $"the {side} certificate {LogText.Quote(certificate.Subject)} "
                    + (
                        element.Certificate.Equals(certificate)
                            ? ""
                            : $"depends on {LogText.Quote(element.Certificate.Subject)}, which "
                    )
                    + string.Join(
                        ", and ",
                        statuses.Select(status => Explain(side, element.Certificate, status.Status))
                    );
            }
        }

        return $"the {side} certificate {LogText.Quote(certificate.Subject)} is invalid ({errors})";
    }

    private static string Explain(string side, X509Certificate2 certificate, X509ChainStatusFlags status) =>
        status switch
        {
            X509ChainStatusFlags.NotTimeValid => string.Create(
                CultureInfo.InvariantCulture,
                $"has expired or is not valid yet (valid from {certificate.NotBefore.ToUniversalTime():u} "
                    + $"until {certificate.NotAfter.ToUniversalTime():u})"
            ),
            X509ChainStatusFlags.UntrustedRoot or X509ChainStatusFlags.PartialChain =>
                $"is not signed by a trusted CA (its issuer is {LogText.Quote(certificate.Issuer)})",
            X509ChainStatusFlags.NotValidForUsage => $"lacks the extended key usage {side}Auth",
            _ => $"is invalid ({status})",
        };
}
