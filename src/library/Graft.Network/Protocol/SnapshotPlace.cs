using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// A snapshot identifier, used by <see cref="CallMethod.FindSnapshot"/> and <see cref="CallMethod.OfferSnapshot"/>:
/// <c>last term varint · last index varint · bytes varint</c>.
/// </summary>
/// <param name="Last">The last entry that the snapshot includes.</param>
/// <param name="Bytes">The length of the snapshot file, or zero if unspecified.</param>
internal readonly record struct SnapshotPlace(EntryId Last, long Bytes)
{
    /// <summary>Serializes the identifier to its wire format.</summary>
    public byte[] Encode()
    {
        byte[] body = new byte[3 * WireWriter.VarintBytesMax];
        var writer = new WireWriter(body);
        writer.WriteVarint(Last.Term.Value);
        writer.WriteVarint(Last.Index.Value);
        writer.WriteVarint((ulong)Bytes);
        return body[..writer.Position];
    }

    /// <summary>Tries to parse the output of <see cref="Encode"/>. Never throws.</summary>
    public static bool TryRead(ReadOnlySpan<byte> body, out SnapshotPlace place)
    {
        var reader = new WireReader(body);
        EntryId last = EntryId.Of(reader.ReadVarint(), reader.ReadVarint());
        ulong bytes = reader.ReadVarint();
        place = new SnapshotPlace(last, unchecked((long)bytes));
        return !reader.HasFailed && reader.Remaining == 0 && bytes <= long.MaxValue;
    }
}
