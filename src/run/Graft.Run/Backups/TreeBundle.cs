using System.Buffers.Binary;
using System.Security.Cryptography;
using Graft.Run.Files;

namespace Graft.Run;

/// <summary>
/// The format in which a node and the CLI exchange an application's files and databases (docs/internals/programs.md).
/// </summary>
/// <remarks>Unlike the tar classes of .NET, this keeps names that aren't valid UTF-8.</remarks>
internal static class TreeBundle
{
    // Kind, mode, user, group, modification time, size, and the length of the path.
    private const int HeadBytes = 1 + 2 + 4 + 4 + 8 + 8 + 2;
    private const int PermissionBits = 0xFFF;

    private static ReadOnlySpan<byte> Magic => "GRAFTFS1"u8;

    /// <summary>Writes a bundle.</summary>
    internal static async Task WriteAsync(
        IEnumerable<TreeItem> items,
        Stream target,
        CancellationToken cancellationToken
    )
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        using var pending = new MemoryStream();
        byte[] buffer = new byte[TreeItem.BufferBytes];
        pending.Write(Magic);
        foreach (TreeItem item in items)
        {
            WriteHead(item, pending);
            await FlushAsync(bytesMin: TreeItem.BufferBytes);
            foreach (Memory<byte> chunk in item.Chunks(buffer))
            {
                pending.Write(chunk.Span);
                await FlushAsync(bytesMin: TreeItem.BufferBytes);
            }
        }

        await FlushAsync(bytesMin: 0);
        await target.WriteAsync(hash.GetHashAndReset(), cancellationToken);

        async ValueTask FlushAsync(int bytesMin)
        {
            if (pending.Length >= bytesMin)
            {
                Memory<byte> bytes = pending.GetBuffer().AsMemory(0, (int)pending.Length);
                hash.AppendData(bytes.Span);
                await target.WriteAsync(bytes, cancellationToken);
                pending.SetLength(0);
            }
        }
    }

    /// <summary>Checks that a bundle is complete and unchanged.</summary>
    /// <exception cref="InvalidDataException">The bundle is truncated or corrupt, or has another format.</exception>
    internal static void Verify(Stream bundle)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        byte[] buffer = new byte[TreeItem.BufferBytes];
        bundle.Position = 0;
        if (
            bundle.ReadAtLeast(buffer, Magic.Length, throwOnEndOfStream: false) < Magic.Length
            || !buffer.AsSpan().StartsWith(Magic)
        )
        {
            throw new InvalidDataException("the data is not a backup of an application's files");
        }

        bundle.Position = 0;
        for (long left = bundle.Length - SHA256.HashSizeInBytes; left > 0; left -= buffer.Length)
        {
            Span<byte> chunk = buffer.AsSpan(0, (int)Math.Min(left, buffer.Length));
            bundle.ReadExactly(chunk);
            hash.AppendData(chunk);
        }

        int count = bundle.ReadAtLeast(buffer, SHA256.HashSizeInBytes, throwOnEndOfStream: false);
        if (!buffer.AsSpan(0, count).SequenceEqual(hash.GetHashAndReset()))
        {
            throw new InvalidDataException("the backup is truncated or corrupt: checksum mismatch");
        }
    }

    /// <summary>Reads the items of a bundle that has passed <see cref="Verify"/>.</summary>
    /// <remarks>
    /// Each path is unique, and each item's parent is an earlier directory. So no path leads through a link.
    /// </remarks>
    /// <exception cref="InvalidDataException">An item is invalid.</exception>
    internal static IEnumerable<TreeItem> Read(Stream bundle)
    {
        var seen = new Dictionary<TreePath, TreeEntryKind> { [default] = TreeEntryKind.Directory };
        long end = bundle.Length - SHA256.HashSizeInBytes;
        for (long position = Magic.Length; position < end; )
        {
            bundle.Position = position;
            TreeItem item = ReadHead(bundle, end);
            if (
                seen.GetValueOrDefault(item.Path.Parent) != TreeEntryKind.Directory
                || !seen.TryAdd(item.Path, item.Kind)
            )
            {
                throw new InvalidDataException($"the backup lists {item.Path} twice, or without its directory");
            }

            position = bundle.Position + item.Size;
            yield return item;
        }
    }

    private static void WriteHead(TreeItem item, Stream target)
    {
        Span<byte> head = stackalloc byte[HeadBytes];
        head[0] = (byte)item.Kind;
        BinaryPrimitives.WriteUInt16LittleEndian(head[1..], item.Attributes.Mode);
        BinaryPrimitives.WriteUInt32LittleEndian(head[3..], item.Attributes.User);
        BinaryPrimitives.WriteUInt32LittleEndian(head[7..], item.Attributes.Group);
        BinaryPrimitives.WriteInt64LittleEndian(head[11..], item.Attributes.ModifiedNs);
        BinaryPrimitives.WriteInt64LittleEndian(head[19..], item.Size);
        BinaryPrimitives.WriteUInt16LittleEndian(head[27..], checked((ushort)item.Path.Bytes.Length));
        target.Write(head);
        target.Write(item.Path.Bytes.Span);
    }

    private static TreeItem ReadHead(Stream bundle, long end)
    {
        // The checksum is longer than a header, so this read can't pass the end of the stream.
        Span<byte> head = stackalloc byte[HeadBytes];
        bundle.ReadExactly(head);
        var kind = (TreeEntryKind)head[0];
        var attributes = new EntryAttributes(
            BinaryPrimitives.ReadUInt16LittleEndian(head[1..]),
            BinaryPrimitives.ReadUInt32LittleEndian(head[3..]),
            BinaryPrimitives.ReadUInt32LittleEndian(head[7..]),
            BinaryPrimitives.ReadInt64LittleEndian(head[11..])
        );
        long size = BinaryPrimitives.ReadInt64LittleEndian(head[19..]);
        byte[] name = new byte[BinaryPrimitives.ReadUInt16LittleEndian(head[27..])];
        long start = bundle.Position + name.Length;
        if (size < 0 || size > end - start)
        {
            throw new InvalidDataException("an item extends beyond the end of the backup");
        }

        bundle.ReadExactly(name);
        var path = new TreePath(name);
        bool isValid = kind switch
        {
            TreeEntryKind.Directory => size == 0,
            TreeEntryKind.Link => size is > 0 and <= TreePath.BytesMax,
            _ => kind is TreeEntryKind.File or TreeEntryKind.Database,
        };
        return isValid && path.IsValid && attributes.Mode <= PermissionBits
            ? new TreeItem(path, kind, attributes, size, (offset, destination) =>
            {
                bundle.Position = start + offset;
                return bundle.Read(destination);
            })
            : throw new InvalidDataException($"the backup has an invalid item: {path}");
    }
}
