namespace Graft;

/// <summary>The status of the log's disk, which all groups of a node share.</summary>
/// <param name="IsFull">Whether this group's commands are rejected for lack of space.</param>
/// <param name="Failure">The reason that the log has failed, or null if the log is healthy.</param>
/// <param name="OwesFor">
/// How long the oldest outstanding write has waited for the disk or for free space, or zero if there is none.
/// </param>
/// <param name="LastFlush">
/// The duration of the last fsync, including the preceding write. Null before the first fsync.
/// </param>
public sealed record DiskStatus(bool IsFull, string? Failure, TimeSpan OwesFor, TimeSpan? LastFlush)
{
    /// <summary>What uses the disk, if it is full.</summary>
    internal DiskUsage? Usage { get; init; }

    /// <summary>Whether the health evaluation and a status explanation report an fsync latency as slow.</summary>
    /// <remarks>A leader with such a latency occasionally loses leadership unnecessarily.</remarks>
    internal static bool IsSlow(TimeSpan flush) => flush > TimeSpan.FromMilliseconds(250);
}
