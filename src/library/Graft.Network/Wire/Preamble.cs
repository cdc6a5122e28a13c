namespace Graft.Network;

/// <summary>The first 8 bytes of a connection: <c>F7 47 52 46</c>, the connection kind, and three zeros.</summary>
/// <remarks>
/// The first byte cannot start an HTTP request (a letter), a TLS record (0x16) or valid UTF-8, so a listener that
/// shares the port can identify the protocol from <see cref="MagicBytes"/> bytes.
/// </remarks>
internal static class Preamble
{
    /// <summary>The number of bytes that <see cref="IsOurs"/> needs.</summary>
    public const int MagicBytes = 4;

    internal const int Size = 8;

    private static ReadOnlySpan<byte> Magic => [0xF7, (byte)'G', (byte)'R', (byte)'F'];

    /// <summary>Returns whether a connection's first bytes are those of the Graft protocol.</summary>
    /// <param name="start">The first bytes. The result is false for fewer than <see cref="MagicBytes"/>.</param>
    public static bool IsOurs(ReadOnlySpan<byte> start) => start.StartsWith(Magic);

    internal static void Write(Span<byte> destination, ConnectionKind kind)
    {
        destination[..Size].Clear();
        Magic.CopyTo(destination);
        destination[4] = (byte)kind;
    }

    internal static bool TryRead(ReadOnlySpan<byte> source, out ConnectionKind kind)
    {
        kind = source.Length >= Size ? (ConnectionKind)source[4] : default;
        return IsOurs(source)
            && kind is >= ConnectionKind.Peer and <= ConnectionKind.Snapshot
            && source[5..Size].IndexOfAnyExcept((byte)0) < 0;
    }
}
