namespace Graft.Pages;

/// <summary>The description of one page image or patch in a journal record.</summary>
/// <param name="Generation">The base file that the page belongs to.</param>
/// <param name="Page">The page number.</param>
/// <param name="Offset">The offset in the record's body, or <see cref="Zeros"/>.</param>
/// <param name="PageSize">The page size in bytes.</param>
/// <param name="Hash">The page's hash.</param>
/// <param name="Anchor">For a <see cref="PagePatch"/>, its anchor's offset in the segment; otherwise zero.</param>
internal readonly record struct PageEntry(
    ulong Generation,
    uint Page,
    int Offset,
    int PageSize,
    ulong Hash,
    int Anchor = 0
)
{
    /// <summary>The offset of a page of zeros, which has no image.</summary>
    internal const int Zeros = -1;

    internal static PageEntry Read(ref FieldReader reader)
    {
        var entry = new PageEntry(reader.UInt64(), reader.UInt32(), reader.Int32(), reader.Int32(), reader.UInt64());
        return entry.PageSize > 0 ? entry : entry with { PageSize = -entry.PageSize, Anchor = reader.Int32() };
    }

    internal void Write(RecordBuilder record)
    {
        record.UInt64(Generation);
        record.UInt32(Page);
        record.Int32(Offset);
        record.Int32(Anchor == 0 ? PageSize : -PageSize);
        record.UInt64(Hash);
        if (Anchor != 0)
        {
            record.Int32(Anchor);
        }
    }
}
