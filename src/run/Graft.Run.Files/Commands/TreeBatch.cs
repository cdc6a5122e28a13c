using System.Buffers;
using System.Buffers.Binary;
using Snappier;

namespace Graft.Run.Files;

/// <summary>
/// Builds a command with operations on the tree, which are applied in order (docs/internals/pages.md). Each
/// <c>TryAdd</c> method copies its arguments, and returns false without a change if the batch is full.
/// </summary>
/// <param name="commandBytesMax">The maximum size of the command, in bytes.</param>
internal sealed class TreeBatch(int commandBytesMax)
{
    /// <summary>The unit in which file contents are staged and stored.</summary>
    internal const int BlockBytes = 4096;

    /// <summary>The size of the header: version, kind, run, compression and uncompressed length.</summary>
    internal const int HeadBytes = 15;

    /// <summary>The maximum size of the uncompressed operations.</summary>
    internal const int OperationBytesMax = 8 << 20;

    internal const int OperationsMax = 1 << TreeEntry.PositionBits;
    internal const byte Version = 2;
    internal const byte Kind = 7;

    private const int AttributeBytes = 18;
    private const int WriteHeadBytes = 17;
    private const int DeferHeadBytes = 13;
    private const int DeferredBytesMax = 1 << 20;
    private const int CompressedBytesMin = 512;

    private readonly ArrayBufferWriter<byte> _operations = new();
    private readonly int _bytesMax = Math.Min(commandBytesMax - HeadBytes, OperationBytesMax);

    /// <summary>The number of operations, which is also the position of the next one.</summary>
    internal int Count { get; private set; }

    /// <summary>The uncompressed size of the operations, in bytes.</summary>
    internal int Length => _operations.WrittenCount;

    /// <summary>Whether the batch only stages blocks, so that it may be in flight with other such batches.</summary>
    internal bool HasOnlyWrites { get; private set; } = true;

    /// <summary>The largest whole number of blocks that one more write can carry, in bytes.</summary>
    internal int WriteBytesAvailable =>
        Count == OperationsMax ? 0 : Math.Max(0, _bytesMax - Length - WriteHeadBytes) / BlockBytes * BlockBytes;

    /// <summary>Returns whether all operations of another batch can be added.</summary>
    internal bool HasRoomFor(TreeBatch other) =>
        Count + other.Count <= OperationsMax && Length + other.Length <= _bytesMax;

    /// <summary>
    /// Creates a directory, replacing any other kind of entry, or sets the attributes and flag of an existing one.
    /// </summary>
    internal bool TryAddDirectory(TreePath path, EntryAttributes attributes, bool isIncomplete = false) =>
        TryBegin(TreeOperationKind.Directory, SizeOf(path) + AttributeBytes + 1)
        && Put(path).Put(attributes).Put(isIncomplete).End();

    /// <summary>Marks a root as <see cref="TreeEntry.IsDropped"/>, until it is added again.</summary>
    internal bool TryAddDropped(TreePath root, EntryAttributes attributes) =>
        TryBegin(TreeOperationKind.Directory, SizeOf(root) + AttributeBytes + 1)
        && Put(root).Put(attributes).PutNumber(2, 1).End();

    /// <summary>Stages consecutive blocks, and creates the upload if needed.</summary>
    /// <param name="upload">A number above zero that is unique in the run.</param>
    /// <param name="block">The position of the first block in the file, from zero.</param>
    /// <param name="bytes">The contents. A partial last block is padded with zeros.</param>
    internal bool TryAddWrite(ulong upload, uint block, ReadOnlySpan<byte> bytes) =>
        TryBegin(TreeOperationKind.Write, WriteHeadBytes - 1 + bytes.Length)
        && Put(upload).Put(block).Put((uint)bytes.Length).Put(bytes).End();

    /// <summary>Makes an upload's blocks the contents of a file, and consumes the upload.</summary>
    /// <param name="path">The file, whose parent must be a directory.</param>
    /// <param name="attributes">The file's attributes.</param>
    /// <param name="size">The file's length. Blocks beyond it are dropped.</param>
    /// <param name="upload">The upload, or zero if no blocks were staged.</param>
    /// <param name="blocks">The number of distinct blocks that the upload must have.</param>
    /// <param name="baseVersion">
    /// Zero to replace whatever is at the path; missing blocks then read as zeros. Otherwise the version of the
    /// ordinary file at the path, whose other blocks are kept.
    /// </param>
    internal bool TryAddPublish(
        TreePath path,
        EntryAttributes attributes,
        long size,
        ulong upload,
        uint blocks,
        ulong baseVersion = 0
    ) =>
        TryBegin(TreeOperationKind.Publish, SizeOf(path) + AttributeBytes + 28)
        && Put(path).Put(attributes).Put((ulong)size).Put(upload).Put(blocks).Put(baseVersion).End();

    /// <summary>Creates a symbolic link, replacing whatever is at the path.</summary>
    internal bool TryAddLink(TreePath path, EntryAttributes attributes, ReadOnlySpan<byte> target) =>
        TryBegin(TreeOperationKind.Link, SizeOf(path) + AttributeBytes + sizeof(ushort) + target.Length)
        && Put(path).Put(attributes).PutString(target).End();

