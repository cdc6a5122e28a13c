using System.Buffers;
using System.IO.Pipelines;

namespace Graft.Network;

/// <summary>Recognizes TLS by a connection's first bytes, and tells a plaintext dialer that TLS is required.</summary>
internal static class TlsRecords
{
    // The content types that start a TLS record (RFC 8446, section 5.1). The major version 3 follows.
    internal const byte Alert = 21;
    internal const byte Handshake = 22;

    // A fatal unexpected_message alert (RFC 8446, section 6). It is shorter than a frame header, so earlier releases
    // see only a closed connection.
    private static readonly byte[] UnexpectedMessage = [Alert, 3, 3, 0, 2, 2, 10];

    /// <summary>Returns whether the bytes begin a record of the given content type.</summary>
    internal static bool Begins(in ReadOnlySequence<byte> bytes, byte type) =>
        new SequenceReader<byte>(bytes).IsNext([type, 3]);

    /// <summary>Responds with an alert to a dialer that has begun the Graft protocol without TLS.</summary>
    internal static async Task RejectPlaintextAsync(PipeReader input, PipeWriter output, CancellationToken cancellation)
    {
        // The hello follows the preamble in a write of its own. Closing with unread data would reset the connection,
        // which can discard the alert.
        ReadResult read = await input.ReadAtLeastAsync(Preamble.Size + 1, cancellation);
        input.AdvanceTo(read.Buffer.End);
        await output.WriteAsync(UnexpectedMessage, cancellation);
    }
}
