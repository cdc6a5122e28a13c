using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Graft.Network;

/// <summary>Explains why a client's certificate is rejected. A TLS alert gives the client almost no detail.</summary>
internal static class ClientCertificateCheck
{
    /// <summary>Makes a handshake report the reason for a rejection.</summary>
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
                    onRejected(Explain(certificate, chain, errors));
                }

                return errors == SslPolicyErrors.None;
            };
        }

        return options;
    }

    private static string Explain(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (certificate is null)
        {
            return "the client sent no certificate, but this node requires one";
        }

        foreach (X509ChainElement element in chain?.ChainElements.AsEnumerable() ?? [])
        {
            if (element.ChainElementStatus is [_, ..] statuses)
            {
                return $"the client certificate {LogText.Quote(certificate.Subject)} "
                    + (
                        element.Certificate.Equals(certificate)
                            ? ""
                            : $"depends on {LogText.Quote(element.Certificate.Subject)}, which "
                    )
                    + string.Join(", and ", statuses.Select(status => Explain(element.Certificate, status.Status)));
            }
        }

        return $"the client certificate {LogText.Quote(certificate.Subject)} is invalid ({errors})";
    }

    private static string Explain(X509Certificate2 certificate, X509ChainStatusFlags status) =>
        status switch
        {
            X509ChainStatusFlags.NotTimeValid => string.Create(
                CultureInfo.InvariantCulture,
                $"has expired or is not valid yet (valid from {certificate.NotBefore.ToUniversalTime():u} "
                    + $"until {certificate.NotAfter.ToUniversalTime():u})"
            ),
            X509ChainStatusFlags.UntrustedRoot or X509ChainStatusFlags.PartialChain =>
                $"is not signed by a trusted CA (its issuer is {LogText.Quote(certificate.Issuer)})",
            X509ChainStatusFlags.NotValidForUsage => "lacks the extended key usage clientAuth",
            _ => $"is invalid ({status})",
        };
}
