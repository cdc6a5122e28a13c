using Graft.Consensus;

namespace Graft.Archive;

/// <summary>A base snapshot whose parts are all in the archive.</summary>
/// <param name="Name">The base snapshot's name.</param>
/// <param name="Parts">The number of parts.</param>
/// <param name="FileBytes">The length of the snapshot file.</param>
/// <param name="Bytes">The total size of the parts in the archive.</param>
internal sealed record ArchivedBase(BaseName Name, int Parts, long FileBytes, long Bytes)
{
    /// <summary>The last entry that the snapshot covers.</summary>
    internal LogIndex Last => Name.Last.Index;

    /// <summary>Opens the snapshot file.</summary>
    internal BaseDownload Open(IArchiveStore store, ArchiveKeys keys) => new(store, Name, Parts, FileBytes, keys);
}
