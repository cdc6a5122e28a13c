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
/// The node's log doesn't record a removal, because the configuration that excludes a node isn't sent to it, and the
/// node that reported it may be gone by the next start. The file is only a hint: a node that cannot read it queries the
/// others again.
/// </para>
/// <code>
/// "GRAFTRM1" · cluster u64 · node u64 · per group: group u64, length u32, a RemovedCall of that length · CRC-32C of the preceding bytes u32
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
        var note = new MemoryStream();
        Span<byte> head = stackalloc byte[HeaderSize];
        Magic.CopyTo(head);
        BinaryPrimitives.WriteUInt64LittleEndian(head[8..], identity.Cluster.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(head[16..], identity.Node.Value);
        note.Write(head);
        foreach ((GroupId group, RemovedCall removal) in removals)
        {
            byte[] body = removal.Encode();
            BinaryPrimitives.WriteUInt64LittleEndian(head, group.Value);
            BinaryPrimitives.WriteInt32LittleEndian(head[8..], body.Length);
            note.Write(head[..RowHeaderSize]);
            note.Write(body);
        }

        BinaryPrimitives.WriteUInt32LittleEndian(head, Crc32C.Of(note.GetBuffer().AsSpan(0, (int)note.Length)));
        note.Write(head[..sizeof(uint)]);
        return note.ToArray();
    }

    private static SortedDictionary<GroupId, RemovedCall> Decode(ReadOnlySpan<byte> note, NodeIdentity identity)
    {
        if (
            note.Length < HeaderSize + sizeof(uint)
            || !note.StartsWith(Magic)
            || BinaryPrimitives.ReadUInt32LittleEndian(note[^sizeof(uint)..]) != Crc32C.Of(note[..^sizeof(uint)])
            || BinaryPrimitives.ReadUInt64LittleEndian(note[8..]) != identity.Cluster.Value
            || BinaryPrimitives.ReadUInt64LittleEndian(note[16..]) != identity.Node.Value
        )
        {
            return [];
        }

        SortedDictionary<GroupId, RemovedCall> removals = [];
        ReadOnlySpan<byte> rest = note[HeaderSize..^sizeof(uint)];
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
