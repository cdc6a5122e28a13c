namespace Graft.Network;

/// <summary>
/// The server closed the connection instead of responding to the handshake, as a server that requires TLS does.
/// </summary>
internal sealed class HandshakeClosedException(string message, Exception? cause = null) : IOException(message, cause);
