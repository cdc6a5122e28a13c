using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// Encodes the response to <see cref="CallMethod.Transfer"/>, which is carried inside a <see cref="WriteReply"/>:
/// <c>target u64 · outcome u8</c>.
/// </summary>
internal static class TransferReply
{
    private const int Size = 9;

    /// <summary>Serializes a transfer result to its wire format.</summary>
    public static byte[] Encode(in TransferResult result)
    {
        byte[] body = new byte[Size];
        var writer = new WireWriter(body);
        writer.Write(result.Target.Value);
        writer.Write((byte)result.Outcome);
        return body;
    }

    /// <summary>Tries to parse the output of <see cref="Encode"/>. Never throws.</summary>
    public static bool TryRead(ReadOnlySpan<byte> answer, out TransferResult result)
    {
        var reader = new WireReader(answer);
        var target = new NodeId(reader.ReadUInt64());
        var outcome = (TransferOutcome)reader.ReadByte();
        result = new TransferResult(target, outcome);
        return !reader.HasFailed
            && reader.Remaining == 0
            && outcome is > TransferOutcome.None and <= TransferOutcome.Stopped;
    }
}
