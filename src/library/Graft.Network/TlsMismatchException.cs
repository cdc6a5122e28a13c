namespace Graft.Network;

/// <summary>A connection failed because of the TLS settings of either side, so a retry would fail too.</summary>
internal sealed class TlsMismatchException(TlsMismatch mismatch, string message, Exception? cause = null)
    : IOException(message, cause)
{
    internal TlsMismatch Mismatch { get; } = mismatch;
}

/// <summary>The ways in which a client's TLS settings can disagree with a node's.</summary>
internal enum TlsMismatch
{
    NodeRequiresTls,
    NodeHasNoTls,
    UntrustedCertificate,
    WrongHost,
    NoClientCertificate,

    /// <summary>The node's certificate has expired, for example, or isn't meant for servers.</summary>
    InvalidCertificate,

    /// <summary>The client can't load its own certificate, key or CA file.</summary>
    UnreadableFile,
}
