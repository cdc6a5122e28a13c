using System.Globalization;
using System.Text.Unicode;

namespace Graft.Run.Files;

/// <summary>
/// Applies the operations of a <see cref="TreeBatch"/>. Each is validated before it changes anything, with the same
/// result on every node.
/// </summary>
internal sealed partial class BatchApplier(TreeState state, TreeLimits limits)
{
    private const string Malformed = "The operation is malformed.";

    private readonly TreeBatchReader _reader = new();
    private readonly RecentPatches _patches = new();

    private TreeView View => state.View;

    /// <summary>Applies operations until one is refused.</summary>
    internal PageAnswer Apply(ReadOnlyMemory<byte> command)
    {
        if (!_reader.TryBegin(command))
        {
            return CommandValidator.Malformed;
        }

        if (CommandValidator.CheckRun(_reader.Run, View.Run, isEnd: false) is { } rejection)
        {
            return rejection;
        }

        for (int position = 0; !_reader.IsAtEnd; position++)
        {
            string? problem =
                position < TreeBatch.OperationsMax && _reader.TryRead() is { } operation
                    ? Apply(operation, TreeEntry.VersionOf(state.Index, position))
                    : Malformed;
            if (problem is not null)
            {
                return new PageAnswer(PageVerdict.OperationRefused, problem) { Position = position };
            }
        }

        return default;
    }

    /// <summary>
    /// Returns true if a batch only changes existing entries, and would be applied completely. Changes nothing. Any
    /// thread may call this while no command of the batch's run is being applied.
    /// </summary>
    internal bool Accepts(ReadOnlyMemory<byte> command)
    {
        var reader = new TreeBatchReader();
        Dictionary<ulong, (uint Blocks, long End)> uploads = [];
        HashSet<TreePath> published = [];
        long bytes = 0;
        bool isAccepted =
            state.StagedCount == 0
            && reader.TryBegin(command)
            && CommandValidator.CheckRun(reader.Run, View.Run, isEnd: false) is null;
        for (int position = 0; isAccepted && !reader.IsAtEnd; position++)
        {
            isAccepted = position < TreeBatch.OperationsMax && reader.TryRead() is { } operation && Passes(operation);
        }

        return isAccepted;

        // None of the accepted operations changes the outcome of a later check, except as counted here.
        bool Passes(TreeOperation operation)
        {
            (uint blocks, long end) = uploads.GetValueOrDefault(operation.Upload);
            switch (operation.Kind)
            {
                case TreeOperationKind.Write when published.Count == 0 && operation.Block >= end:
                    uint count = (uint)BlockHeap.CountBlocks(operation.Bytes.Length);
                    bytes += (long)count * TreeBatch.BlockBytes;
                    uploads[operation.Upload] = (blocks + count, (long)operation.Block + count);
                    return (CheckWrite(operation, uploads.Count - 1) ?? CheckSpace(bytes)) is null;
                case TreeOperationKind.Publish when operation.BaseVersion != 0 && published.Add(operation.Path):
                    uploads.Remove(operation.Upload);
                    return (CheckTarget(operation.Path) ?? CheckPublish(operation, blocks)) is null;
                case TreeOperationKind.Attributes:
                    return CheckPath(operation.Path) is null && View.Find(operation.Path) is not null;
                default:
                    return false;
            }
        }
    }

    private static string? CheckPath(TreePath path) =>
        path.IsValid
            ? null
            : $"'{path}' is not a valid path. A path has at most {TreePath.BytesMax} bytes and a name at most "
                + $"{TreePath.NameBytesMax}, and no name may be empty, '.' or '..'.";

    private static string NotReplicated(TreePath path) =>
        $"The attributes of '{path}' can't be set, because it isn't replicated.";

    private static string? CheckLink(in TreeOperation operation) =>
        operation.Bytes.Length is 0 or > TreePath.BytesMax || operation.Bytes.Span.Contains((byte)0)
            ? $"The target of the link '{operation.Path}' is not a valid path."
            : null;

