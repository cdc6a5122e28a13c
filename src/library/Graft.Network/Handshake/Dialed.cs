namespace Graft.Network;

/// <summary>An outbound connection that has completed the handshake.</summary>
internal sealed record Dialed(IConnection Connection, FrameReader Reader, Welcome Welcome);
