using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Graft.Pages;

namespace Graft.Run.Files;

/// <summary>
/// Stores the blocks of all files, links, uploads and parts in one store file, and the owner of each block in another.
/// </summary>
internal sealed class BlockHeap(PageStore store)
{
    internal const int OwnersFile = 1;
    internal const int HeapFile = TreeImage.HeapFile;

    private const int BlockBytes = TreeBatch.BlockBytes;
    private const int OwnerBytes = 8;
    private const int OwnersPerPage = BlockBytes / OwnerBytes;

    private readonly IdAllocator _pages = new(1);
    private readonly List<Extent> _freed = [];
    private readonly byte[] _block = new byte[BlockBytes];

    /// <summary>If not null, receives the number of each page whose contents change.</summary>
    internal List<uint>? Changed { get; set; }

    /// <summary>The size of the blocks in use.</summary>
    internal long UsedBytes => (long)_pages.Count * BlockBytes;

    /// <summary>Returns the number of blocks that a number of bytes needs.</summary>
    internal static long CountBlocks(long bytes) => (bytes + BlockBytes - 1) / BlockBytes;

    /// <summary>Reads the owners, and returns the extents of each entry that has blocks.</summary>
    internal Dictionary<int, List<Extent>> Load()
    {
        Dictionary<int, List<Extent>> owned = [];
        IPageFile owners = store.File(OwnersFile);
        for (uint page = 1; page <= owners.PageCount; page++)
        {
            owners.Read(page, _block);
            for (int at = 0; at < OwnersPerPage; at++)
            {
                ReadOnlySpan<byte> owner = _block.AsSpan(at * OwnerBytes);
                if (BinaryPrimitives.ReadInt32LittleEndian(owner) is not 0 and var entry)
                {
                    uint heapPage = ((page - 1) * OwnersPerPage) + (uint)at + 1;
                    ref List<Extent>? extents = ref CollectionsMarshal.GetValueRefOrAddDefault(owned, entry, out _);
                    uint block = BinaryPrimitives.ReadUInt32LittleEndian(owner[sizeof(int)..]);
                    ExtentList.Append(extents ??= new List<Extent>(1), new Extent(block, heapPage, 1));
                    _pages.MarkUsed((int)heapPage);
                }
            }
        }

        foreach (List<Extent> extents in owned.Values)
        {
            extents.Sort(static (one, other) => one.Block.CompareTo(other.Block));
        }

        return owned;
    }

    /// <summary>Stores consecutive blocks of a staged entry. A partial last block is padded with zeros.</summary>
    internal void Write(StagedEntry entry, uint block, ReadOnlySpan<byte> bytes)
    {
        IPageFile heap = store.File(HeapFile);
        for (; !bytes.IsEmpty; block++, bytes = bytes[Math.Min(bytes.Length, BlockBytes)..])
        {
            uint page = ExtentList.PageOf(CollectionsMarshal.AsSpan(entry.Extents), block);
            if (page == 0)
            {
                page = (uint)_pages.Allocate();
                var added = new Extent(block, page, 1);
                ExtentList.Insert(entry.Extents, added);
                entry.Blocks++;
                SetOwner(added, entry.Id);
                heap.SetPageCount(Math.Max(heap.PageCount, page));
            }

            if (bytes.Length < BlockBytes)
            {
                bytes.CopyTo(_block);
                _block.AsSpan(bytes.Length).Clear();
            }

            heap.Write(page, bytes.Length < BlockBytes ? _block : bytes[..BlockBytes]);
            Changed?.Add(page);
        }
    }

    /// <summary>Reads consecutive blocks of a staged entry, which must all be stored.</summary>
    internal void Read(StagedEntry entry, uint block, Span<byte> to)
    {
        IPageFile heap = store.File(HeapFile);
        for (; !to.IsEmpty; block++, to = to[BlockBytes..])
        {
            heap.Read(ExtentList.PageOf(CollectionsMarshal.AsSpan(entry.Extents), block), to[..BlockBytes]);
        }
    }

    /// <summary>Returns the concatenated contents of pages.</summary>
    internal byte[] Copy(List<uint> pages)
    {
        IPageFile heap = store.File(HeapFile);
        byte[] bytes = new byte[pages.Count * BlockBytes];
        for (int at = 0; at < pages.Count; at++)
        {
            heap.Read(pages[at], bytes.AsSpan(at * BlockBytes, BlockBytes));
        }

        return bytes;
    }

    /// <summary>Zeroes the rest of a file's last block, which becomes visible if the file grows.</summary>
    internal void ClearTail(ReadOnlySpan<Extent> extents, long size)
    {
        int used = (int)(size % BlockBytes);
        if (used > 0 && ExtentList.PageOf(extents, (uint)(size / BlockBytes)) is not 0 and var page)
        {
            IPageFile heap = store.File(HeapFile);
            heap.Read(page, _block);
            if (_block.AsSpan(used).ContainsAnyExcept((byte)0))
            {
                heap.Modify(page)[used..].Clear();
                Changed?.Add(page);
            }
        }
    }

    /// <summary>Records the entry that blocks belong to, or zero for free blocks.</summary>
    internal void SetOwner(Extent extent, int entry)
    {
        IPageFile owners = store.File(OwnersFile);
        for (uint done = 0; done < extent.Count; )
        {
            (uint index, uint at) = Math.DivRem(extent.Page + done - 1, (uint)OwnersPerPage);
            owners.SetPageCount(Math.Max(owners.PageCount, index + 1));
            Span<byte> page = owners.Modify(index + 1);
            for (; at < OwnersPerPage && done < extent.Count; at++, done++)
            {
                Span<byte> owner = page[((int)at * OwnerBytes)..];
                BinaryPrimitives.WriteInt32LittleEndian(owner, entry);
                BinaryPrimitives.WriteUInt32LittleEndian(owner[sizeof(int)..], entry == 0 ? 0 : extent.Block + done);
            }
        }
    }

    internal void Free(Extent extent)
    {
        SetOwner(extent, 0);
        for (uint done = 0; done < extent.Count; done++)
        {
            _pages.Free((int)(extent.Page + done));
        }

        _freed.Add(extent);
    }

    /// <summary>
    /// Truncates the free tail and zeroes the other free blocks. Afterwards, the files depend only on the blocks in
    /// use, however the log was divided into commits.
    /// </summary>
    internal void PrepareCommit()
    {
        if (_freed.Count == 0)
        {
            return;
        }

        uint count = (uint)_pages.End - 1;
        store.File(HeapFile).SetPageCount(count);
        store.File(OwnersFile).SetPageCount((count + OwnersPerPage - 1) / OwnersPerPage);
        foreach (Extent extent in _freed)
        {
            for (uint page = extent.Page; page < extent.Page + extent.Count && page <= count; page++)
            {
                if (!_pages.IsUsed((int)page))
                {
                    store.Zero(HeapFile, page, 1);
                }
            }
        }

        _freed.Clear();
    }
}
