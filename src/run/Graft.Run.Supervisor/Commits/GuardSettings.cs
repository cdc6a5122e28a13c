namespace Graft.Run.Supervisor;

/// <summary>How a <see cref="DatabaseGuard"/> identifies its database to the node.</summary>
/// <param name="Position">The database field of the message headers.</param>
/// <param name="Name">The database's path in the replicated tree.</param>
/// <param name="IsReplicated">Whether the cluster has the pages of the main file. If not, all are sent first.</param>
/// <param name="KeepsIndex">
/// Whether the index file stays when SQLite deletes the WAL. With <c>--keep-wal</c>, the supervisor locks that file
/// before the next connection has opened it.
/// </param>
internal sealed record GuardSettings(byte Position, byte[] Name, bool IsReplicated, bool KeepsIndex = false);
