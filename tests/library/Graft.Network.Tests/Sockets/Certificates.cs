using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Graft.Network.Tests.Sockets;

/// <summary>A test's own certificate authority, which writes the certificates that it signs to files.</summary>
internal sealed class Certificates : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("graft-tls-").FullName;
    private readonly X509Certificate2 _authority;
    private byte _serial;

    internal Certificates()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=authority", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, true));
        _authority = request.CreateSelfSigned(From, From.AddYears(10));
        File.WriteAllText(AuthorityPath, _authority.ExportCertificatePem());
    }

    internal string AuthorityPath => Path.Combine(_directory, "authority.pem");

    private static DateTimeOffset From => DateTimeOffset.UtcNow.AddDays(-1);

    public void Dispose()
    {
        _authority.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    /// <summary>Returns options for mutual TLS with a new certificate for the given name.</summary>
    internal TlsOptions For(string name)
    {
        Write(name, name);
        return new TlsOptions
        {
            CertificatePath = PathOf(name),
            AuthorityPath = AuthorityPath,
            RequiresClientCertificate = true,
            ServerName = "localhost",
        };
    }

    internal string PathOf(string file) => Path.Combine(_directory, $"{file}.pem");

    /// <summary>Signs a certificate and writes it and its key to a file.</summary>
    internal void Write(string file, string name)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 signed = Sign(key, name, names: null);
        File.WriteAllText(PathOf(file), signed.ExportCertificatePem() + "\n" + key.ExportPkcs8PrivateKeyPem() + "\n");
    }

    /// <summary>Writes a certificate with names only in the SAN extension, as cert-manager does.</summary>
    internal void WriteWithoutSubject(string file, string name)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 signed = Sign(key, name, names: null, subject: "");
        File.WriteAllText(PathOf(file), signed.ExportCertificatePem() + "\n" + key.ExportPkcs8PrivateKeyPem() + "\n");
    }

    /// <summary>Writes a certificate whose SAN extension holds the given bytes, which may be invalid.</summary>
    internal void WriteWithNames(string file, byte[] names)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 signed = Sign(key, file, names);
        File.WriteAllText(PathOf(file), signed.ExportCertificatePem() + "\n" + key.ExportPkcs8PrivateKeyPem() + "\n");
    }

    /// <summary>Writes a certificate as a PFX, with or without its key.</summary>
    internal void WritePacked(string file, string name, bool hasKey)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 signed = Sign(key, name, names: null);
        using X509Certificate2 whole = signed.CopyWithPrivateKey(key);
        File.WriteAllBytes(PathOf(file), (hasKey ? whole : signed).Export(X509ContentType.Pkcs12));
    }

    private X509Certificate2 Sign(ECDsa key, string name, byte[]? names, string? subject = null)
    {
        var request = new CertificateRequest(subject ?? $"CN={name}", key, HashAlgorithmName.SHA256);
        var usual = new SubjectAlternativeNameBuilder();
        usual.AddDnsName(name);
        usual.AddDnsName("localhost");
        usual.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(
            names is null ? usual.Build() : new X509Extension("2.5.29.17", names, critical: false)
        );
        return request.Create(_authority, From, From.AddYears(1), [++_serial]);
    }
}
