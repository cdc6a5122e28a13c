namespace Graft.Archive;

/// <summary>How a block is stored. The values are part of the storage format.</summary>
[Flags]
internal enum BlockFlags
{
    None = 0,

    /// <summary>This is the object's last block.</summary>
    Last = 1,

    /// <summary>The block is compressed with Brotli.</summary>
    Compressed = 2,

    All = Last | Compressed,
}
