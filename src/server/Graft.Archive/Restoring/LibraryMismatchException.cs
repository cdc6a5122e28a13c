using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Thrown when the log can't be replayed because the nodes used a different SQLite library.</summary>
/// <param name="needed">The description of the required engine.</param>
/// <param name="snapshot">The last entry of the preceding snapshot, which can be restored without that library.</param>
/// <param name="cause">The state machine's exception.</param>
internal sealed class LibraryMismatchException(string needed, LogIndex? snapshot, Exception cause)
    : Exception($"The cluster uses {needed}", cause)
{
    internal string RequiredEngine => needed;

    internal LogIndex? Snapshot => snapshot;
}