    private string? Apply(in TreeOperation operation, ulong version) =>
        operation.Kind switch
        {
            TreeOperationKind.Directory => CheckTarget(operation.Path) ?? PutDirectory(operation, version),
            TreeOperationKind.Write => Write(operation),
            TreeOperationKind.Publish => CheckTarget(operation.Path)
                ?? CheckPublish(operation)
                ?? Publish(operation, version),
            TreeOperationKind.Link => CheckTarget(operation.Path) ?? PutLink(operation, version),
            TreeOperationKind.Move => CheckPath(operation.Path) ?? Move(operation.Path, new TreePath(operation.Bytes)),
            TreeOperationKind.Attributes => CheckPath(operation.Path) ?? SetAttributes(operation),
            TreeOperationKind.Delete => CheckPath(operation.Path) ?? Delete(operation.Path),
            TreeOperationKind.Discard => Discard(operation.Upload),
            TreeOperationKind.Incomplete => CheckPath(operation.Path) ?? SetIncomplete(operation),
            TreeOperationKind.Defer => Defer(operation, version),
            TreeOperationKind.ApplyDeferred => ApplyDeferred(operation),
            _ => SetRestoring(operation.Flag),
        };

    private string? CheckParent(TreePath path) =>
        CheckPath(path)
        ?? (
            View.Find(path.Parent) is { Kind: TreeEntryKind.Directory }
                ? null
                : $"'{path}' can't be stored, because '{path.Parent}' is not a replicated directory."
        );

    private string? CheckTarget(TreePath path) =>
        CheckParent(path)
        ?? (View.EntryCount >= limits.EntriesMax && View.Find(path) is null ? limits.DescribeTooMany(path) : null);

    private string? CheckSpace(long bytes) =>
        state.Heap.UsedBytes + (BlockHeap.CountBlocks(bytes) * TreeBatch.BlockBytes) > limits.BytesMax
            ? limits.DescribeTooLarge()
            : null;

    private string? PutDirectory(in TreeOperation operation, ulong version)
    {
        TreeNode? existing = View.Find(operation.Path) is { Kind: TreeEntryKind.Directory } found ? found : null;
        TreeNode node = (existing ?? new(state.AllocateId(), TreeEntryKind.Directory) { Version = version }) with
        {
            Attributes = operation.Attributes,
            IsIncomplete = operation.Flag,
            IsDropped = operation.IsDropped,
        };
        if (existing is null)
        {
            state.Put(operation.Path, node);
        }
        else
        {
            state.Update(node);
        }

        return null;
    }

    private string? Write(in TreeOperation operation)
    {
        StagedEntry? upload = state.FindUpload(operation.Upload);
        string? problem = CheckWrite(operation, upload is null ? state.StagedCount : null);
        if (problem is null)
        {
            state.Heap.Write(upload ?? state.BeginUpload(operation.Upload), operation.Block, operation.Bytes.Span);
        }

        return problem;
    }

    // The number of other staged entries matters only if the write begins an upload.
    private string? CheckWrite(in TreeOperation operation, int? otherStaged) =>
        operation.Upload == 0 ? "An upload's number must not be zero."
        : otherStaged >= limits.EntriesMax ? "Too many uploads are unpublished."
        : ((long)operation.Block * TreeBatch.BlockBytes) + operation.Bytes.Length > limits.BytesMax
            ? limits.DescribeTooLarge()
        : CheckSpace(operation.Bytes.Length);

    private string? CheckPublish(in TreeOperation operation) =>
        CheckPublish(operation, state.FindUpload(operation.Upload)?.Blocks ?? 0);

    private string? CheckPublish(in TreeOperation operation, uint stagedBlocks)
    {
        TreeNode? patched = operation.BaseVersion == 0 ? null : View.Find(operation.Path);
        if (operation.Size > (ulong)limits.BytesMax)
        {
            return limits.DescribeTooLarge();
        }

        if (stagedBlocks != operation.Block)
        {
            return string.Create(
                CultureInfo.InvariantCulture,
                $"The upload of '{operation.Path}' has {stagedBlocks} blocks instead of {operation.Block}."
            );
        }

        if (
            operation.BaseVersion != 0
            && (patched is not { Kind: TreeEntryKind.File } || patched.Version != operation.BaseVersion)
        )
        {
            return $"'{operation.Path}' is no longer the version of the file that the changes are based on.";
        }

        return null;
    }

