using System.IO.Hashing;

namespace Graft.Pages;

/// <summary>The hash of a page. Part of the formats of the page store, log entries and snapshots.</summary>
internal static class PageHash
{
    /// <summary>
    /// Returns the XXH3 hash of a page, seeded with the page number so that a misplaced page differs.
    /// </summary>
    internal static ulong Of(uint page, ReadOnlySpan<byte> bytes) => XxHash3.HashToUInt64(bytes, page);
}
