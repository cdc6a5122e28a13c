using System.Buffers.Binary;

namespace Graft.Run.Files;

// Applies more operations than fit into one command, all of them or none. An upload stores the batches meanwhile, each
// starting at a block: the log index of its Defer operation, its length, and the encoded batch.
internal sealed partial class BatchApplier
{
    private const int RecordHeadBytes = sizeof(ulong) + sizeof(int);

    // The deferred operations take their versions from this command, so it can have no other operation.
    private string? Defer(in TreeOperation operation, ulong version)
    {
        if (version != TreeEntry.VersionOf(state.Index, 0) || !_reader.IsAtEnd)
        {
            return Malformed;
        }

        byte[] record = new byte[RecordHeadBytes + operation.Bytes.Length];
        BinaryPrimitives.WriteUInt64LittleEndian(record, state.Index);
        BinaryPrimitives.WriteInt32LittleEndian(record.AsSpan(sizeof(ulong)), operation.Bytes.Length);
        operation.Bytes.CopyTo(record.AsMemory(RecordHeadBytes));
        return Write(operation with { Block = state.FindUpload(operation.Upload)?.Blocks ?? 0, Bytes = record });
    }

    private string? ApplyDeferred(in TreeOperation operation)
    {
        if (state.FindUpload(operation.Upload) is not { } upload || ReadDeferred(upload, operation.Size) is not { } all)
        {
            return "The deferred operations are incomplete.";
        }

        if (CheckDeferred(all, upload) is { } refusal)
        {
            return refusal;
        }

        state.Discard(upload);
        foreach ((TreeOperation each, ulong version) in ListDeferred(all))
        {
            if (Apply(each, version) is { } problem)
            {
                return problem;
            }
        }

        return null;
    }

    private List<(ulong Index, ReadOnlyMemory<byte> Batch)>? ReadDeferred(StagedEntry upload, ulong count)
    {
        if (upload.Extents.Exists(extent => (long)extent.Block + extent.Count > upload.Blocks))
        {
            return null;
        }

        List<(ulong Index, ReadOnlyMemory<byte> Batch)> batches = [];
        byte[] head = new byte[TreeBatch.BlockBytes];
        for (uint block = 0; block < upload.Blocks; )
        {
            state.Heap.Read(upload, block, head);
            ulong index = BinaryPrimitives.ReadUInt64LittleEndian(head);
            int length = BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(sizeof(ulong)));
            long blocks = BlockHeap.CountBlocks((long)RecordHeadBytes + length);
            if (
                index >= state.Index
                || length is < 0 or > TreeBatch.OperationBytesMax
                || block + blocks > upload.Blocks
            )
            {
                return null;
            }

            byte[] record = new byte[blocks * TreeBatch.BlockBytes];
            state.Heap.Read(upload, block, record);
            batches.Add((index, record.AsMemory(RecordHeadBytes, length)));
            block += (uint)blocks;
        }

        return (ulong)batches.Count == count ? batches : null;
    }

    // A malformed operation is listed with kind 0, and ends the list.
    private static IEnumerable<(TreeOperation Operation, ulong Version)> ListDeferred(
        List<(ulong Index, ReadOnlyMemory<byte> Batch)> batches
    )
    {
        var reader = new TreeBatchReader();
        foreach ((ulong index, ReadOnlyMemory<byte> batch) in batches)
        {
            bool isValid = reader.TryBegin(batch);
            for (int position = 0; !isValid || !reader.IsAtEnd; position++)
            {
                if (!isValid || position == TreeBatch.OperationsMax || reader.TryRead() is not { } operation)
                {
                    yield return default;
                    yield break;
                }

                yield return (operation, TreeEntry.VersionOf(index, position));
            }
        }
    }

    // Checks all operations against the present tree. None may destroy what a later one needs.
    private string? CheckDeferred(List<(ulong Index, ReadOnlyMemory<byte> Batch)> batches, StagedEntry upload)
    {
        HashSet<TreePath> directories = [];
        (long entries, long linkBytes) = (View.EntryCount, 0);
        foreach ((TreeOperation operation, _) in ListDeferred(batches))
        {
            TreePath path = operation.Path;
            string? problem = operation.Kind switch
            {
                TreeOperationKind.Directory => CheckPlace(path),
                TreeOperationKind.Publish when operation.Upload != upload.Number => CheckPlace(path)
                    ?? CheckPublish(operation),
                TreeOperationKind.Link => CheckPlace(path)
                    ?? CheckLink(operation)
                    ?? CheckSpace(linkBytes += TreeBatch.BlockBytes),
                TreeOperationKind.Attributes => CheckPath(path)
                    ?? (View.Find(path) is null ? NotReplicated(path) : null),
                TreeOperationKind.Discard => null,
                _ => Malformed,
            };
            if (problem is not null)
            {
                return problem;
            }

            if (operation.Kind == TreeOperationKind.Directory)
            {
                directories.Add(new TreePath(path.Bytes.ToArray()));
            }
        }

        return null;

        string? CheckPlace(TreePath path) =>
            CheckPath(path)
            ?? (directories.Contains(path.Parent) ? null : CheckParent(path))
            ?? (View.Find(path) is null && ++entries > limits.EntriesMax ? limits.DescribeTooMany(path) : null);
    }
}
