using Graft.Consensus;

namespace Graft.Archive;

/// <summary>An object's description of a contiguous range of one group's entries.</summary>
/// <param name="Group">The group.</param>
/// <param name="Epoch">The cluster's epoch.</param>
/// <param name="First">The first entry.</param>
/// <param name="Last">The last entry.</param>
/// <param name="Time">The latest timestamp of its entries, or the minimum time if none has one.</param>
/// <param name="Before">The fingerprint of the preceding entry, if the writer knew it.</param>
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
