using System.Buffers.Binary;

namespace Graft.Run.Files;

/// <summary>Parses the commands that <see cref="TreeBatch"/> encodes. Reuses one buffer, and never throws.</summary>
internal sealed class TreeBatchReader
{
    private byte[] _unpacked = [];
    private ReadOnlyMemory<byte> _rest;
    private bool _isTruncated;

    /// <summary>The run that sent the current batch.</summary>
    internal ulong Run { get; private set; }

    internal bool IsAtEnd => _rest.IsEmpty;

    internal static bool IsBatch(ReadOnlySpan<byte> command) =>
        command is [TreeBatch.Version, TreeBatch.Kind, ..] && command.Length >= TreeBatch.HeadBytes;

    /// <summary>Returns the uncompressed size of a batch's operations.</summary>
    internal static int LengthOf(ReadOnlySpan<byte> batch) => BinaryPrimitives.ReadInt32LittleEndian(batch[11..]);

    /// <summary>Returns whether a command is a batch that a cluster with full disks must accept.</summary>
    /// <remarks>
    /// A move to the trash counts as a deletion, because the next write that lacks space expires the trash. A batch may
    /// also have other changes if it deletes at least its own size, so that a line in a log doesn't block a deletion.
    /// </remarks>
    /// <param name="command">The command.</param>
    /// <param name="tree">The present tree.</param>
    internal static bool FreesSpace(ReadOnlyMemory<byte> command, ITreeReader tree)
    {
        var reader = new TreeBatchReader();
        if (!reader.TryBegin(command))
        {
            return false;
        }

        (bool grows, long freed) = (false, 0);
        while (!reader.IsAtEnd)
        {
            if (reader.TryRead() is not { } operation)
            {
                return false;
            }

            bool isInTrash = operation.Path.Root == TreePath.Trash;
            bool deletes = operation.Kind switch
            {
                TreeOperationKind.Delete => true,
                TreeOperationKind.Move => new TreePath(operation.Bytes).Root == TreePath.Trash,
                _ => false,
            };
            freed +=
                deletes && !isInTrash && freed < LengthOf(command.Span) ? tree.Measure(operation.Path).StoredBytes : 0;
            grows |=
                !deletes
                && !isInTrash
                && operation.Kind
                    is not (TreeOperationKind.Discard or TreeOperationKind.Attributes or TreeOperationKind.Restoring);
        }

        return !grows || freed >= LengthOf(command.Span);
    }

    /// <summary>Starts to read a batch. The operations of the previous batch become invalid.</summary>
    /// <returns>False if the command is not a batch, or can't be decompressed.</returns>
    internal bool TryBegin(ReadOnlyMemory<byte> command)
    {
        (_rest, _isTruncated) = (default, false);
        ReadOnlySpan<byte> head = command.Span;
        if (!IsBatch(head))
        {
            return false;
        }

        Run = BinaryPrimitives.ReadUInt64LittleEndian(head[2..]);
        var packing = (PagePacking)head[10];
        int length = LengthOf(head);
        ReadOnlyMemory<byte> body = command[TreeBatch.HeadBytes..];
        if (packing == PagePacking.None)
        {
            _rest = body;
            return body.Length == length;
        }

        if (packing != PagePacking.Snappy || length is < 0 or > TreeBatch.OperationBytesMax)
        {
            return false;
        }

        _unpacked = _unpacked.Length < length ? new byte[length] : _unpacked;
        _rest = _unpacked.AsMemory(0, length);
        return new PageSet(default, body, packing).TryUnpack(_unpacked.AsSpan(0, length));
    }

    /// <summary>Reads the next operation. Returns null if the operation is truncated or of an unknown kind.</summary>
    internal TreeOperation? TryRead()
    {
        var operation = new TreeOperation((TreeOperationKind)Number(1));
        TreeOperation? read = operation.Kind switch
        {
            TreeOperationKind.Directory => WithFlags(WithEntry(operation), Number(1)),
            TreeOperationKind.Write => operation with
            {
                Upload = Number(8),
                Block = (uint)Number(4),
                Bytes = Take(Number(4)),
            },
            TreeOperationKind.Publish => WithEntry(operation) with
            {
                Size = Number(8),
                Upload = Number(8),
                Block = (uint)Number(4),
                BaseVersion = Number(8),
            },
            TreeOperationKind.Link => WithEntry(operation) with { Bytes = Take(Number(2)) },
            TreeOperationKind.Move => operation with { Path = ReadPath(), Bytes = Take(Number(2)) },
            TreeOperationKind.Delete => operation with { Path = ReadPath() },
            TreeOperationKind.Attributes => WithEntry(operation),
            TreeOperationKind.Discard => operation with { Upload = Number(8) },
            TreeOperationKind.Restoring => operation with { Flag = Number(1) != 0 },
            TreeOperationKind.Incomplete => operation with { Path = ReadPath(), Flag = Number(1) != 0 },
            TreeOperationKind.Defer => operation with { Upload = Number(8), Bytes = Take(Number(4)) },
            TreeOperationKind.ApplyDeferred => operation with { Upload = Number(8), Size = Number(8) },
            _ => null,
        };
        return _isTruncated ? null : read;
    }

    private static TreeOperation WithFlags(in TreeOperation operation, ulong flags) =>
        operation with
        {
            Flag = (flags & 1) != 0,
            IsDropped = (flags & 2) != 0,
        };

    private TreeOperation WithEntry(TreeOperation operation) =>
        operation with
        {
            Path = ReadPath(),
            Attributes = new((ushort)Number(2), (uint)Number(4), (uint)Number(4), unchecked((long)Number(8))),
        };

    private TreePath ReadPath() => new(Take(Number(2)));

    private ulong Number(uint bytes)
    {
        Span<byte> padded = stackalloc byte[sizeof(ulong)];
        padded.Clear();
        Take(bytes).Span.CopyTo(padded);
        return BinaryPrimitives.ReadUInt64LittleEndian(padded);
    }

    private ReadOnlyMemory<byte> Take(ulong bytes)
    {
        if (bytes > (ulong)_rest.Length)
        {
            (_rest, _isTruncated) = (default, true);
            return default;
        }

        ReadOnlyMemory<byte> taken = _rest[..(int)bytes];
        _rest = _rest[(int)bytes..];
        return taken;
    }
}
