namespace Graft.Run.Supervisor;

/// <summary>
/// Updates the ledger from the WAL's committed state: decides whether the open commit took effect, and finds commits
/// that didn't pass through the supervisor.
/// </summary>
/// <remarks>
/// A very large commit may have no checksum (<see cref="WalReader.ComputeChecksum"/>). If it is abandoned, and an
/// outside process commits exactly as many frames within milliseconds, only the audit finds the difference.
/// </remarks>
internal sealed class WalTracker(IDatabaseFiles files, WalReader wal, CommitLedger ledger, GuardReports reports)
{
    private ulong _knownSalt;
    private bool _isOpenCommitSeen;
    private bool _isBlockingWriters;

    /// <summary>
    /// Whether frames of the copy have vanished without a reset by the application. The caller clears this flag after
    /// starting an audit, which shows whether a checkpoint saved the frames.
    /// </summary>
    internal bool HasLostFrames { get; set; }

    /// <summary>
    /// Whether the open commit's frames are complete, and its writer holds the EXCLUSIVE lock. Such a writer publishes
    /// its commits only in its own memory, so the commit stays open until the next one, but needs no more polling.
    /// </summary>
    internal bool IsOpenCommitComplete { get; private set; }

    /// <summary>Whether a WAL with commits has appeared that no connection wrote, such as one from a backup.</summary>
    internal bool HasForeignWal { get; private set; }

    /// <summary>Rereads the WAL's header, at the start or after the application has changed it.</summary>
    internal void AcceptWal()
    {
        wal.Load();
        _knownSalt = wal.Salt;
    }

    /// <summary>Records that the open commit is new or was extended.</summary>
    internal void OnOpened() => _isOpenCommitSeen = IsOpenCommitComplete = false;

    /// <summary>Rereads the WAL's header. Returns false if there is no valid one.</summary>
    internal bool Load()
    {
        bool isValid = wal.Load();
        if (wal.Salt != _knownSalt)
        {
            // An outside process has changed the WAL. Our own locks must not keep the old WAL's index in use.
            files.CloseIdleConnection();
        }

        if (isValid && wal.Salt != _knownSalt)
        {
            _knownSalt = wal.IsIndexLive ? wal.Salt : _knownSalt;
            HasForeignWal |= wal.Salt != _knownSalt && wal.Recover(default).Frames > 0;
        }

        if (ledger.DependsOnOtherWal(wal.Salt))
        {
            HasLostFrames = true;
            ledger.OnWalReset();
        }

        return isValid;
    }

    /// <summary>
    /// Updates the ledger. Returns whether its base is now the committed state, without an open commit.
    /// </summary>
    internal bool Observe()
    {
        if (!Load())
        {
            return true;
        }

        if (wal.IsIndexLive)
        {
            IsOpenCommitComplete = false;
            return TryObserveIndex() && (!ledger.HasOpenCommit || TryAbandonOpenCommit());
        }

        switch (files.FindLock(SqliteLock.Database))
        {
            case LockKind.None when !files.IsWalOpen:
            case var _ when ledger.Pages == 0 && !files.IsWalOpen:
                // The first send can't wait for the lock's holder, whose open of the WAL waits for that send.
                Recover();
                return true;
            case LockKind.None or LockKind.Write:
                // Don't move the base here. The writer may have written a commit frame's header over an identical old
                // page, which looks like a commit before the supervisor has received the call.
                IsOpenCommitComplete =
                    ledger.HasOpenCommit
                    && (IsOpenCommitComplete || wal.Recover(ledger.Base).Frames >= ledger.LastFrame);
                return !ledger.HasOpenCommit;
            default:
                // A process is about to recover the WAL.
                return false;
        }
    }

    /// <summary>Updates the ledger with the commits that a live WAL index has published.</summary>
    internal void ObservePublished()
    {
        if (wal.IsIndexLive && !TryObserveIndex() && Load())
        {
            TryObserveIndex();
        }
    }

    /// <summary>Updates the ledger while no process has the WAL open.</summary>
    internal void Recover()
    {
        if (Load())
        {
            Settle(wal.Recover(ledger.Base));
        }
    }

    /// <summary>Updates the ledger to a committed state that the open commit's writer can no longer change.</summary>
    internal void Settle(in WalState now)
    {
        // Without pwrite, the filter misses the last frame of a commit's padding, whose write SQLite splits.
        uint last = ledger.LastFrame;
        if (
            ledger.Pages > 0
            && now.Frames > last
            && !(last > 0 && now.Frames == last + 1 && wal.RepeatsCommit(last + 1))
        )
        {
            reports.ReportMissedCommit();
        }

        ledger.CloseOpenCommit(now);
        IsOpenCommitComplete = false;
        WalState known = ledger.Base;
        if (now.HasFramesOf(known))
        {
            return;
        }

        if (now.Frames <= known.Frames)
        {
            HasLostFrames = true;
            wal.ForgetIndex();
        }

        for (uint frame = known.Frames + 1; frame <= now.Frames; frame++)
        {
            FrameHeader header = wal.ReadHeader(frame);
            ledger.MarkStale(header.Page, header.Page);
            if (header.Commit != 0)
            {
                ledger.MarkStale(header.Commit + 1L, uint.MaxValue);
            }
        }

        ledger.MoveBase(now);
    }

    /// <summary>
    /// Holds or releases SQLite's write lock, so that writers see a locked database while readers continue. Must be
    /// called repeatedly, because the WAL index comes and goes, and its recovery needs that lock.
    /// </summary>
    internal void BlockWriters(bool isBlocking)
    {
        if (isBlocking && wal.IsIndexLive && wal.TryReadIndex(out _, out _))
        {
            _isBlockingWriters = files.TryLock(SqliteLock.Writer);
        }
        else if (_isBlockingWriters)
        {
            _isBlockingWriters = false;
            files.Unlock(SqliteLock.Writer);
        }
    }

    // Leaves the open commit open only if nothing was published since, because its writer may still be running.
    private bool TryObserveIndex()
    {
        if (!wal.TryReadIndex(out WalState now, out _) || (now.Frames > 0 && now.Salt != wal.Salt))
        {
            return false;
        }

        if (now.Frames == 0 && now.Salt != wal.Salt && ledger.Base.Frames > 0)
        {
            // After a complete checkpoint, SQLite resets the index first and the WAL afterwards.
            ledger.OnWalReset();
        }
        else if (!now.HasFramesOf(ledger.Base))
        {
            Settle(now);
        }

        return true;
    }

    private bool TryAbandonOpenCommit()
    {
        // The writer is probably about to publish the commit, and taking the lock could disturb the next writer. So
        // wait for the next poll.
        if (!_isOpenCommitSeen || !files.TryLock(SqliteLock.Writer))
        {
            _isOpenCommitSeen = true;
            return false;
        }

        // A connection that has switched to exclusive locking writes without the index's locks.
        if (files.FindLock(SqliteLock.Database) != LockKind.Write && TryObserveIndex() && ledger.HasOpenCommit)
        {
            wal.Erase(ledger.Base.Frames + 1);
            Settle(ledger.Base);
        }

        if (!_isBlockingWriters)
        {
            files.Unlock(SqliteLock.Writer);
        }

        return !ledger.HasOpenCommit;
    }
}
