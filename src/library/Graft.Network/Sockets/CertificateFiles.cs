using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>Loads our certificate and the trusted authorities, and reloads them when their files change.</summary>
/// <remarks>
/// Compares file contents, not timestamps, because a copy may preserve the timestamp and a clock may go backward. If a
/// file is unreadable, for example because it is half written, the previous certificate stays in use.
/// </remarks>
internal sealed class CertificateFiles
{
    private readonly TlsOptions _options;
    private readonly Action<NetworkEvent>? _happened;
    private readonly List<Action<NetworkEvent>> _watchers = [];
    private readonly Lock _gate = new();
    private byte[][]? _bytes;
    private SslStreamCertificateContext? _own;
    private X509Certificate2Collection? _authorities;
    private Lazy<CertificateChain>? _chain;
    private Lazy<CertificateChain>? _firstChain;
    private string _lastError = "";

    internal CertificateFiles(TlsOptions options, Action<NetworkEvent>? happened) =>
        (_options, _happened) = (options, happened);

    /// <inheritdoc cref="ICertificateSource.Trust"/>
    /// <param name="files">The files, or null for a node without TLS.</param>
    internal static PeerTrust? TrustOf(CertificateFiles? files) =>
        files is null ? new([PeerTrust.Nothing], [PeerTrust.Nothing])
        : files._options.AllowsPlain ? null
        : Volatile.Read(ref files._chain)?.Value.Trust;

    /// <returns>An object that unsubscribes when disposed.</returns>
    internal IDisposable Watch(Action<NetworkEvent> watcher)
    {
        lock (_gate)
        {
            _watchers.Add(watcher);
        }

        return new Watching(this, watcher);
    }

    /// <exception cref="IOException">The files have never been loaded successfully.</exception>
    internal (SslStreamCertificateContext? Own, X509ChainPolicy? Policy) Read()
    {
        lock (_gate)
        {
            try
            {
                Refresh_NeedsLock();
                _lastError = "";
            }
            // Catch everything: no problem with a file, such as a missing key, justifies discarding the current
            // certificate.
#pragma warning disable CA1031
            catch (Exception exception)
#pragma warning restore CA1031
            {
                if (_bytes is null)
                {
                    throw new IOException(
                        $"Can't load the certificate {_options.CertificatePath ?? _options.AuthorityPath}: "
                            + $"{exception.Message}",
                        exception
                    );
                }

                if (_lastError != exception.Message)
                {
                    _lastError = exception.Message;
                    Notify(
                        $"Can't reload the certificate {_options.CertificatePath ?? _options.AuthorityPath}, so the "
                            + $"previous certificate remains in use: {exception.Message}"
                    );
                }
            }

            Invariant.Check(_bytes is not null);
            return (_own, PolicyOf(_authorities));
        }
    }

    /// <summary>Returns the TLS options for a listener.</summary>
    /// <exception cref="IOException">The files have never been loaded successfully.</exception>
    internal SslServerAuthenticationOptions ReadForServer()
    {
        (SslStreamCertificateContext? own, X509ChainPolicy? policy) = Read();
        return new SslServerAuthenticationOptions
        {
            ServerCertificateContext = own ?? throw new IOException("A TLS listener must have a certificate."),
            ClientCertificateRequired = _options.RequiresClientCertificate,
            CertificateChainPolicy = policy,
        };
    }

