namespace Graft.DatabasePages;

/// <summary>How the pages of a <see cref="PageSet"/> are compressed. The numbers are stored.</summary>
internal enum PagePacking
{
    /// <summary>They aren't: it wouldn't make them shorter.</summary>
    None = 0,

    /// <summary>RFC 7932.</summary>
    Brotli = 1,

    /// <summary>Snappy's block format, without frames.</summary>
    Snappy = 2,
}
