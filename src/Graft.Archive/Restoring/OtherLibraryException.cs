using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Another SQLite than the one here has applied the log, so it can't be replayed.</summary>
/// <param name="needed">A sentence that says which one.</param>
/// <param name="snapshot">The last entry of the snapshot before, which can be restored without it.</param>
/// <param name="cause">What the state machine has thrown.</param>
internal sealed class OtherLibraryException(string needed, LogIndex? snapshot, Exception cause)
    : Exception(needed, cause)
{
    internal LogIndex? Snapshot => snapshot;
}
