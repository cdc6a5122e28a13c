using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Graft.Cli;

/// <summary>
/// Creates a private certificate authority and node certificates, for clusters that have no other CA.
/// </summary>
internal static class CertificateAuthority
{
    private const int AuthorityYears = 10;
    private const int NodeYears = 2;

    // Backdate certificates to allow for slow clocks.
    private static DateTimeOffset From(TimeProvider time) => time.GetUtcNow().AddHours(-1);

    /// <summary>Returns whether clients can match the text in a certificate against the host that they dial.</summary>
    internal static bool IsHost(string text)
    {
        if (IPAddress.TryParse(text, out IPAddress? address))
        {
            // The parser also accepts abbreviations, and would read 10.0.1 as 10.0.0.1.
            return address.AddressFamily == AddressFamily.InterNetworkV6 || address.ToString() == text;
        }

        // A wildcard must be the whole first label (RFC 9525, section 6.3). A numeric last label is a mistyped address.
        string[] labels = (text.StartsWith("*.", StringComparison.Ordinal) ? text[2..] : text).Split('.');
        return !labels[^1].All(char.IsAsciiDigit)
            && Array.TrueForAll(labels, static label =>
                label.Length > 0 && label.All(static each => char.IsLetterOrDigit(each) || each is '-' or '_')
            );
    }

    /// <summary>Creates a certificate authority, and returns the CA certificate and key in PEM format.</summary>
    internal static (string Certificate, string Key) Create(TimeProvider time)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=Graft cluster authority", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(
                certificateAuthority: true,
                hasPathLengthConstraint: true,
                pathLengthConstraint: 0,
                critical: true
            )
        );
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true)
        );
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        using X509Certificate2 authority = request.CreateSelfSigned(From(time), From(time).AddYears(AuthorityYears));
        return (authority.ExportCertificatePem() + "\n", key.ExportPkcs8PrivateKeyPem() + "\n");
    }

    /// <summary>Issues a node certificate, and returns the certificate and key in PEM format.</summary>
    /// <param name="authority">The CA certificate.</param>
    /// <param name="authorityKey">The CA's private key.</param>
    /// <param name="hosts">The host names and addresses that nodes and clients use to reach the node.</param>
    /// <param name="time">The clock.</param>
    /// <exception cref="CryptographicException">The CA certificate and key are invalid or don't match.</exception>
    internal static (string Certificate, string Key) Sign(
        string authority,
        string authorityKey,
        IReadOnlyList<string> hosts,
        TimeProvider time
    )
    {
        using X509Certificate2 signer = X509Certificate2.CreateFromPem(authority, authorityKey);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={hosts[0]}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        foreach (string host in hosts)
        {
            if (IPAddress.TryParse(host, out IPAddress? address))
            {
                names.AddIpAddress(address);
            }
            else
            {
                names.AddDnsName(host);
            }
        }

        request.CertificateExtensions.Add(names.Build());

        // RFC 5280, section 4.2.1.1, requires this extension, and strict clients such as Python 3.13 insist on it.
        if (signer.Extensions.OfType<X509SubjectKeyIdentifierExtension>().FirstOrDefault() is { } signerKey)
        {
            request.CertificateExtensions.Add(
                X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier(signerKey)
            );
        }

        // A node is both a TLS server and a TLS client.
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension(
                [new Oid("1.3.6.1.5.5.7.3.1"), new Oid("1.3.6.1.5.5.7.3.2")],
                critical: false
            )
        );
        DateTimeOffset end = From(time).AddYears(NodeYears);
        var last = new DateTimeOffset(signer.NotAfter);
        using X509Certificate2 signed = request.Create(
            signer,
            From(time),
            end < last ? end : last,
            RandomNumberGenerator.GetBytes(16)
        );
        return (signed.ExportCertificatePem() + "\n", key.ExportPkcs8PrivateKeyPem() + "\n");
    }
}
