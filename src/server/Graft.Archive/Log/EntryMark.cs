using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>
/// A fingerprint that distinguishes different entries at the same index. If a cluster is copied and both copies keep
/// running, their fingerprints eventually differ.
/// </summary>
/// <param name="Term">The entry's term, or zero if unknown.</param>
/// <param name="Checksum">The leader's checksum, or zero if unknown.</param>
internal readonly record struct EntryMark(Term Term, uint Checksum)
{
    internal static EntryMark Of(StoredEntry entry) => new(entry.Id.Term, entry.Checksum);

    /// <summary>Whether both fingerprints could belong to the same entry.</summary>
    internal bool MayMatch(EntryMark other) =>
        (Term == other.Term || Term == default || other.Term == default)
        && (Checksum == other.Checksum || Checksum == 0 || other.Checksum == 0);
}
