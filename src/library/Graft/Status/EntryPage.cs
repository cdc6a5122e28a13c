using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>A page of raw committed entries from a node's log.</summary>
/// <param name="Entries">
/// The entries in order, starting with the requested one. Empty if the log hasn't reached that entry yet.
/// </param>
/// <param name="Committed">
/// The last readable entry. If the page ends before this entry, continue after the page's last entry.
/// </param>
/// <param name="IsCut">
/// Whether the first requested entry was compacted into a snapshot on this node. Another node may still have the entry.
/// </param>
internal sealed record EntryPage(IReadOnlyList<StoredEntry> Entries, LogIndex Committed, bool IsCut);
