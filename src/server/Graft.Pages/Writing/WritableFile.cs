namespace Graft.Pages;

/// <summary>The writer's view of one file, including the uncommitted changes.</summary>
internal sealed class WritableFile(StoreWriter writer, PageReader reader, Generation generation, FileState state)
    : IPageFile
{
    // Excludes the dirty pages that have no hash.
    private ulong _checksum = state.Checksum;
    private long _changedAt = state.ChangedAt;
    private bool _isDetached;

    public int PageSize => state.PageSize;

    public uint PageCount { get; private set; } = state.PageCount;

    public ulong Checksum
    {
        get
        {
            ThrowIfUnusable();
            Dirty.HashChanged();
            return _checksum;
        }
    }

    internal int Id => state.Id;

    internal Generation Generation => generation;

    /// <summary>The file's description in the next commit.</summary>
    internal FileState State => state with { PageCount = PageCount, Checksum = Checksum, ChangedAt = _changedAt };

    private DirtyPages Dirty => writer.Dirty;

    public ulong Read(uint page, Span<byte> destination)
    {
        ThrowIfUnusable();
        PageArguments.CheckPage(this, page, destination.Length);
        int position = Dirty.Find(this, page);
        if (position < 0)
        {
            return reader.ReadUncommitted(generation, page, destination);
        }

        ref DirtyPage dirty = ref Dirty.All[position];
        Dirty.Read(dirty).CopyTo(destination);
        return dirty.Hash ?? PageHash.Of(page, destination);
    }

    public Span<byte> Modify(uint page) => Change(page, PageSize, keepsContents: true);

    public void Write(uint page, ReadOnlySpan<byte> bytes) =>
        bytes.CopyTo(Change(page, bytes.Length, keepsContents: false));

    public void SetPageCount(uint count)
    {
        ThrowIfUnusable();
        if (count != PageCount)
        {
            _changedAt = writer.NoteChange();
        }

        for (; PageCount > count; PageCount--)
        {
            Forget(PageCount);
        }

        // Each new page gets a frame, which hides whatever the page held before an earlier truncation.
        while (PageCount < count)
        {
            writer.MakeSpace(0);
            Dirty.Add(this, ++PageCount);
        }
    }

    /// <summary>Fills consecutive pages with zeros. The journal records such pages without their images.</summary>
    internal void Zero(uint first, uint count)
    {
        ThrowIfUnusable();
        ArgumentOutOfRangeException.ThrowIfZero(first);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(first - 1L + count, PageCount, nameof(count));
        for (uint done = 0; done < count; done++)
        {
            _changedAt = writer.NoteChange();
            writer.MakeSpace(0);
            Forget(first + done);
            Dirty.Add(this, first + done);
        }
    }

    internal void AddHash(ulong hash) => _checksum = unchecked(_checksum + hash);

    internal void SubtractHash(ulong hash) => _checksum = unchecked(_checksum - hash);

    /// <summary>Makes further use an error, after the file was replaced, deleted or rolled back.</summary>
    internal void Detach() => _isDetached = true;

    // Takes a page's current contents out of the checksum and out of the buffer.
    private void Forget(uint page)
    {
        int position = Dirty.Find(this, page);
        if (position >= 0)
        {
            Dirty.Remove(position);
        }
        else
        {
            SubtractHash(reader.HashUncommitted(generation, page));
        }
    }

    private Span<byte> Change(uint page, int bufferBytes, bool keepsContents)
    {
        ThrowIfUnusable();
        PageArguments.CheckPage(this, page, bufferBytes);
        _changedAt = writer.NoteChange();
        int position = Dirty.Find(this, page);
        if (position >= 0 && Dirty.All[position].Offset != PageEntry.Zeros)
        {
            return Dirty.Change(position);
        }

        if (!writer.MakeSpace(PageSize) && position >= 0)
        {
            Span<byte> zeros = Dirty.Change(position);
            zeros.Clear();
            return zeros;
        }

        Span<byte> image = Dirty.Change(Dirty.Add(this, page));
        SubtractHash(
            keepsContents ? reader.ReadUncommitted(generation, page, image) : reader.HashUncommitted(generation, page)
        );
        return image;
    }

    private void ThrowIfUnusable()
    {
        writer.Health.ThrowIfUnusable();
        if (_isDetached)
        {
            throw new InvalidOperationException(
                $"File {Id} was replaced, deleted or rolled back since it was fetched."
            );
        }
    }
}
