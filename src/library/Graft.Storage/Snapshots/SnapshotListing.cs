using Graft.Consensus;

namespace Graft.Storage;

/// <summary>One snapshot of a group, as identified by the file name.</summary>
/// <param name="Last">The last entry that the snapshot covers.</param>
/// <param name="Verdict">The result of verifying the snapshot.</param>
internal sealed record SnapshotListing(EntryId Last, SnapshotVerdict Verdict);
