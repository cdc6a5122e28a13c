namespace Graft.Run.Files;

/// <summary>The compression of the pages in a <see cref="PageSet"/>. The values are persisted.</summary>
internal enum PagePacking
{
    /// <summary>Uncompressed, because compression would not save space.</summary>
    None = 0,

    /// <summary>Brotli (RFC 7932).</summary>
    Brotli = 1,

    /// <summary>Snappy's block format, without framing.</summary>
    Snappy = 2,
}
