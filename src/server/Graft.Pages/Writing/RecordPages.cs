using System.Numerics;
using System.Runtime.InteropServices;
using Graft.Storage;

namespace Graft.Pages;

/// <summary>Lays out the pages of the next journal record, as images or as patches.</summary>
/// <remarks>
/// A patch never refers to another patch, a base file or another segment. So a page is always read from two places at
/// most, and a fold can neither tear nor delete an anchor that is still needed.
/// </remarks>
internal sealed class RecordPages(JournalIndex index, JournalWriter journal, bool isShared)
{
    // The offsets of patches and anchors have 32 bits.
    private const long SegmentBytesMax = 1 << 30;

    private readonly List<(int Position, PageEntry Entry)> _entries = [];
    private readonly RecordBuffer _body = new(isShared);
    private readonly RecordBuffer _anchor = new(isShared);

    /// <summary>The entries, each with its page's position in <see cref="DirtyPages.All"/>.</summary>
    internal ReadOnlySpan<(int Position, PageEntry Entry)> Entries => CollectionsMarshal.AsSpan(_entries);

    internal ReadOnlyMemory<byte> Body { get; private set; }

    /// <summary>Sets <see cref="Entries"/> and <see cref="Body"/>, which are valid until a page changes.</summary>
    internal void Build(DirtyPages dirty, bool allowsPatches)
    {
        dirty.HashChanged();
        _entries.Clear();
        Body = dirty.Images;
        allowsPatches &= journal.Active.Length + Body.Length < SegmentBytesMax;
        bool hasAnchors = false;
        for (int position = 0; position < dirty.All.Length; position++)
        {
            if (dirty.All[position] is { File: { } file } page)
            {
                int anchor = allowsPatches && page.Offset != PageEntry.Zeros ? FindAnchor(file, page.Page) : 0;
                hasAnchors |= anchor != 0;
                _entries.Add(
                    (
                        position,
                        new(file.Generation.Number, page.Page, page.Offset, file.PageSize, page.Hash!.Value, anchor)
                    )
                );
            }
        }

        if (hasAnchors)
        {
            Body = WritePatches(Body.Span);
        }
    }

    /// <summary>Declares that the record has been written.</summary>
    internal void Clear()
    {
        Body = default;
        _body.Release();
        _anchor.Release();
    }

    private int FindAnchor(WritableFile file, uint page)
    {
        PageLocation newest = index.Locate(file.Generation, page, long.MaxValue);
        return newest.Segment == journal.Active && newest.Offset != PageEntry.Zeros ? (int)newest.Offset : 0;
    }

    private ReadOnlyMemory<byte> WritePatches(ReadOnlySpan<byte> images)
    {
        if (_body.Bytes.Length < images.Length)
        {
            _body.Grow((int)BitOperations.RoundUpToPowerOf2((uint)images.Length));
        }

        int length = 0;
        foreach (ref (int Position, PageEntry Entry) each in CollectionsMarshal.AsSpan(_entries))
        {
            ref PageEntry entry = ref each.Entry;
            if (entry.Offset == PageEntry.Zeros)
            {
                continue;
            }

            ReadOnlySpan<byte> image = images.Slice(entry.Offset, entry.PageSize);
            int patchBytes = entry.Anchor == 0 ? 0 : WritePatch(entry.Anchor, image, _body.Bytes.AsSpan(length));
            if (patchBytes == 0)
            {
                image.CopyTo(_body.Bytes.AsSpan(length));
            }

            entry = entry with { Offset = length, Anchor = patchBytes == 0 ? 0 : entry.Anchor };
            length += patchBytes == 0 ? image.Length : patchBytes;
        }

        return _body.Bytes.AsMemory(0, length);
    }

    // The anchor isn't verified: the patch covers whatever differs from it, and readers verify the patched page.
    private int WritePatch(int anchorOffset, ReadOnlySpan<byte> image, Span<byte> patch)
    {
        if (_anchor.Bytes.Length < image.Length)
        {
            _anchor.Grow(image.Length);
        }

        Span<byte> anchor = _anchor.Bytes.AsSpan(0, image.Length);
        return journal.Active.File.TryReadFully(anchor, anchorOffset) ? PagePatch.Encode(anchor, image, patch) : 0;
    }
}
