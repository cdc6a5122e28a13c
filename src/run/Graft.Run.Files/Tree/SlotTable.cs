using System.Buffers.Binary;
using System.Text;
using Graft.Pages;

namespace Graft.Run.Files;

/// <summary>
/// Stores the tree's header and one fixed-size slot for each entry in a store file (docs/internals/pages.md).
/// </summary>
internal sealed class SlotTable(PageStore store)
{
    internal const int SlotsFile = 0;
    internal const int Rules = 2;

    private const int SlotBytes = 512;
    private const int SlotsPerPage = TreeBatch.BlockBytes / SlotBytes;
    private const int DetailsAt = 40;
    private const int NameAt = 72;
    private const byte Incomplete = 1;
    private const byte Dropped = 2;

    private readonly IdAllocator _ids = new(1);

    private static ReadOnlySpan<byte> Magic => "GRAFTTRE"u8;

    /// <summary>Reads all slots.</summary>
    /// <param name="visitNode">Receives each entry that has a path, without its extents and children.</param>
    /// <param name="visitStaged">Receives each upload and each transaction's parts, without their extents.</param>
    /// <returns>The header.</returns>
    /// <exception cref="InvalidDataException">The file has another format.</exception>
    internal (LastRun Run, bool IsRestoring, DateTimeOffset? CompleteSince) Load(
        Action<TreeNode> visitNode,
        Action<StagedEntry> visitStaged
    )
    {
        IPageFile file = store.File(SlotsFile);
        byte[] page = new byte[TreeBatch.BlockBytes];
        file.Read(1, page);
        if (!page.AsSpan().StartsWith(Magic) || BinaryPrimitives.ReadInt32LittleEndian(page.AsSpan(8)) != Rules)
        {
            throw new InvalidDataException(
                "The application's replicated files were written by a newer version of Graft. Upgrade this node."
            );
        }

        var run = new LastRun(BinaryPrimitives.ReadUInt64LittleEndian(page.AsSpan(12)), page[20] != 0);
        bool isRestoring = page[21] != 0;
        long completeTicks = BinaryPrimitives.ReadInt64LittleEndian(page.AsSpan(22));
        for (int id = 1; id < file.PageCount * SlotsPerPage; id++)
        {
            if (id % SlotsPerPage == 0)
            {
                file.Read(PageOf(id), page);
            }

            ReadOnlySpan<byte> slot = SlotIn(page, id);
            if ((TreeEntryKind)slot[0] == TreeEntryKind.Free)
            {
                continue;
            }

            _ids.MarkUsed(id);
            if ((TreeEntryKind)slot[0] is TreeEntryKind.Upload or TreeEntryKind.Parts)
            {
                visitStaged(ReadStaged(id, slot));
            }
            else
            {
                visitNode(ReadNode(id, slot));
            }
        }

        return (run, isRestoring, completeTicks == 0 ? null : new DateTimeOffset(completeTicks, TimeSpan.Zero));
    }

    /// <summary>Reserves a slot, which the caller must write before the commit.</summary>
    internal int Allocate() => _ids.Allocate();

    internal void Free(int id)
    {
        Clear(id);
        _ids.Free(id);
    }

    internal void WriteHeader(TreeView view)
    {
        Span<byte> slot = Clear(0);
        Magic.CopyTo(slot);
        BinaryPrimitives.WriteInt32LittleEndian(slot[8..], Rules);
        BinaryPrimitives.WriteUInt64LittleEndian(slot[12..], view.Run.Number);
        (slot[20], slot[21]) = (view.Run.IsUnderWay ? (byte)1 : (byte)0, view.IsRestoring ? (byte)1 : (byte)0);
        BinaryPrimitives.WriteInt64LittleEndian(slot[22..], view.CompleteSince?.UtcTicks ?? 0);
    }

    internal void Write(TreeNode node)
    {
        Span<byte> slot = Clear(node.Id);
        (slot[0], slot[1]) = (
            (byte)node.Kind,
            (byte)((node.IsIncomplete ? Incomplete : 0) | (node.IsDropped ? Dropped : 0))
        );
        BinaryPrimitives.WriteUInt16LittleEndian(slot[2..], node.Attributes.Mode);
        BinaryPrimitives.WriteInt32LittleEndian(slot[4..], node.Parent);
        BinaryPrimitives.WriteUInt32LittleEndian(slot[8..], node.Attributes.User);
        BinaryPrimitives.WriteUInt32LittleEndian(slot[12..], node.Attributes.Group);
        BinaryPrimitives.WriteInt64LittleEndian(slot[16..], node.Attributes.ModifiedNs);
        BinaryPrimitives.WriteInt64LittleEndian(slot[24..], node.Size);
        BinaryPrimitives.WriteUInt64LittleEndian(slot[32..], node.Version);
        BinaryPrimitives.WriteInt32LittleEndian(slot[DetailsAt..], node.StoreFile);
        slot[NameAt] = (byte)node.Name.Length;
        node.Name.CopyTo(slot[(NameAt + 1)..]);
    }

