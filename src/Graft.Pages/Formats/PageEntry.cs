namespace Graft.Pages;

/// <summary>The description of one page image in a journal record.</summary>
/// <param name="Generation">The base file that the page belongs to.</param>
/// <param name="Page">The page number.</param>
/// <param name="Offset">The image's offset in the record's body, or <see cref="Zeros"/>.</param>
/// <param name="PageSize">The page size in bytes.</param>
/// <param name="Hash">The page's hash.</param>
internal readonly record struct PageEntry(ulong Generation, uint Page, int Offset, int PageSize, ulong Hash)
{
    /// <summary>The offset of a page of zeros, which has no image.</summary>
    internal const int Zeros = -1;

    internal static PageEntry Read(ref FieldReader reader) =>
        new(reader.UInt64(), reader.UInt32(), reader.Int32(), reader.Int32(), reader.UInt64());

    internal void Write(RecordBuilder record)
    {
        record.UInt64(Generation);
        record.UInt32(Page);
        record.Int32(Offset);
        record.Int32(PageSize);
        record.UInt64(Hash);
    }
}
