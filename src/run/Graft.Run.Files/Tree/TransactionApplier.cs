using System.Buffers.Binary;
using System.Globalization;
using Graft.Consensus;
using Graft.Pages;

namespace Graft.Run.Files;

/// <summary>Applies the commands of runs and database transactions to the tree.</summary>
/// <remarks>
/// The parts of a transaction are stored as they arrived, each with its length and from the start of a block. They
/// change the database only at the commit, so a snapshot or a reader never sees half a transaction.
/// </remarks>
internal sealed class TransactionApplier(PageStore store, TreeState state, TreeLimits limits)
{
    private readonly CommandValidator _validator = new();

    /// <summary>
    /// The last of the small commands that only overwrote or added pages. Reset this when the store commits.
    /// </summary>
    internal DeferredCommit? Deferred { get; set; }

    private TreeView View => state.View;

    internal PageAnswer Apply(ReadOnlyMemory<byte> bytes)
    {
        if (PageCommand.TryRead(bytes) is not { } command)
        {
            return CommandValidator.Malformed;
        }

        bool isEnd = command.Kind == PageCommandKind.EndRun;
        if (command.Kind == PageCommandKind.BeginRun)
        {
            state.SetRun(new LastRun(state.Index, IsUnderWay: true));
        }
        else if (CommandValidator.CheckRun(command.Run, View.Run, isEnd) is { } rejection)
        {
            return rejection;
        }
        else if (isEnd)
        {
            state.SetRun(View.Run with { IsUnderWay = false });
        }
        else if (command.Kind == PageCommandKind.Drop)
        {
            state.Discard(state.FindParts(command.Database));
        }
        else
        {
            return ApplyPages(command, bytes.Span);
        }

        return default;
    }

    private static void WritePages(IPageFile file, PageSet numbers, ReadOnlySpan<byte> pages)
    {
        for (int at = 0; at < numbers.Count; at++)
        {
            // Grow the file page by page, so that a large transaction doesn't first log all of its pages as zeros.
            file.SetPageCount(Math.Max(file.PageCount, numbers[at]));
            file.Write(numbers[at], pages.Slice(at * file.PageSize, file.PageSize));
        }
    }

    // If a faulty sender had deleted or replaced the database, its next transaction would otherwise become a database
    // of a few pages among zeros.
    private static string? CheckWhole(in PageCommand command, StagedEntry? parts) =>
        command.Kind == PageCommandKind.Commit
        && (long)command.Pages.Count + (command.Part == 0 ? 0 : parts!.Pages) < command.Size
            ? "starts a new database file, but doesn't have all of its pages"
            : null;

    private PageAnswer ApplyPages(in PageCommand command, ReadOnlySpan<byte> bytes)
    {
        var path = TreePath.Of(command.Database);
        TreeNode? node = path.IsValid && View.Find(path) is { Kind: TreeEntryKind.Database } found ? found : null;
        StagedEntry? parts = state.FindParts(command.Database);
        PageDatabase? database = Describe(node, command);
        string? problem = _validator.Validate(command, database, parts?.Transaction, out OpenCommit pending)
            ?? CheckLimits(command, bytes.Length)
            ?? (node is null ? CheckNew(path, command.Kind) : null)
            ?? (database is null or { Size: 0 } ? CheckWhole(command, parts) : null);

        // The remaining parts of a refused transaction must not be mistaken for the complete one.
        if (problem is null ? command.Part == 0 : parts?.Number == command.Number)
        {
            state.Discard(parts);
            parts = null;
        }

        if (problem is not null)
        {
            return CommandValidator.Refuse(command, problem);
        }

        if (command.Kind == PageCommandKind.Part)
        {
            byte[] record = new byte[sizeof(int) + bytes.Length];
            BinaryPrimitives.WriteInt32LittleEndian(record, bytes.Length);
            bytes.CopyTo(record.AsSpan(sizeof(int)));
            parts = state.UpdateParts(command.Database, pending, command.Pages.Count);
            state.Heap.Write(parts, parts.Blocks, record);
        }
        else
        {
            Commit(command, node ?? AddDatabase(path), parts);
        }

        return default;
    }

    // A transaction that changes the page size starts from an empty file.
    private PageDatabase? Describe(TreeNode? node, in PageCommand command)
    {
        if (node is null)
        {
            return null;
        }

        DatabaseFile file = View.Files[node.StoreFile];
        bool isResized = command.PageSize != file.PageSize && FirstPage.IsPageSize(command.PageSize);
        return new PageDatabase(command.Database, node.StoreFile, isResized ? command.PageSize : file.PageSize)
        {
            Size = isResized ? 0 : file.Size,
            Last = file.Last,
        };
    }

