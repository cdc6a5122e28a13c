namespace Graft.Pages;

/// <summary>A changed page that has not been written to the journal.</summary>
internal struct DirtyPage
{
    /// <summary>The page's file, or null if the page was truncated away.</summary>
    internal WritableFile? File;

    internal uint Page;

    /// <summary>The offset of the image in the buffer, or <see cref="PageEntry.Zeros"/>.</summary>
    internal int Offset;

    /// <summary>The page's hash, or null if the file's checksum doesn't include the page yet.</summary>
    internal ulong? Hash;
}
