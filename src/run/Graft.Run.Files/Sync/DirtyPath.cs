namespace Graft.Run.Files;

/// <summary>The last changes to a path, as sequence numbers of the <see cref="ChangeTracker"/>.</summary>
/// <param name="WrittenAt">The last write, which may have left the size and modification time unchanged.</param>
/// <param name="ClosedAt">The last close by a writer.</param>
/// <param name="ReplacedAt">When the path received a file whose history is unknown.</param>
/// <param name="ScanAt">When events for this directory and everything inside it may last have been missed.</param>
internal readonly record struct DirtyPath(long WrittenAt, long ClosedAt, long ReplacedAt, long ScanAt)
{
    internal DirtyPath Merge(in DirtyPath other) =>
        new(
            Math.Max(WrittenAt, other.WrittenAt),
            Math.Max(ClosedAt, other.ClosedAt),
            Math.Max(ReplacedAt, other.ReplacedAt),
            Math.Max(ScanAt, other.ScanAt)
        );
}

/// <summary>The state of the <see cref="ChangeTracker"/> just before a path is read.</summary>
/// <param name="Changes">The path's changes.</param>
/// <param name="Sequence">The tracker's sequence number.</param>
/// <param name="IsScanned">Whether a scan has found the path, so that its events may have been missed.</param>
internal readonly record struct Observation(DirtyPath Changes, long Sequence, bool IsScanned);

/// <summary>What has changed since the dirty paths were last taken.</summary>
internal enum Disturbance : byte
{
    None,
    Contents,
    Names,
}
