using Graft.Consensus;

namespace Graft.Storage;

/// <summary>Supplies the payloads of entries that the host is about to write to the log.</summary>
public interface IEntrySource
{
    /// <summary>
    /// Returns the entry with exactly this index and term. Its payload must stay valid until the requesting write
    /// completes.
    /// </summary>
    /// <remarks>
    /// The Raft core requests only entries that the host has supplied, so a missing entry is a bug and this method must
    /// throw.
    /// </remarks>
    StoredEntry Find(GroupId group, EntryId id);
}
