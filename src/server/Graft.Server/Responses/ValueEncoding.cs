namespace Graft.Server;

/// <summary>How SQL values are encoded in JSON.</summary>
internal enum ValueEncoding
{
    /// <summary>rqlite's encoding, with blobs as base64.</summary>
    Dialect,

    /// <summary>rqlite's encoding, with blobs as arrays of numbers.</summary>
    BlobArray,

    /// <summary>
    /// An encoding from which any JSON parser, including JavaScript's, can recover the exact SQLite value. See
    /// <see cref="Sqlite.TaggedValue"/>.
    /// </summary>
    Lossless,
}