    /// <summary>Moves an entry with everything inside it, replacing whatever is at the target.</summary>
    internal bool TryAddMove(TreePath from, TreePath to) =>
        TryBegin(TreeOperationKind.Move, SizeOf(from) + SizeOf(to)) && Put(from).Put(to).End();

    /// <summary>Deletes an entry with everything inside it. A missing path is not an error.</summary>
    internal bool TryAddDelete(TreePath path) => TryBegin(TreeOperationKind.Delete, SizeOf(path)) && Put(path).End();

    /// <summary>Sets the attributes of an existing entry.</summary>
    internal bool TryAddAttributes(TreePath path, EntryAttributes attributes) =>
        TryBegin(TreeOperationKind.Attributes, SizeOf(path) + AttributeBytes) && Put(path).Put(attributes).End();

    /// <summary>Drops an upload's blocks. A missing upload is not an error.</summary>
    internal bool TryAddDiscard(ulong upload) =>
        TryBegin(TreeOperationKind.Discard, sizeof(ulong)) && Put(upload).End();

    /// <summary>Sets <see cref="ITreeReader.IsRestoring"/>.</summary>
    internal bool TryAddRestoring(bool isRestoring) =>
        TryBegin(TreeOperationKind.Restoring, 1) && Put(isRestoring).End();

    /// <summary>Sets <see cref="TreeEntry.IsIncomplete"/> of an existing entry.</summary>
    internal bool TryAddIncomplete(TreePath path, bool isIncomplete) =>
        TryBegin(TreeOperationKind.Incomplete, SizeOf(path) + 1) && Put(path).Put(isIncomplete).End();

    /// <summary>Creates an empty batch that <see cref="TryAddDefer"/> can add to an empty batch of this size.</summary>
    internal TreeBatch NewDeferred() => new(Math.Min(_bytesMax, DeferredBytesMax) - DeferHeadBytes);

    /// <summary>Appends a batch to an upload instead of applying it. Must be the only operation of its batch.</summary>
    internal bool TryAddDefer(ulong upload, TreeBatch deferred)
    {
        ReadOnlySpan<byte> bytes = deferred.Encode(run: 0).Span;
        return TryBegin(TreeOperationKind.Defer, DeferHeadBytes - 1 + bytes.Length)
            && Put(upload).Put((uint)bytes.Length).Put(bytes).End();
    }

    /// <summary>Applies all batches of an upload or none, and consumes the upload.</summary>
    /// <param name="upload">The upload.</param>
    /// <param name="batches">The number of batches that the upload must have.</param>
    internal bool TryAddApplyDeferred(ulong upload, int batches) =>
        TryBegin(TreeOperationKind.ApplyDeferred, 2 * sizeof(ulong)) && Put(upload).Put((ulong)batches).End();

    /// <summary>Encodes the command into a new buffer.</summary>
    internal ReadOnlyMemory<byte> Encode(ulong run)
    {
        byte[] bytes = GC.AllocateUninitializedArray<byte>(HeadBytes + Length);
        Span<byte> body = bytes.AsSpan(HeadBytes);
        int length = 0;
        bool isCompressed =
            Length >= CompressedBytesMin
            && Snappy.TryCompress(_operations.WrittenSpan, body, out length)
            && length < Length;
        if (!isCompressed)
        {
            _operations.WrittenSpan.CopyTo(body);
        }

        (bytes[0], bytes[1], bytes[10]) = (Version, Kind, (byte)(isCompressed ? PagePacking.Snappy : PagePacking.None));
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(2), run);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(11), Length);
        return bytes.AsMemory(0, HeadBytes + (isCompressed ? length : Length));
    }

    /// <summary>Removes all operations, and keeps the buffer.</summary>
    internal void Clear()
    {
        _operations.ResetWrittenCount();
        (Count, HasOnlyWrites) = (0, true);
    }

    private static int SizeOf(TreePath path) => sizeof(ushort) + path.Bytes.Length;

    private bool TryBegin(TreeOperationKind kind, int bytes)
    {
        if (Count == OperationsMax || 1L + bytes > _bytesMax - Length)
        {
            return false;
        }

        HasOnlyWrites &= kind == TreeOperationKind.Write;
        _operations.GetSpan(1 + bytes)[0] = (byte)kind;
        _operations.Advance(1);
        return true;
    }

    private bool End()
    {
        Count++;
        return true;
    }

    private TreeBatch Put(ReadOnlySpan<byte> bytes)
    {
        _operations.Write(bytes);
        return this;
    }

    private TreeBatch PutNumber(ulong value, int bytes)
    {
        Span<byte> encoded = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(encoded, value);
        _operations.Write(encoded[..bytes]);
        return this;
    }

    private TreeBatch Put(bool value) => PutNumber(value ? 1UL : 0, 1);

    private TreeBatch Put(uint value) => PutNumber(value, sizeof(uint));

    private TreeBatch Put(ulong value) => PutNumber(value, sizeof(ulong));

    private TreeBatch PutString(ReadOnlySpan<byte> text) =>
        PutNumber(checked((ushort)text.Length), sizeof(ushort)).Put(text);

    private TreeBatch Put(TreePath path) => PutString(path.Bytes.Span);

    private TreeBatch Put(EntryAttributes attributes) =>
        PutNumber(attributes.Mode, sizeof(ushort))
            .Put(attributes.User)
            .Put(attributes.Group)
            .Put(unchecked((ulong)attributes.ModifiedNs));
}
