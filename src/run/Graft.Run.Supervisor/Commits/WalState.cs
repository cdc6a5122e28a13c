namespace Graft.Run.Supervisor;

/// <summary>The committed part of a WAL. Without frames, the main file alone is the database.</summary>
/// <param name="Salt">Identifies the WAL generation. SQLite picks a new salt whenever it resets the WAL.</param>
/// <param name="Checksum">The cumulative checksum of all frames, which distinguishes WALs of equal length.</param>
/// <param name="Frames">The number of committed frames. Later frames in the file are uncommitted.</param>
/// <param name="Pages">The database size after the last frame, in pages.</param>
internal readonly record struct WalState(ulong Salt, ulong Checksum, uint Frames, uint Pages)
{
    internal bool HasFramesOf(in WalState other) =>
        Frames == other.Frames && (Frames == 0 || (Salt == other.Salt && Checksum == other.Checksum));
}