    internal void Write(StagedEntry staged)
    {
        Span<byte> slot = Clear(staged.Id);
        Span<byte> details = slot[DetailsAt..];
        slot[0] = (byte)(staged.Database is null ? TreeEntryKind.Upload : TreeEntryKind.Parts);
        BinaryPrimitives.WriteUInt64LittleEndian(details, staged.Number);
        if (staged is { Database: { } database, Transaction: { } open })
        {
            BinaryPrimitives.WriteInt32LittleEndian(details[8..], open.Parts);
            BinaryPrimitives.WriteInt32LittleEndian(details[12..], open.PageSize);
            BinaryPrimitives.WriteUInt32LittleEndian(details[16..], open.Size);
            BinaryPrimitives.WriteInt64LittleEndian(details[20..], (long?)open.SizeInHeader ?? -1);
            BinaryPrimitives.WriteUInt32LittleEndian(details[28..], staged.Pages);
            slot[NameAt] = (byte)Encoding.UTF8.GetBytes(database, slot[(NameAt + 1)..]);
        }
    }

    /// <summary>Truncates the free slots at the end.</summary>
    internal void PrepareCommit() => store.File(SlotsFile).SetPageCount(PageOf(_ids.End - 1));

    private static uint PageOf(int id) => (uint)(id / SlotsPerPage) + 1;

    private static Span<byte> SlotIn(Span<byte> page, int id) => page.Slice(id % SlotsPerPage * SlotBytes, SlotBytes);

    private static TreeNode ReadNode(int id, ReadOnlySpan<byte> slot) =>
        new(id, (TreeEntryKind)slot[0])
        {
            IsIncomplete = (slot[1] & Incomplete) != 0,
            IsDropped = (slot[1] & Dropped) != 0,
            Parent = BinaryPrimitives.ReadInt32LittleEndian(slot[4..]),
            Attributes = new EntryAttributes(
                BinaryPrimitives.ReadUInt16LittleEndian(slot[2..]),
                BinaryPrimitives.ReadUInt32LittleEndian(slot[8..]),
                BinaryPrimitives.ReadUInt32LittleEndian(slot[12..]),
                BinaryPrimitives.ReadInt64LittleEndian(slot[16..])
            ),
            Size = BinaryPrimitives.ReadInt64LittleEndian(slot[24..]),
            Version = BinaryPrimitives.ReadUInt64LittleEndian(slot[32..]),
            StoreFile = BinaryPrimitives.ReadInt32LittleEndian(slot[DetailsAt..]),
            Name = slot.Slice(NameAt + 1, slot[NameAt]).ToArray(),
        };

    private static StagedEntry ReadStaged(int id, ReadOnlySpan<byte> slot)
    {
        ReadOnlySpan<byte> details = slot[DetailsAt..];
        ulong number = BinaryPrimitives.ReadUInt64LittleEndian(details);
        if ((TreeEntryKind)slot[0] == TreeEntryKind.Upload)
        {
            return new StagedEntry(id, number);
        }

        long sizeInHeader = BinaryPrimitives.ReadInt64LittleEndian(details[20..]);
        return new StagedEntry(id, number)
        {
            Database = Encoding.UTF8.GetString(slot.Slice(NameAt + 1, slot[NameAt])),
            Pages = BinaryPrimitives.ReadUInt32LittleEndian(details[28..]),
            Transaction = new OpenCommit(
                number,
                BinaryPrimitives.ReadInt32LittleEndian(details[8..]),
                BinaryPrimitives.ReadInt32LittleEndian(details[12..]),
                BinaryPrimitives.ReadUInt32LittleEndian(details[16..]),
                sizeInHeader < 0 ? null : (uint)sizeInHeader
            ),
        };
    }

    // The result is valid until the next call on any file of the store.
    private Span<byte> Clear(int id)
    {
        IPageFile file = store.File(SlotsFile);
        file.SetPageCount(Math.Max(file.PageCount, PageOf(id)));
        Span<byte> slot = SlotIn(file.Modify(PageOf(id)), id);
        slot.Clear();
        return slot;
    }
}