    /// <summary>
    /// Returns the expiry time of our certificate chain or of the longest-lived certificate authority, whichever is
    /// earlier, or null if the files have never been loaded.
    /// </summary>
    internal DateTimeOffset? GetExpiry()
    {
        try
        {
            lock (_gate)
            {
                Read();

                // During a CA rotation, the file contains both the old and the new authority.
                DateTimeOffset? last = _authorities?.Max(static each => each.NotAfter);
                return _chain?.Value.Expires is { } end && !(last < end) ? end : last;
            }
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <inheritdoc cref="ICertificateSource.FindCertificateProblem"/>
    internal string? FindProblem(string host, DateTimeOffset now)
    {
        try
        {
            lock (_gate)
            {
                Read();
                string? path = _options.CertificatePath ?? _options.AuthorityPath;
                string name = _options.ServerName ?? host;
                return _lastError.Length > 0 ? $"Can't load the certificate {path}: {_lastError}"
                    : _chain?.Value.FindRegression(name, _firstChain!.Value, name, now) is { } problem
                        ? $"The certificate {path} {problem}."
                    : null;
            }
        }
        catch (IOException exception)
        {
            return exception.Message;
        }
    }

    /// <summary>Returns why peers that accept other files under another host would reject these, or null.</summary>
    internal string? FindRegression(string host, CertificateFiles earlier, string earlierHost, DateTimeOffset now) =>
        (TryReadChain(), earlier.TryReadChain()) is ({ } after, { } before)
        && after.FindRegression(_options.ServerName ?? host, before, earlier._options.ServerName ?? earlierHost, now)
            is { } problem
            ? $"The certificate {_options.CertificatePath} {problem}."
            : null;

    private CertificateChain? TryReadChain()
    {
        try
        {
            Read();
            return Volatile.Read(ref _chain)?.Value;
        }
        catch (IOException)
        {
            return null;
        }
    }

    private void Refresh_NeedsLock()
    {
        byte[][] bytes =
        [
            _options.CertificatePath is null ? [] : File.ReadAllBytes(_options.CertificatePath),
            _options.KeyPath is null ? [] : File.ReadAllBytes(_options.KeyPath),
            _options.AuthorityPath is null ? [] : File.ReadAllBytes(_options.AuthorityPath),
        ];
        if (_bytes is not null && bytes.Zip(_bytes).All(pair => pair.First.AsSpan().SequenceEqual(pair.Second)))
        {
            return;
        }

        SslStreamCertificateContext? own = _options.CertificatePath is null ? null : Load(bytes[0], bytes[1]);
        X509Certificate2Collection? authorities = null;
        if (_options.AuthorityPath is not null)
        {
            authorities = [];
            authorities.ImportFromPem(Text(bytes[2]));
            if (authorities.Count == 0)
            {
                throw new CryptographicException($"{_options.AuthorityPath} does not contain a PEM certificate.");
            }
        }

        // Format the description before installing the certificate. If reading the certificate's names throws, the
        // previous certificate then stays in use.
        string described = own is null ? "" : $": {Describe(own.TargetCertificate)}";
        bool isFirst = _bytes is null;
        (_bytes, _own, _authorities) = (bytes, own, authorities);
        _chain = own is null
            ? null
            : new(() => new CertificateChain(own, PolicyOf(authorities), _options.RequiresClientCertificate));
        _firstChain ??= _chain;
        if (!isFirst)
        {
            Notify($"Reloaded the certificate {_options.CertificatePath ?? _options.AuthorityPath}{described}.");
        }
    }

    // Issuers such as cert-manager leave the subject empty and put the names only in an extension.
    private static string Describe(X509Certificate2 certificate)
    {
        string identity =
            certificate.Subject is { Length: > 0 } subject ? subject
            : SocketNetwork.NamesOf(certificate) is { Count: > 0 } names ? string.Join(", ", names)
            : $"serial number {certificate.SerialNumber}";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{identity}, valid until {certificate.NotAfter.ToUniversalTime():yyyy-MM-dd}"
        );
    }

    private SslStreamCertificateContext Load(byte[] certificate, byte[] key)
    {
        bool isPem = certificate.AsSpan().IndexOf("-----BEGIN"u8) >= 0;
        if (!isPem)
        {
            return SslStreamCertificateContext.Create(
                X509CertificateLoader.LoadPkcs12(certificate, _options.Password),
                null,
                offline: true
            );
        }

        string pem = Text(certificate);
        var own = X509Certificate2.CreateFromPem(pem, key.Length > 0 ? Text(key) : pem);
        var chain = new X509Certificate2Collection();
        chain.ImportFromPem(pem);

        // TLS on Windows does not accept ephemeral in-memory keys.
        if (OperatingSystem.IsWindows())
        {
            own = X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), null);
        }

        return SslStreamCertificateContext.Create(own, chain, offline: true);
    }

    private static X509ChainPolicy? PolicyOf(X509Certificate2Collection? authorities)
    {
        if (authorities is null)
        {
            return null;
        }

        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }

    private static string Text(byte[] bytes) => System.Text.Encoding.UTF8.GetString(bytes);

    private void Notify(string text)
    {
        var networkEvent = new NetworkEvent(NetworkEventKind.Certificate, "", null, text);
        foreach (Action<NetworkEvent> watcher in _happened is null ? _watchers : [.. _watchers, _happened])
        {
            try
            {
                watcher(networkEvent);
            }
            // An application's callback must not fail the handshake that happened to trigger the reload.
#pragma warning disable CA1031
            catch (Exception)
#pragma warning restore CA1031
            { }
        }
    }

    private sealed class Watching(CertificateFiles files, Action<NetworkEvent> watcher) : IDisposable
    {
        public void Dispose()
        {
            lock (files._gate)
            {
                files._watchers.Remove(watcher);
            }
        }
    }
}
