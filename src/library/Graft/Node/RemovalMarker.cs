using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// The marker file <c>removed</c> in the data directory, which preserves a node's removals across restarts
/// (docs/internals/node.md, R5).
/// </summary>
/// <remarks>
/// <para>
/// The node's log may not record a removal, because the leader stops replicating to a removed node. The node that
/// reported the removal may also be gone by the next start. The file is only a hint: if the file is unreadable, the
/// node queries the others again.
/// </para>
/// <code>
/// "GRAFTRM1" · cluster u64 · node u64 · per group: group u64, length u32, a RemovedCall of that length · CRC-32C of
/// the preceding bytes u32
/// </code>
/// </remarks>
internal static class RemovalMarker
{
    private const string Path = "removed";
    private const string NewPath = "removed.new";
    private const int HeaderSize = 24;
    private const int RowHeaderSize = 12;
    private const int BytesMax = 16 << 20;

    private static ReadOnlySpan<byte> Magic => "GRAFTRM1"u8;

    /// <exception cref="DiskException">The write failed. Either the old or the new file may be in place.</exception>
    internal static void Write(IDisk disk, NodeIdentity identity, IReadOnlyDictionary<GroupId, RemovedCall> removals)
    {
        disk.WriteNewFile(NewPath, Encode(identity, removals));
        disk.Rename(NewPath, Path);
        disk.FlushDirectory("");
    }

    /// <returns>An empty dictionary if the file is missing or invalid.</returns>
    internal static SortedDictionary<GroupId, RemovedCall> Read(IDisk disk, NodeIdentity identity)
    {
        try
        {
            return Decode(disk.ReadIfExists(Path, BytesMax), identity);
        }
        catch (DiskException)
        {
            return [];
        }
    }

    /// <summary>Deletes the file, as when a recovery makes the node a member again.</summary>
    /// <exception cref="DiskException">The file may still exist.</exception>
    internal static void Delete(IDisk disk)
    {
        if (disk.FileExists(Path))
        {
            disk.Delete(Path);
            disk.FlushDirectory("");
        }
    }

    private static byte[] Encode(NodeIdentity identity, IReadOnlyDictionary<GroupId, RemovedCall> removals)
    {
        var content = new MemoryStream();
        Span<byte> head = stackalloc byte[HeaderSize];
        Magic.CopyTo(head);
        BinaryPrimitives.WriteUInt64LittleEndian(head[8..], identity.Cluster.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(head[16..], identity.Node.Value);
        content.Write(head);
        foreach ((GroupId group, RemovedCall removal) in removals)
        {
            byte[] body = removal.Encode();
            BinaryPrimitives.WriteUInt64LittleEndian(head, group.Value);
            BinaryPrimitives.WriteInt32LittleEndian(head[8..], body.Length);
            content.Write(head[..RowHeaderSize]);
            content.Write(body);
        }

        BinaryPrimitives.WriteUInt32LittleEndian(head, Crc32C.Of(content.GetBuffer().AsSpan(0, (int)content.Length)));
        content.Write(head[..sizeof(uint)]);
        return content.ToArray();
    }

    private static SortedDictionary<GroupId, RemovedCall> Decode(ReadOnlySpan<byte> content, NodeIdentity identity)
    {
        if (
            content.Length < HeaderSize + sizeof(uint)
            || !content.StartsWith(Magic)
            || BinaryPrimitives.ReadUInt32LittleEndian(content[^sizeof(uint)..]) != Crc32C.Of(content[..^sizeof(uint)])
            || BinaryPrimitives.ReadUInt64LittleEndian(content[8..]) != identity.Cluster.Value
            || BinaryPrimitives.ReadUInt64LittleEndian(content[16..]) != identity.Node.Value
        )
        {
            return [];
        }

        SortedDictionary<GroupId, RemovedCall> removals = [];
        ReadOnlySpan<byte> rest = content[HeaderSize..^sizeof(uint)];
        while (
            rest.Length >= RowHeaderSize
            && BinaryPrimitives.ReadInt32LittleEndian(rest[8..]) is >= 0 and int length
            && length <= rest.Length - RowHeaderSize
        )
        {
            if (RemovedCall.TryRead(rest.Slice(RowHeaderSize, length), out RemovedCall removal))
            {
                removals[new GroupId(BinaryPrimitives.ReadUInt64LittleEndian(rest))] = removal;
            }

            rest = rest[(RowHeaderSize + length)..];
        }

        return removals;
    }
}
