namespace Graft.Run.Supervisor;

/// <summary>
/// The databases of a run, and the files that may become databases. Decides the application's calls on their files.
/// Single-threaded.
/// </summary>
/// <remarks>
/// A real path is absolute, and has neither symbolic links nor a null terminator. A signal can make the kernel repeat a
/// call, so every method must tolerate the same call twice. A database's number is valid until the next search.
/// </remarks>
internal interface IGuardedDatabases
{
    /// <summary>Whether <see cref="Poll"/> needs to run again within a few milliseconds.</summary>
    bool IsUnsettled { get; }

    /// <summary>The time until <see cref="Poll"/> needs to run again, in milliseconds.</summary>
    int PollMilliseconds { get; }

    /// <summary>
    /// Whether the last <see cref="TryRelease"/> failed only because a guard was busy, so that it should be repeated.
    /// </summary>
    bool IsReleaseDelayed { get; }

    /// <summary>Finds the database that an existing file belongs to.</summary>
    bool TryFind(FileIdentity file, out int database, out FileRole role);

    /// <summary>
    /// Finds the database whose file the application is about to open for writing. The file needn't exist. A file that
    /// may become a database is added. With flags of 0, finds only the files of existing databases.
    /// </summary>
    bool TryFind(ReadOnlySpan<byte> realPath, int openFlags, out int database, out FileRole role);

    /// <summary>Responds to a call, now or later.</summary>
    void Handle(int database, in HeldCall call);

    /// <summary>
    /// Stops guarding all databases at or below a path, because the application is about to delete, rename, replace or
    /// truncate the path. Returns true if there are none, and false if one is in use.
    /// </summary>
    /// <param name="realPath">The path.</param>
    /// <param name="thread">The thread that makes the call.</param>
    /// <param name="ownDescriptors">The number of connections that the call's own descriptor counts as.</param>
    bool TryRelease(ReadOnlySpan<byte> realPath, int thread, int ownDescriptors = 0);

    /// <summary>
    /// Returns whether SQLite may be changing a database or candidate: a process holds one of its locks, or its journal
    /// is hot. With <c>nolock=1</c> or a dot-file VFS, the journal is the only sign. A journal that was copied into
    /// place doesn't count until its rollback begins.
    /// </summary>
    bool IsInUse(int database);

    /// <summary>Returns whether a thread's process holds a POSIX lock that allows it to change any database.</summary>
    bool HasWriteLock(int thread);

    /// <summary>
    /// Returns whether a path belongs to a database that was just released for a call that the kernel hasn't executed
    /// yet. An open must then wait, or it would make the old file a database again.
    /// </summary>
    /// <param name="realPath">The path.</param>
    /// <param name="caller">The thread that is opening the path, or 0.</param>
    bool IsBeingReplaced(ReadOnlySpan<byte> realPath, int caller = 0);

    /// <summary>Handles the node's decision. Returns false if no database is waiting for this number.</summary>
    bool Decide(ulong number, bool isAccepted);

    /// <summary>Sets whether the cluster has a quorum.</summary>
    void SetMajority(bool hasMajority);

    /// <summary>Performs periodic work. Called at least once a second.</summary>
    void Poll();

    /// <summary>
    /// Looks for database files that the run has put in place without opening them. Called once, when all processes
    /// have exited, before <see cref="IsUnsettled"/> is checked.
    /// </summary>
    void OnProcessesExited();

    /// <summary>Sends pending messages. Called when the node can accept messages again.</summary>
    void Send();

    /// <summary>
    /// Returns whether a file has become a database. Until then, the application may write, map and link it like any
    /// other file.
    /// </summary>
    bool IsPromoted(int database);

    /// <summary>Returns the real path of a database's main file.</summary>
    string PathOf(int database);
}
