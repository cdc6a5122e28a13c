using System.Numerics;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary>The end-to-end checksum of an entry, computed once when the entry is created.</summary>
/// <remarks>
/// The checksum is verified on receipt, during recovery and on every read from disk. Never recompute the checksum of an
/// entry received from elsewhere, because that would hide any corruption in transit (H17 in docs/internals/museum.md).
/// </remarks>
internal static class EntryChecksum
{
    /// <summary>
    /// The CRC-32C of the entry's index, term, kind and payload (docs/internals/storage-format.md, 2.2).
    /// </summary>
    public static uint Of(EntryId id, EntryKind kind, ReadOnlySpan<byte> payload) =>
        Of(id.Index.Value, id.Term.Value, (byte)kind, payload);

    internal static uint Of(ulong index, ulong term, byte kind, ReadOnlySpan<byte> body)
    {
        uint crc = BitOperations.Crc32C(
            BitOperations.Crc32C(uint.MaxValue, index),
            Planted.ChecksumWithoutTerm ? 0 : term
        );
        return Crc32C.Continue(~BitOperations.Crc32C(crc, kind), body);
    }
}
