namespace Graft.Consensus;

/// <summary>
/// Indicates that the log lost entries that this node may have acknowledged, because data that was known to be durable
/// is corrupt (docs/internals/storage-format.md).
/// </summary>
/// <param name="HighestAcknowledged">
/// The last entry that the node may have acknowledged, or null if that information is lost too.
/// </param>
public sealed record LostEntries(EntryId? HighestAcknowledged);
