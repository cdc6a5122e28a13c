using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>A certificate and its key, which can issue certificates that outlive it.</summary>
internal sealed record TestAuthority(string Name, string Certificate, string Key)
{
    /// <summary>Skips the test if neither this class nor <c>graft init</c> can create a certificate.</summary>
    internal static void RequireKeyGeneration() =>
        Assert.SkipWhen(Prerequisite.IsWine, "Wine's CNG can't generate ECDSA keys (NTE_NOT_SUPPORTED, 0x80090029).");

    /// <summary>Creates a root, or a certificate that is signed by an issuer.</summary>
    /// <param name="name">The common name. An IP address makes the certificate a node's.</param>
    /// <param name="days">The remaining validity.</param>
    /// <param name="issuer">The issuer, or null for a root.</param>
    /// <param name="existingKey">The key, or null for a new one.</param>
    internal static TestAuthority Create(
        string name,
        int days,
        TestAuthority? issuer = null,
        string? existingKey = null
    )
    {
        RequireKeyGeneration();
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var signer = ECDsa.Create();
        string pem = existingKey ?? key.ExportPkcs8PrivateKeyPem();
        key.ImportFromPem(pem);
        signer.ImportFromPem(issuer?.Key ?? pem);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        if (IPAddress.TryParse(name, out IPAddress? address))
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddIpAddress(address);
            request.CertificateExtensions.Add(names.Build());
        }
        else
        {
            request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        }

        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        using X509Certificate2 certificate = request.Create(
            new X500DistinguishedName($"CN={issuer?.Name ?? name}"),
            X509SignatureGenerator.CreateForECDsa(signer),
            now.AddDays(-2),
            now.AddDays(days),
            RandomNumberGenerator.GetBytes(8)
        );
        return new TestAuthority(name, $"{certificate.ExportCertificatePem()}\n", pem);
    }
}
