namespace Graft.Pages;

/// <summary>The index entry of one page image in the journal.</summary>
/// <param name="Generation">The base file that the page belongs to.</param>
/// <param name="Page">The page number.</param>
/// <param name="Patch">The offset of the <see cref="PagePatch"/> to apply to the image, or zero.</param>
/// <param name="Version">The version that the image is, or will be, committed in.</param>
/// <param name="Offset">The image's offset in its segment, or <see cref="PageEntry.Zeros"/>.</param>
/// <param name="Hash">The page's hash.</param>
/// <param name="Older">The link to the page's previous frame, or zero.</param>
internal readonly record struct Frame(
    ulong Generation,
    uint Page,
    int Patch,
    long Version,
    long Offset,
    ulong Hash,
    ulong Older
)
{
    /// <summary>The approximate size of a frame in memory.</summary>
    internal const int Bytes = 48;

    /// <summary>
    /// Returns the link to a frame. Links are never reused while the store is open, so a link identifies the contents
    /// of a page, even after its segment has been folded. Segment numbers start at 1, so no link is zero.
    /// </summary>
    internal static ulong Link(uint segment, int slot) => ((ulong)segment << 32) | (uint)slot;

    internal static uint SegmentOf(ulong link) => (uint)(link >> 32);

    internal static int SlotOf(ulong link) => (int)(link & uint.MaxValue);
}
