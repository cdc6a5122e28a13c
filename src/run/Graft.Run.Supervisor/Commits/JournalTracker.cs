using System.Buffers.Binary;

namespace Graft.Run.Supervisor;

/// <summary>Follows the transactions that use a rollback journal (https://sqlite.org/atomiccommit.html).</summary>
/// <remarks>
/// SQLite changes the main file only while the journal is hot, and ends both a commit and a rollback by finalizing the
/// journal: it deletes the file, truncates it, or zeroes its header. The main file is consistent at that moment.
/// </remarks>
internal sealed class JournalTracker(IDatabaseFiles files, IHeldCalls calls)
{
    private bool _usesLocks;
    private bool _isRefused;

    /// <summary>Whether the main file has changed since the last finalization, and so may be inconsistent.</summary>
    internal bool IsInTransaction { get; private set; }

    /// <summary>Whether the main file has changed after a refused finalization, which only a rollback does.</summary>
    internal bool IsUndoingRefusal { get; private set; }

    /// <summary>Whether the last finalization was replicated, but its writer died before executing the call.</summary>
    internal bool IsAbandoned { get; set; }

    /// <summary>Whether the journal exists and has a header, as in SQLite's <c>hasHotJournal</c>.</summary>
    internal bool IsHot()
    {
        Span<byte> first = stackalloc byte[1];
        files.Refresh(FileRole.Journal);
        files.Read(FileRole.Journal, 0, first);
        return first[0] != 0;
    }

    /// <summary>Records a change of the main file under a hot journal.</summary>
    internal void OnMainFileChanged()
    {
        _usesLocks = IsInTransaction ? _usesLocks : files.FindLock(SqliteLock.Database) == LockKind.Write;
        IsInTransaction = true;
        IsUndoingRefusal = _isRefused;
    }

    /// <summary>Returns whether a call on the journal would finalize a transaction.</summary>
    internal bool IsFinalization(in HeldCall call)
    {
        Span<byte> first = stackalloc byte[1];
        return IsInTransaction
            && call.Operation switch
            {
                FileOperation.Unlink => true,
                FileOperation.Truncate => call.Length == 0,
                FileOperation.Write => call.Offset == 0
                    && !Planted.PersistCommitNotHeld
                    && calls.TryRead(call, first)
                    && first[0] == 0,
                _ => false,
            };
    }

    /// <summary>
    /// Returns whether a finalization comes from SQLite, and not from a command such as <c>rm</c>. Some VFSes don't use
    /// <c>fcntl</c> locks, and then the two can't be distinguished.
    /// </summary>
    internal bool IsFromSqlite(in HeldCall call) => !_usesLocks || files.HasExclusiveLock(call);

    /// <summary>
    /// Whether the journal ends with the name of a super-journal, because the transaction spans several databases.
    /// </summary>
    internal bool HasSuperJournal()
    {
        const ulong Magic = 0xD9D505F920A163D7;
        Span<byte> end = stackalloc byte[sizeof(ulong)];
        files.Read(FileRole.Journal, Math.Max(end.Length, files.Length(FileRole.Journal) - end.Length), end);
        return BinaryPrimitives.ReadUInt64BigEndian(end) == Magic;
    }

    /// <summary>Records that a finalization failed. The journal stays hot, so the next access rolls back.</summary>
    internal void OnRefused() => (_isRefused, IsUndoingRefusal) = (true, false);

    internal void OnFinalized() => IsInTransaction = IsUndoingRefusal = IsAbandoned = _isRefused = false;
}
