using System.Text;

namespace Graft.Network;

/// <summary>
/// The response of a node that has no data: <c>flags u8 (bit 0: bootstrap) · life u64 · address: length u8, UTF-8 ·
/// reason: length u16, UTF-8</c>.
/// </summary>
/// <param name="IsFounding">Whether the node has been asked to bootstrap a cluster.</param>
/// <param name="Life">
/// A random number that identifies the process, so that a node can detect a call to itself under another host name.
/// </param>
/// <param name="Address">The node's advertised address.</param>
/// <param name="Reason">A sentence that explains why the node is still waiting.</param>
internal readonly record struct WaitingReply(bool IsFounding, ulong Life, string Address, string Reason)
{
    private const int ReasonBytesMax = 4096;

    /// <summary>Serializes the response to its wire format, truncating a long reason.</summary>
    public byte[] Encode()
    {
        byte[] address = Encoding.UTF8.GetBytes(Address);
        ReadOnlySpan<byte> reason = Encoding.UTF8.GetBytes(Reason);
        reason = reason[..Math.Min(reason.Length, ReasonBytesMax)];
        byte[] body = new byte[12 + address.Length + reason.Length];
        var writer = new WireWriter(body);
        writer.Write(IsFounding ? (byte)1 : (byte)0);
        writer.Write(Life);
        writer.Write((byte)address.Length);
        writer.Write(address);
        writer.Write((ushort)reason.Length);
        writer.Write(reason);
        return body;
    }

    /// <summary>Tries to parse the output of <see cref="Encode"/>. Never throws.</summary>
    public static bool TryRead(ReadOnlySpan<byte> body, out WaitingReply reply)
    {
        var reader = new WireReader(body);
        byte flags = reader.ReadByte();
        ulong processId = reader.ReadUInt64();
        string address = Encoding.UTF8.GetString(reader.ReadBytes(reader.ReadByte()));
        reply = new WaitingReply(
            flags == 1,
            processId,
            address,
            Encoding.UTF8.GetString(reader.ReadBytes(reader.ReadUInt16()))
        );
        return !reader.HasFailed && reader.Remaining == 0 && flags <= 1;
    }
}
