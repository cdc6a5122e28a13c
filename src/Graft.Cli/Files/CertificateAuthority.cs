using System.Net;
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
