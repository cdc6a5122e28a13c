using Graft.Consensus;

namespace Graft.Archive;

/// <summary>A row in a log object's table of contents. Describes a contiguous range of one group's entries.</summary>
/// <param name="Group">The group.</param>
/// <param name="Epoch">The cluster's epoch.</param>
/// <param name="First">The first entry.</param>
/// <param name="Last">The last entry.</param>
/// <param name="Time">The latest timestamp among the entries, or the minimum time if none has a timestamp.</param>
/// <param name="Before">The fingerprint of the preceding entry, if known to the writer.</param>
/// <param name="Digest">
/// A checksum of all entry headers. All nodes of a cluster compute the same value for the same entries.
/// </param>
internal sealed record LogRun(
    GroupId Group,
    Epoch Epoch,
    LogIndex First,
    LogIndex Last,
    DateTimeOffset Time,
    EntryMark Before,
    uint Digest
)
{
    /// <summary>The number of entries.</summary>
    internal ulong Count => Last.Value - First.Value + 1;
}
