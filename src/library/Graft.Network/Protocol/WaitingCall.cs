using System.Collections.Immutable;
using System.Text;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// The request body of <see cref="CallMethod.Wait"/>: <c>flags u8 (bit 0: bootstrap) · count u8 · per address: length
/// u8, UTF-8</c>.
/// </summary>
/// <param name="ShallFound">
/// True to make the node bootstrap a cluster once all listed nodes have confirmed that they have no data. False to only
/// query the node's status.
/// </param>
/// <param name="Others">The nodes that must first confirm that they have no data.</param>
internal readonly record struct WaitingCall(bool ShallFound, ImmutableArray<NodeAddress> Others)
{
    /// <summary>
    /// The placeholder ID of every node that is waiting for a cluster and has no data, and thus no ID yet. A node that
    /// has data rejects connections that expect this ID with <see cref="RefusalCode.OtherNode"/>.
    /// </summary>
    public static readonly NodeId Expected = new(ulong.MaxValue);

    /// <summary>
    /// The refusal message that a waiting node sends to other connections, with <see cref="RefusalCode.NotReady"/>.
    /// </summary>
    public const string Refusal = "This node has no data and waits for a cluster.";

    /// <summary>Serializes the request to its wire format.</summary>
    /// <exception cref="InvalidOperationException">There are more than 255 addresses.</exception>
    public byte[] Encode()
    {
        if (Others.Length > byte.MaxValue)
        {
            throw new InvalidOperationException(
                $"The request must contain at most {byte.MaxValue} addresses, but contains {Others.Length}."
            );
        }

        byte[][] texts = [.. Others.Select(static each => Encoding.UTF8.GetBytes(each.ToString()))];
        byte[] body = new byte[2 + texts.Sum(static text => 1 + text.Length)];
        var writer = new WireWriter(body);
        writer.Write(ShallFound ? (byte)1 : (byte)0);
        writer.Write((byte)texts.Length);
        foreach (byte[] text in texts)
        {
            writer.Write((byte)text.Length);
            writer.Write(text);
        }

        return body;
    }

    /// <summary>Tries to parse the output of <see cref="Encode"/>. Never throws.</summary>
    public static bool TryRead(ReadOnlySpan<byte> body, out WaitingCall call)
    {
        var reader = new WireReader(body);
        byte flags = reader.ReadByte();
        int count = reader.ReadByte();
        ImmutableArray<NodeAddress>.Builder others = ImmutableArray.CreateBuilder<NodeAddress>();
        for (int i = 0; i < count && !reader.HasFailed; i++)
        {
            if (
                NodeAddress.TryParse(
                    Encoding.UTF8.GetString(reader.ReadBytes(reader.ReadByte())),
                    out NodeAddress address,
                    out _
                )
            )
            {
                others.Add(address);
            }
            else
            {
                reader.Fail();
            }
        }

        call = new WaitingCall(flags == 1, others.ToImmutable());
        return !reader.HasFailed && reader.Remaining == 0 && flags <= 1;
    }
}
