namespace Graft.Pages;

/// <summary>Where the contents of a page are stored for one version.</summary>
/// <param name="Link">Identifies the contents among all that the page has had; see <see cref="Frame.Link"/>.</param>
/// <param name="Segment">The journal segment, or null for the base file.</param>
/// <param name="Offset">The offset in that file, or <see cref="PageEntry.Zeros"/>.</param>
/// <param name="Hash">The page's hash.</param>
/// <param name="Patch">The offset of the <see cref="PagePatch"/> to apply to the image, or zero.</param>
internal readonly record struct PageLocation(ulong Link, Segment? Segment, long Offset, ulong Hash, int Patch = 0);
