namespace Graft.Consensus;

/// <summary>The metadata of a snapshot. The host keeps the data.</summary>
/// <param name="Last">The last entry that the snapshot covers (lastIncludedIndex, lastIncludedTerm).</param>
/// <param name="Membership">The configuration in effect at that entry, joint or not, and never a later one.</param>
/// <param name="MembershipIndex">The index at which that configuration was appended.</param>
/// <param name="Bytes">The size, if known. Used only to report progress.</param>
public sealed record Snapshot(EntryId Last, Membership Membership, LogIndex MembershipIndex, long Bytes = 0);
