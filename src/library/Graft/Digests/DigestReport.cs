using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft;

/// <summary>
/// A node's state digest, logged as a command of form <see cref="WriteForm.ReportDigest"/>: entry u64, node u64, digest
/// u128, little-endian.
/// </summary>
/// <param name="Entry">The entry after which the state was digested.</param>
/// <param name="Node">The reporting node.</param>
/// <param name="Digest">The digest.</param>
internal readonly record struct DigestReport(LogIndex Entry, NodeId Node, UInt128 Digest)
{
    private const int Size = 32;

    internal byte[] Encode()
    {
        byte[] bytes = new byte[Size];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Entry.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(8), Node.Value);
        BinaryPrimitives.WriteUInt128LittleEndian(bytes.AsSpan(16), Digest);
        return bytes;
    }

    internal static bool TryRead(ReadOnlySpan<byte> bytes, out DigestReport report)
    {
        bool isValid = bytes.Length == Size;
        report = isValid
            ? new DigestReport(
                new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(bytes)),
                new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..])),
                BinaryPrimitives.ReadUInt128LittleEndian(bytes[16..])
            )
            : default;
        return isValid;
    }
}
