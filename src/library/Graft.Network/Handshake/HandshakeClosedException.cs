namespace Graft.Network;

/// <summary>The server closed the connection instead of responding to the handshake.</summary>
internal sealed class HandshakeClosedException(string message, Exception? cause = null) : IOException(message, cause);
