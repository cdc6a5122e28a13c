using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>Options for a <see cref="PageStateMachine"/>'s replica.</summary>
internal sealed record PageOptions
{
    /// <summary>The directory, in which each group has its own subdirectory.</summary>
    internal required string Directory { get; init; }

    /// <summary>A disk to use instead of the real file system, rooted at the group's directory.</summary>
    internal IDisk? Disk { get; init; }

    /// <summary>Whether all work runs on the calling thread instead of a background thread.</summary>
    internal bool Inline { get; init; }

    /// <summary>The journal size, in bytes, at which its pages are moved into the database files.</summary>
    internal long JournalBytesMax { get; init; } = 64 << 20;

    /// <summary>The read rate limit for the digest under rules 1, and for scrubbing under rules 2.</summary>
    internal long DigestBytesPerSecond { get; init; } = 64 << 20;

    /// <summary>
    /// Returns the free and total bytes of <see cref="Disk"/>. If null, a write that finds such a disk full fails.
    /// </summary>
    internal Func<(long Free, long Total)>? MeasureDisk { get; init; }

    internal TreeLimits Limits { get; init; } = new();
}
