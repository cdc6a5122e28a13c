namespace Graft.Supervisor;

/// <summary>A database's committed state, as read from SQLite's shared memory (the -shm file).</summary>
/// <param name="Salt">Identifies the WAL generation. SQLite picks a new salt whenever it resets the WAL.</param>
/// <param name="Checksum">The cumulative checksum of all frames, which distinguishes WALs of equal length.</param>
/// <param name="Frames">The number of committed frames. Later frames in the file are uncommitted.</param>
/// <param name="Pages">The database size, in pages.</param>
/// <param name="Changes">
/// A counter incremented by each commit. The counter restarts when SQLite recovers the shared memory from the WAL, so
/// it is never the sole basis for a decision that could lose a page.
/// </param>
internal readonly record struct WalState(ulong Salt, ulong Checksum, uint Frames, uint Pages, uint Changes)
{
    internal bool HasFramesOf(in WalState other) =>
        Salt == other.Salt && Frames == other.Frames && Checksum == other.Checksum;

    /// <summary>
    /// Falls back to the main file's size, because the shared memory has no size before the first commit.
    /// </summary>
    /// <param name="mainFile">The size of the main file, in pages.</param>
    internal WalState WithSize(uint mainFile) =>
        Pages != 0 || Planted.FreshSizeBelieved ? this : this with { Pages = mainFile };
}
