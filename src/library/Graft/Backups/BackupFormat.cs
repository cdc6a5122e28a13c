using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft;

/// <summary>The layout of a backup (docs/internals/snapshot-format.md, "Backup files").</summary>
internal static class BackupFormat
{
    internal const uint Version = 1;

    /// <summary>The version of a backup that lacks groups, which releases up to 0.4.0 must refuse.</summary>
    internal const uint PartialVersion = 2;

    internal const int HeaderBytes = 32;
    internal const int GroupHeaderBytes = 32;

    internal static ReadOnlySpan<byte> Magic => "GRAFTBAK"u8;

    internal static byte[] EncodeHeader(ClusterId cluster, long createdTicks, int groups, bool isPartial)
    {
        byte[] bytes = new byte[HeaderBytes];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), isPartial ? PartialVersion : Version);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), groups);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(16), cluster.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(24), createdTicks);
        return bytes;
    }

    internal static (uint Version, int Groups, ClusterId Cluster, long CreatedTicks) DecodeHeader(
        ReadOnlySpan<byte> bytes
    ) =>
        (
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]),
            BinaryPrimitives.ReadInt32LittleEndian(bytes[12..]),
            new ClusterId(BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..])),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[24..])
        );

    internal static byte[] EncodeGroupHeader(GroupId group, EntryId last, long contentBytes)
    {
        byte[] bytes = new byte[GroupHeaderBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, group.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(8), last.Term.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(16), last.Index.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(24), contentBytes);
        return bytes;
    }

    internal static (GroupId Group, EntryId Last, long ContentBytes) DecodeGroupHeader(ReadOnlySpan<byte> bytes) =>
        (
            new GroupId(BinaryPrimitives.ReadUInt64LittleEndian(bytes)),
            EntryId.Of(
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]),
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..])
            ),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[24..])
        );
}
