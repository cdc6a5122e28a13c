using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// Options for opening a write-ahead log. A value out of range throws <see cref="ArgumentException"/> on opening,
/// before any file is touched.
/// </summary>
public sealed record LogOptions
{
    /// <summary>The cluster that the directory must belong to.</summary>
    public required ClusterId Cluster { get; init; }

    /// <summary>The node that the directory must belong to.</summary>
    public required NodeId Node { get; init; }

    /// <summary>
    /// 64 random bits, stored if this start initializes the directory and otherwise ignored. An attacker who can guess
    /// them can write payloads that look like log records, which recovery could accept after nearby corruption. Zero
    /// provides no protection.
    /// </summary>
    public required ulong Salt { get; init; }

    /// <summary>
    /// A one-line description of the process and its host, shown to any process that finds the directory locked.
    /// </summary>
    public string Holder { get; init; } = "another log in this process";

    /// <summary>
    /// Whether to verify first that fsync can be trusted (<see cref="DiskSelfTest"/>). Ignored unless the disk is a
    /// <see cref="FileDisk"/>.
    /// </summary>
    public bool TestsDisk { get; init; }

    /// <summary>
    /// The size of a segment, in bytes. Must be a multiple of 4 KiB from 64 KiB to 1 GiB. The default is 64 MiB.
    /// </summary>
    public long SegmentBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The size of the in-memory cache of the log's tail, in bytes. Must be from 64 KiB to 1 GiB. The default is 16
    /// MiB.
    /// </summary>
    public int CacheBytes { get; init; } = 16 << 20;

    /// <summary>
    /// The largest payload that an entry may have, in bytes: an eighth of the cache, or a quarter of a segment if that
    /// is less.
    /// </summary>
    public int MaxPayloadBytes => (int)Math.Min(CacheBytes / 8, SegmentBytes / 4);

    /// <summary>The node's election timeout, which raises <see cref="WriteAheadLog.ElectionTimeout"/>.</summary>
    internal TimeSpan ElectionTimeout { get; init; }

    internal int BlockBytes => CacheBytes / 4;

    internal void ThrowIfInvalid()
    {
        if (SegmentBytes is < 64 << 10 or > 1 << 30 || SegmentBytes % SegmentHeader.Size != 0)
        {
            throw new ArgumentException(
                $"The segment size must be a multiple of 4 KiB between 64 KiB and 1 GiB, but was {SegmentBytes} bytes.",
                paramName: null
            );
        }

        if (CacheBytes is < 64 << 10 or > 1 << 30)
        {
            throw new ArgumentException(
                $"The log cache size must be between 64 KiB and 1 GiB, but was {CacheBytes} bytes.",
                paramName: null
            );
        }
    }
}
