namespace Graft.Sqlite;

/// <summary>The element type of a vector. The values are those of the type byte in libSQL's blobs.</summary>
internal enum VectorType : byte
{
    Float32 = 1,
    Float64 = 2,

    /// <summary>One bit per element, which stands for 1 or −1.</summary>
    Bit = 3,

    /// <summary>One byte per element, with a scale and an offset for the whole vector.</summary>
    Float8 = 4,
    Float16 = 5,

    /// <summary>The upper half of a 32-bit float.</summary>
    BFloat16 = 6,
}
