using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Graft.Network;

/// <summary>A node's certificate chain, as a peer that trusts the same authorities would validate it.</summary>
internal sealed class CertificateChain
{
    // The extended key usages of RFC 5280, section 4.2.1.12.
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    private readonly X509Certificate2 _leaf;
    private readonly string? _rejection;

    /// <param name="own">The certificate and the intermediates that are sent with it.</param>
    /// <param name="policy">The trusted authorities, or null for the system's. The policy is modified.</param>
    /// <param name="isMutual">Whether the node also uses the certificate as a client.</param>
    internal CertificateChain(SslStreamCertificateContext own, X509ChainPolicy? policy, bool isMutual)
    {
        _leaf = own.TargetCertificate;
        Expires = new DateTimeOffset(_leaf.NotAfter);
        policy ??= new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck };
        policy.DisableCertificateDownloads = true;
        policy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
        policy.ExtraStore.AddRange(own.IntermediateCertificates.ToArray());
        policy.ApplicationPolicy.Add(new Oid(ServerAuthentication));
        if (isMutual)
        {
            policy.ApplicationPolicy.Add(new Oid(ClientAuthentication));
        }

        using var chain = new X509Chain { ChainPolicy = policy };
        try
        {
            _rejection = chain.Build(_leaf)
                ? null
                : string.Join(", ", chain.ChainStatus.Select(static each => each.Status));
        }
        catch (CryptographicException exception)
        {
            _rejection = exception.Message;
            return;
        }

        // An unused intermediate may be cross-signed by an authority that only the peers know.
        X509Certificate2[] path = [.. chain.ChainElements.Select(static each => each.Certificate)];
        if (_rejection is null && policy.CustomTrustStore.Count > 0 && !own.IntermediateCertificates.Except(path).Any())
        {
            Trust = new PeerTrust(path.Select(KeyIdOf), policy.CustomTrustStore.Select(KeyIdOf));
        }

        foreach (X509Certificate2 issuer in chain.ChainElements.Skip(1).Select(static each => each.Certificate))
        {
            // An authority that was reissued with the same name and key takes over when the old one expires.
            DateTimeOffset end = policy
                .CustomTrustStore.Where(each =>
                    each.Subject == issuer.Subject && each.GetPublicKeyString() == issuer.GetPublicKeyString()
                )
                .Append(issuer)
                .Max(static each => new DateTimeOffset(each.NotAfter));
            Expires = end < Expires ? end : Expires;
        }
    }

    /// <inheritdoc cref="ICertificateSource.Trust"/>
    internal PeerTrust? Trust { get; }

    /// <summary>When the first certificate in the chain expires.</summary>
    internal DateTimeOffset Expires { get; }

    /// <summary>Returns why peers that accepted an earlier chain would reject this one, or null.</summary>
    /// <remarks>
    /// Only a change for the worse counts. Peers may trust other authorities and use other names than this node knows.
    /// </remarks>
    internal string? FindRegression(string host, CertificateChain earlier, string earlierHost, DateTimeOffset now) =>
        now < new DateTimeOffset(_leaf.NotBefore) ? $"isn't valid before {_leaf.NotBefore.ToUniversalTime():u}"
        : Expires <= now ? "has expired, or one of its issuers has"
        : _rejection is not null && earlier._rejection is null
            ? $"fails validation with the trusted authorities ({_rejection})"
        : this != earlier && earlier.Matches(earlierHost) && !Matches(host)
            ? $"is {(host == earlierHost ? "no longer" : "not")} valid for {host}"
        : null;

    private static string KeyIdOf(X509Certificate2 certificate) =>
        Convert.ToHexStringLower(SHA256.HashData(certificate.GetPublicKey()).AsSpan(0, 4));

    private bool Matches(string host)
    {
        try
        {
            return _leaf.MatchesHostname(host);
        }
        catch (Exception exception) when (exception is ArgumentException or CryptographicException)
        {
            return false;
        }
    }
}