    private string? CheckLimits(in PageCommand command, int bytes) =>
        (long)command.Size * command.PageSize > limits.BytesMax
        || (command.Kind == PageCommandKind.Part && state.Heap.UsedBytes + bytes > limits.BytesMax)
            ? string.Create(CultureInfo.InvariantCulture, $"would exceed the limit of {limits.BytesMax:N0} bytes")
            : null;

    // The files that a commit depends on are replicated only before its last part, so earlier parts ignore them.
    private string? CheckNew(TreePath path, PageCommandKind kind)
    {
        if (!path.IsValid)
        {
            return "names a database whose path is not valid";
        }

        if (kind == PageCommandKind.Part)
        {
            return null;
        }

        TreeNode nearest = View.FindNearest(path, out TreePath missing);
        int added = missing.IsEmpty ? 0 : missing.Bytes.Span.Count(TreePath.Separator) + 1;
        bool isDirectory = nearest.Kind == TreeEntryKind.Directory;
        return missing.IsEmpty && isDirectory ? "would replace a replicated directory"
            : !missing.IsEmpty && !isDirectory ? $"needs the directory '{View.PathOf(nearest)}', which is a file"
            : View.Files.Count >= limits.DatabasesMax
                ? string.Create(
                    CultureInfo.InvariantCulture,
                    $"would exceed the limit of {limits.DatabasesMax} databases"
                )
            : View.EntryCount + added > limits.EntriesMax
                ? string.Create(
                    CultureInfo.InvariantCulture,
                    $"would exceed the limit of {limits.EntriesMax:N0} replicated files and directories"
                )
            : null;
    }

    // The transaction has the database's whole contents. SQLite would apply an older journal or WAL to them.
    private TreeNode AddDatabase(TreePath path)
    {
        foreach (string suffix in SqliteFiles.SidecarSuffixes)
        {
            if (View.Find(TreePath.Of($"{path}{suffix}")) is { Kind: TreeEntryKind.File } sidecar)
            {
                state.Delete(sidecar);
            }
        }

        return state.AddDatabase(path, position: 0);
    }

    private void Commit(in PageCommand command, TreeNode node, StagedEntry? parts)
    {
        if (!store.Contains(node.StoreFile) || store.File(node.StoreFile).PageSize != command.PageSize)
        {
            store.Replace(node.StoreFile, store.Stage(command.PageSize));
        }
        else if (parts is null && command.Size >= store.File(node.StoreFile).PageCount)
        {
            Defer(node.StoreFile, command.Pages, command.Pages.Count * command.PageSize);
        }

        IPageFile file = store.File(node.StoreFile);
        if (parts is not null)
        {
            WriteParts(file, parts);
            state.Discard(parts);
        }

        WritePages(file, command.Pages, _validator.Unpacked);
        file.SetPageCount(command.Size);
        state.RecordCommit(node, (command.Run, command.Number));
    }

    private void Defer(int storeFile, PageSet set, int bytes)
    {
        if (DeferredCommit.IsWorthwhile(bytes, Deferred))
        {
            uint[] numbers = new uint[set.Count];
            for (int at = 0; at < numbers.Length; at++)
            {
                numbers[at] = set[at];
            }

            Deferred = new DeferredCommit(storeFile, numbers, _validator.Unpacked[..bytes].ToArray(), Deferred);
        }
    }

    private void WriteParts(IPageFile file, StagedEntry parts)
    {
        byte[] record = new byte[TreeBatch.BlockBytes];
        byte[] pages = [];
        for (uint block = 0; block < parts.Blocks; )
        {
            state.Heap.Read(parts, block, record.AsSpan(0, TreeBatch.BlockBytes));
            int length = BinaryPrimitives.ReadInt32LittleEndian(record);
            int padded = (int)BlockHeap.CountBlocks(sizeof(int) + length) * TreeBatch.BlockBytes;
            record = record.Length < padded ? new byte[padded] : record;
            state.Heap.Read(parts, block, record.AsSpan(0, padded));
            block += (uint)(padded / TreeBatch.BlockBytes);

            PageSet set = PageCommand.TryRead(record.AsMemory(sizeof(int), length))!.Value.Pages;
            int bytes = set.Count * file.PageSize;
            pages = pages.Length < bytes ? new byte[bytes] : pages;
            bool isUnpacked = set.TryUnpack(pages.AsSpan(0, bytes));
            Invariant.Check(isUnpacked);
            WritePages(file, set, pages);
        }
    }
}