    private string? Publish(in TreeOperation operation, ulong version)
    {
        StagedEntry? upload = state.FindUpload(operation.Upload);
        TreeNode? patched = operation.BaseVersion == 0 ? null : View.Find(operation.Path);

        // A new file takes over its upload's slot, so that the blocks keep their owner.
        TreeNode node = patched ?? new TreeNode(upload?.Id ?? state.AllocateId(), TreeEntryKind.File);
        Extent[] added = upload is null ? [] : [.. upload.Extents];
        if (upload is not null && patched is null)
        {
            state.Forget(upload);
        }
        else if (upload is not null)
        {
            upload.Extents.ForEach(extent => state.Heap.SetOwner(extent, node.Id));
            upload.Extents.Clear();
            state.Discard(upload);
        }

        long size = (long)operation.Size;
        Extent[] extents = ExtentList.Overlay(node.Extents, added, (uint)BlockHeap.CountBlocks(size), state.Heap.Free);
        state.Heap.ClearTail(extents, size);
        TreeNode published = node with
        {
            Attributes = operation.Attributes,
            Size = size,
            Version = version,
            Extents = extents,
            Patch = patched is null ? null : _patches.Add(new FilePatch(patched, size, added)),
        };
        if (patched is null)
        {
            state.Put(operation.Path, published);
        }
        else
        {
            state.Update(published);
        }

        return null;
    }

    private string? PutLink(in TreeOperation operation, ulong version)
    {
        ReadOnlySpan<byte> target = operation.Bytes.Span;
        string? problem = CheckLink(operation) ?? CheckSpace(target.Length);
        if (problem is null)
        {
            var staged = new StagedEntry(state.AllocateId(), 0);
            state.Heap.Write(staged, 0, target);
            state.Put(
                operation.Path,
                new TreeNode(staged.Id, TreeEntryKind.Link)
                {
                    Attributes = operation.Attributes,
                    Size = target.Length,
                    Version = version,
                    Extents = [.. staged.Extents],
                }
            );
        }

        return problem;
    }

    private string? Move(TreePath from, TreePath to)
    {
        if (View.Find(from) is not { } node)
        {
            return $"'{from}' can't be moved, because it isn't replicated.";
        }

        if (from == to)
        {
            return null;
        }

        string? problem =
            to.IsAtOrBelow(from) ? $"'{from}' can't be moved into itself."
            : CheckParent(to) is { } invalid ? invalid
            : CheckMovedPaths(node, from, to);
        if (problem is null)
        {
            state.Move(node, to);
        }

        return problem;
    }

    private string? CheckMovedPaths(TreeNode node, TreePath from, TreePath to)
    {
        if (
            to.Bytes.Length > from.Bytes.Length
            && View.Walk(node).Any(each => to.Bytes.Length + each.Bytes > TreePath.BytesMax)
        )
        {
            return $"'{from}' can't be moved to '{to}', because a path would exceed {TreePath.BytesMax} bytes.";
        }

        // Transactions must still be able to name each database. Every deletion is a move, so skip ordinary files.
        bool hidesDatabase =
            node.Kind is TreeEntryKind.Directory or TreeEntryKind.Database
            && View.Files.Values.Select(file => View.PathOf(View[file.Entry]))
                .Any(path =>
                    path.IsAtOrBelow(from)
                    && (
                        path.Bytes.Length - from.Bytes.Length + to.Bytes.Length > PageCommand.NameBytesMax
                        || !Utf8.IsValid(to.Bytes.Span)
                    )
                );
        return hidesDatabase
            ? $"'{from}' can't be moved to '{to}', because the path of a database must be UTF-8 of at most "
                + $"{PageCommand.NameBytesMax} bytes."
            : null;
    }

    private string? SetAttributes(in TreeOperation operation)
    {
        if (View.Find(operation.Path) is not { } node)
        {
            return NotReplicated(operation.Path);
        }

        state.Update(node with { Attributes = operation.Attributes });
        return null;
    }

    private string? SetIncomplete(in TreeOperation operation)
    {
        if (View.Find(operation.Path) is not { } node)
        {
            return $"'{operation.Path}' can't be marked, because it isn't replicated.";
        }

        state.Update(node with { IsIncomplete = operation.Flag });
        return null;
    }

    private string? Delete(TreePath path)
    {
        state.Delete(View.Find(path));
        return null;
    }

    private string? Discard(ulong upload)
    {
        state.Discard(state.FindUpload(upload));
        return null;
    }

    private string? SetRestoring(bool isRestoring)
    {
        state.SetRestoring(isRestoring);
        return null;
    }
}
