namespace Graft.Run.Supervisor;

// Decides the application's calls. Each TryHandle method returns false if the call has to wait for an audit or a
// majority.
internal sealed partial class DatabaseGuard
{
    private const int PageSizeMax = 65536;

    private const string NoHeader =
        "the file has no valid SQLite header. Encrypted databases aren't supported under graft run.";

    /// <summary>Responds to a call, now or later.</summary>
    internal void Handle(in HeldCall call)
    {
        if (HasFailed)
        {
            return;
        }

        if (call.Operation == FileOperation.Flush)
        {
            // The files are rebuilt from the Raft log at each start, and so need not survive a power loss.
            _calls.Complete(call, 0);
            return;
        }

        bool mayStart = IsIdle
            ? !Has(Conditions.Suspect) && (_waiting.Count == 0 || IsPartOfConnecting(call))
            : _exchange.Purpose != Purpose.FullAudit && IsPartOfConnecting(call);
        if (!mayStart || !TryHandle(call))
        {
            _waiting.Enqueue(call);
        }

        Advance();
    }

    // A reader's new connection must not wait for another connection's commit.
    private bool IsPartOfConnecting(in HeldCall call) =>
        call.Role == FileRole.Shared
            ? call.Operation != FileOperation.Unlink
            : call.Operation == FileOperation.Open
                && (call.Role == FileRole.Main || (call.Role == FileRole.Wal && !_files.HasExclusiveLock(call)));

    private bool TryHandle(in HeldCall call) =>
        (call.Role, call.Operation) switch
        {
            (FileRole.Wal or FileRole.Shared, FileOperation.Unlink) => TryHandleWalUnlink(call),
            (FileRole.Shared, _) => HandleIndexCall(call),
            (_, FileOperation.Open) => TryHandleOpen(call),
            (FileRole.Main, _) => TryHandleMainChange(call),
            (FileRole.Journal, _) => TryHandleJournalChange(call),
            (_, FileOperation.Truncate) => HandleWalTruncation(call),
            _ => TryHandleWalWrite(call),
        };

    private bool TryHandleOpen(in HeldCall call)
    {
        // A promoted file is no longer replicated as an ordinary one. The caller must not commit a reference
        // to it in another database before the cluster has its pages.
        if (call.Role != FileRole.Main && !IsReplicated)
        {
            if (Has(Conditions.RepairRefused))
            {
                _reports.Fail(call);
                return true;
            }

            if (IsIdle && TryObserve(out bool isKnown) && isKnown)
            {
                BeginRepair(_repairAt);
            }

            if (!IsIdle || HasFailed || Has(Conditions.NoMajority | Conditions.Suspect))
            {
                return false;
            }
        }

        if (IsIdle && call.Role == FileRole.Wal)
        {
            _tracker.Load();
        }

        if (IsIdle && call.Role != FileRole.Journal && !CheckFiles())
        {
            return false;
        }

        if (IsIdle && call.Role == FileRole.Wal && _files.HasExclusiveLock(call) && !_wal.IsIndexLive)
        {
            // The caller will recover the WAL into its own memory, where we can't see the result.
            _tracker.Recover();
        }

        _files.Open(call);
        return true;
    }

    private bool HandleIndexCall(in HeldCall call)
    {
        // SQLite truncates the index only while no other process uses it.
        if (
            call.Operation == FileOperation.Truncate
            && call.Length < _files.Length(FileRole.Shared)
            && _wal.IsIndexLive
        )
        {
            _reports.Refuse(call, "truncate the WAL index of");
        }
        else
        {
            _calls.Continue(call);
        }

        return true;
    }

    private bool TryHandleMainChange(in HeldCall call)
    {
        bool isWrite = call.Operation == FileOperation.Write;
        if (!CheckFiles(mayHaveGrown: true))
        {
            return false;
        }

        Span<byte> bytes = [];
        if (isWrite && !TryReadBytes(call, out bytes))
        {
            _reports.Refuse(call, "write more than a page at once to");
            return true;
        }

        bool isCheckpoint = !_journal.IsInTransaction && IsInCheckpoint(call, bytes);
        if (isCheckpoint && (isWrite || call.Length > 0))
        {
            // The next reset discards the frames, so we must have seen them.
            _tracker.ObservePublished();
        }
        else if (_journal.IsInTransaction || _journal.IsHot())
        {
            _journal.OnMainFileChanged();
            if (!(Planted.HotRollbackNotSent && _journal.IsAbandoned))
            {
                // The journal can't supply the list of pages, because reused freelist pages aren't journaled.
                _ledger.MarkBytesStale(
                    isWrite ? call.Offset : call.Length,
                    isWrite ? call.Offset + call.Length : long.MaxValue
                );
            }
        }
        else if (isWrite)
        {
            RefuseUnjournaled(call);
            return true;
        }
        else if (call.Length < FindCommittedLength())
        {
            _reports.Refuse(call, "truncate");
            return true;
        }

        // A write at the descriptor's position doesn't advance the position here. SQLite seeks before every write.
        int error = isWrite ? _main.Write(call.Offset, bytes) : _main.Truncate(call.Length);
        _calls.Complete(call, error != 0 ? -error : bytes.Length);
        return true;
    }

    // A checkpoint copies only committed frames. Under the EXCLUSIVE lock, which the last connection takes when it
    // closes, SQLite skips the checkpoint lock. Leaving WAL mode requires a change to the header, and so a journal.
    private bool IsInCheckpoint(in HeldCall call, ReadOnlySpan<byte> bytes) =>
        (_files.Refresh(FileRole.Shared) && _files.FindLock(SqliteLock.Checkpoint) == LockKind.Write)
        || (
            _files.Refresh(FileRole.Wal)
            && _files.HasExclusiveLock(call)
            && DatabaseHeader.Read(_files).IsWal
            && (call.Offset > 0 || bytes.Length < DatabaseHeader.Size || DatabaseHeader.Parse(bytes, 0).IsWal)
            && !_journal.IsHot()
        );

    private void RefuseUnjournaled(in HeldCall call)
    {
        if (!_files.HasExclusiveLock(call))
        {
            _reports.Refuse(call, "write outside of a transaction or checkpoint to");
            return;
        }

        const string Advice =
            "graft run doesn't support journal_mode MEMORY and OFF. Use WAL, DELETE, TRUNCATE or PERSIST.";
        _reports.Refuse(call, "write without a journal to", Advice);
        _reports.ReportRefusal($"Writes to {_files.Path} fail, because the application uses no journal. {Advice}");
    }

    private long FindCommittedLength()
    {
        var header = DatabaseHeader.Read(_files);
        return Math.Max(
            (long)header.Pages * header.PageSize,
            _ledger.IsStale ? 0 : (long)_ledger.Pages * _ledger.PageSize
        );
    }

    private bool TryHandleJournalChange(in HeldCall call)
    {
        if (!_journal.IsFinalization(call))
        {
            // Without a majority, stop a writer at its journal's header, before it locks readers out. Taking the
            // RESERVED lock instead would make a hot journal look cold to readers.
            if (
                Has(Conditions.NoMajority)
                && !_journal.IsInTransaction
                && call is { Operation: FileOperation.Write, Offset: 0 }
            )
            {
                return false;
            }

            Set(Conditions.NothingToSend, false);
            _calls.Continue(call);
            return true;
        }

        if (!CheckFiles())
        {
            return false;
        }

        bool isEmpty = _files.Length(FileRole.Main) == 0;
        var header = DatabaseHeader.Read(_files);
        if (!isEmpty && !_journal.IsFromSqlite(call))
        {
            _reports.Refuse(call, "remove the hot journal of", "Open the database with SQLite to roll back.");
        }
        else if (isEmpty || _journal.IsUndoingRefusal)
        {
            // The cluster may refuse this rollback too, and no one could read until it succeeds. Its pages stay stale,
            // and are sent later. An empty database has no page to send.
            _journal.OnFinalized();
            Set(Conditions.NothingToSend, false);
            _calls.Continue(call);
        }
        else if (!header.IsComplete)
        {
            _reports.WarnOfCommit(NoHeader);
            FinishJournalCommit(call, isAccepted: false);
        }
        else if (Has(Conditions.NoMajority))
        {
            return false;
        }
        else
        {
            _ledger.OnWalReset();
            _pages.SelectCommitted(header.PageSize, header.Pages);
            Begin(Purpose.JournalCommit, call);
        }

        return true;
    }

    private void FinishJournalCommit(in HeldCall call, bool isAccepted)
    {
        if (isAccepted)
        {
            // If the writer dies now, the next connection rolls back, and that finalization reverts the copy.
            OnCommitted();
            _journal.OnFinalized();
            _journal.IsAbandoned = !_calls.Continue(call);
        }
        else if (_journal.HasSuperJournal())
        {
            // SQLite has already deleted the super-journal, and would ignore the error (vdbeCommit in vdbeaux.c).
            _reports.FailRun(
                $"The cluster rejected a commit to {_files.Path}. In a transaction with attached databases, SQLite "
                    + "can't report that error, so the application was killed."
            );
        }
        else
        {
            _journal.OnRefused();
            _reports.Fail(call);
        }
    }

    private bool TryHandleWalWrite(in HeldCall call)
    {
        if (call is { Offset: 0, Length: WalReader.HeaderSize } && TryReadBytes(call, out Span<byte> walHeader))
        {
            _tracker.Load();
            CompleteWalReset(call, _files.Write(FileRole.Wal, 0, walHeader), walHeader.Length);
            return true;
        }

        // A process outside the run may have written the header.
        if (_wal.PageSize == 0)
        {
            _tracker.Load();
        }

        long frameSize = _wal.PageSize + FrameHeader.Size;
        (long before, long start) = Math.DivRem(call.Offset - WalReader.HeaderSize, frameSize);
        bool isInFrame =
            _wal.PageSize > 0 && start >= 0 && before is >= 0 and < int.MaxValue && start + call.Length <= frameSize;
        if (!isInFrame || (start < FrameHeader.Size && start + call.Length > FrameHeader.Size))
        {
            RefuseWalWrite(call);
            return true;
        }

        _frame = _frame.Length == frameSize ? _frame : new byte[frameSize];
        return TryHandleFrameWrite(call, (uint)before + 1, (int)start);
    }

    // SQLite writes a frame's header first, but from 3.55 on usually its page (walWriteOneFrame in wal.c). Meanwhile
    // the other part can be an earlier transaction's, so the checksum must show which write completes a commit.
    private bool TryHandleFrameWrite(in HeldCall call, uint frame, int start)
    {
        bool isHeader = start < FrameHeader.Size;
        bool isWholePage = call.Length == _wal.PageSize;
        Span<byte> written = _frame.AsSpan(start, (int)call.Length);
        _files.Read(FileRole.Wal, _wal.OffsetOf(frame), _frame.AsSpan(0, FrameHeader.Size));
        if (isHeader && !_calls.TryRead(call, written))
        {
            _reports.Fail(call);
            return true;
        }

        FrameHeader header = FrameHeader.Read(_frame);
        if (isHeader)
        {
            // A checksum of 0 is supplied later, but after a rollback to a savepoint, older releases may never do so.
            // The next commit's checksum then continues a value that isn't in the WAL.
            bool isUnverified =
                header.Commit != 0
                && (header.Checksum == 0 || (frame > 1 && _wal.ReadHeader(frame - 1).IsCommitWithoutChecksum));
            _unverifiedHeader = isUnverified ? (_calls.FindProcess(call), frame) : default;
        }

        if (!isHeader && !isWholePage && !_ledger.MayBePadding(frame, header) && !_ledger.IsRepeated(frame, header))
        {
            RefuseWalWrite(call);
            return true;
        }

        // The checksum is weak, and can also match the earlier page below a header that is written first.
        _lastPage = isWholePage ? frame : _lastPage;
        bool mayComplete = !isHeader || (frame == _lastPage && !_ledger.AddsChecksum(frame, header));
        if (header.Page != 0 && header.Commit != 0 && mayComplete)
        {
            if (!isWholePage)
            {
                _wal.ReadPage(frame, _frame.AsSpan(FrameHeader.Size));
            }

            if (!isHeader && !_calls.TryRead(call, written))
            {
                _reports.Fail(call);
                return true;
            }

            // Go can write the header and the page on different threads. Another process's page doesn't belong to the
            // header: the header's writer has died, and the next one writes its pages first.
            bool isComplete =
                header.Checksum != 0 && _wal.HasValidChecksum(frame, _frame)
                    ? start + call.Length == _frame.Length || _files.Length(FileRole.Wal) >= _wal.OffsetOf(frame + 1)
                    : isWholePage
                        && _unverifiedHeader.Frame == frame
                        && _unverifiedHeader.Process == _calls.FindProcess(call);
            if (isComplete)
            {
                return TryHandleCommitFrame(call, frame, header);
            }
        }

        if (isWholePage && frame <= _ledger.LastFrame)
        {
            _ledger.OnFrameWritten();
        }

        _calls.Continue(call);
        return true;
    }

    private void RefuseWalWrite(in HeldCall call) =>
        _reports.Refuse(call, "write something other than a single header or page to the WAL of");

    private bool TryHandleCommitFrame(in HeldCall call, uint frame, in FrameHeader header)
    {
        ReadOnlySpan<byte> bytes = _frame.AsSpan(FrameHeader.Size);
        if ((_ledger.IsRepeated(frame, header) && IsStillOpen()) || TryAddPadding(frame, header, bytes))
        {
            _calls.Continue(call);
            return true;
        }

        if (Has(Conditions.NoMajority))
        {
            return false;
        }

        bool isValid = _tracker.Load() && bytes.Length == _wal.PageSize;
        if (!CheckFiles())
        {
            return false;
        }

        // If the writer has exited, the next one may have overwritten the frames' headers.
        WalState before = _wal.ReadTransaction(frame, _pages.Transaction);
        _pages.Transaction[^1] = header.Page;
        ulong checksum = header.Checksum != 0 ? header.Checksum : _wal.ComputeChecksum(before, frame, bytes);
        if (!_calls.IsHeld(call))
        {
            return true;
        }

        if (isValid)
        {
            _tracker.Settle(before);
        }

        if (_tracker.HasLostFrames)
        {
            Set(Conditions.Suspect, true);
            return false;
        }

        if (!isValid || (_ledger.IsStale && DatabaseHeader.Read(_files).PageSize != _wal.PageSize))
        {
            _reports.WarnOfCommit(NoHeader);
            _reports.Fail(call);
            return true;
        }

        _pages.SelectTransaction(header.Commit, bytes);
        Begin(Purpose.WalCommit, call, header, checksum);
        return true;
    }

    // Some SQLite builds pad a commit to a sector boundary by repeating its last frame, and split the write at that
    // boundary (walWriteToLog in wal.c). Under exclusive locking a new transaction can look the same, but changes
    // nothing either.
    private bool TryAddPadding(uint frame, in FrameHeader header, ReadOnlySpan<byte> bytes)
    {
        if (!_ledger.MayBePadding(frame, header))
        {
            return false;
        }

        Span<byte> previous = GetBuffer(bytes.Length);
        _wal.ReadPage(frame - 1, previous);
        if (!previous.SequenceEqual(bytes) || _wal.ReadHeader(frame - 1).Commit != header.Commit)
        {
            return false;
        }

        if (!IsStillOpen())
        {
            return false;
        }

        _ledger.AddPadding(frame, header);
        _tracker.OnOpened();
        return true;
    }

    // If a commit was published since the open one began, a frame that looks like part of it is a new transaction.
    private bool IsStillOpen()
    {
        _tracker.ObservePublished();
        return _ledger.HasOpenCommit;
    }

    private void FinishWalCommit(in Exchange commit, bool isAccepted)
    {
        uint frame = _ledger.Base.Frames + (uint)_pages.Transaction.Count;
        if (isAccepted)
        {
            OnCommitted();
            _ledger.Open(_wal.Salt, frame, commit.Header, commit.Checksum, _pages.TransactionPages);
            _tracker.OnOpened();
            CompleteLastFrame(commit.Call, frame);
        }
        else if (_calls.IsHeld(commit.Call))
        {
            // The frame may still contain the same page from an earlier WAL generation, and would then be valid.
            _wal.Erase(frame);

            // SQLite rolls back without reading these frames (sqlite3WalUndo in wal.c), but would keep their space.
            _files.Truncate(FileRole.Wal, _wal.OffsetOf(_ledger.LastFrame + 1));
            _reports.Fail(commit.Call);
        }
    }

    // If the application made this write, we wouldn't learn of a failure, and the replicas would keep a commit that
    // SQLite has reported as failed.
    private void CompleteLastFrame(in HeldCall call, uint frame)
    {
        if (!_calls.IsHeld(call))
        {
            return;
        }

        int start = (int)((call.Offset - WalReader.HeaderSize) % _frame.Length);
        int error = _files.Write(FileRole.Wal, call.Offset, _frame.AsSpan(start, (int)call.Length));
        if (error == 0)
        {
            _calls.Complete(call, call.Length);
            return;
        }

        _wal.Erase(frame);
        _tracker.Settle(_ledger.Base);
        if (!TrySelectRepair())
        {
            FailRevert();
            return;
        }

        Begin(Purpose.Revert, call, error: error);
    }

    private void FailRevert() =>
        _reports.FailRun(
            $"Could not write a replicated commit to {_files.Path}-wal, nor revert it in the cluster. The application "
                + "was killed, because the commit would remain although it failed. Check the disk's free space."
        );

    private bool HandleWalTruncation(in HeldCall call)
    {
        _tracker.Observe();
        bool keepsFrames = _ledger.LastFrame == 0 || call.Length >= _wal.OffsetOf(_ledger.LastFrame + 1);
        if (keepsFrames && call.Length > 0)
        {
            _calls.Continue(call);
        }
        else if (keepsFrames || (call.Length == 0 && IsInCheckpoint(call, [])))
        {
            CompleteWalReset(call, _files.Truncate(FileRole.Wal, 0), 0);
        }
        else
        {
            _reports.Refuse(call, "truncate the WAL of");
        }

        return true;
    }

    private bool TryHandleWalUnlink(in HeldCall call)
    {
        if (!_files.Refresh(call.Role))
        {
            _calls.Continue(call);
        }
        else if (call.Role == FileRole.Shared && _files.HasExclusiveLock(call))
        {
            // The index is deleted with the WAL, once we know whether another process still uses both.
            _calls.Complete(call, 0);
        }
        else if (_files.HasExclusiveLock(call) || _files.Length(FileRole.Main) == 0)
        {
            DeleteWal(call);
        }
        else if (TryCheckpoint())
        {
            // Scripts delete leftover files before they start an application. The commits in those files are kept.
            _calls.Complete(call, 0);
        }
        else if (HasFailed || Has(Conditions.Suspect))
        {
            return false;
        }
        else
        {
            _reports.Refuse(call, "delete the WAL or WAL index of the open database");
        }

        return true;
    }

    // SQLite takes a process without locks for absent, and deletes the WAL that the process still writes to. Those
    // commits would be lost, so the file stays. An empty WAL counts as missing, which lets the caller leave WAL mode.
    private void DeleteWal(in HeldCall call)
    {
        _tracker.Load();
        bool hasIndex = _files.Refresh(FileRole.Shared);
        if (!_files.IsWalOpen)
        {
            _reports.OnWalDeleted(hasIndex);
            _ = hasIndex && !(_settings.KeepsIndex && call.Role == FileRole.Wal) ? _files.Delete(FileRole.Shared) : 0;
            CompleteWalReset(call, _files.Refresh(FileRole.Wal) ? _files.Delete(FileRole.Wal) : 0, 0);
        }
        else if (!_wal.IsIndexLive && _files.FindLock(SqliteLock.Readers) == LockKind.None && IsCheckpointed())
        {
            CompleteWalReset(call, _files.Truncate(FileRole.Wal, 0), 0);
        }
        else
        {
            _calls.Complete(call, 0);
        }

        bool IsCheckpointed() =>
            !hasIndex || (_wal.TryReadIndex(out WalState state, out uint backfilled) && backfilled == state.Frames);
    }

    // The supervisor executes resets itself, so that it never reads the old WAL afterwards.
    private void CompleteWalReset(in HeldCall call, int error, long result)
    {
        OnWalReset();
        _calls.Complete(call, error != 0 ? -error : result);
    }

    private void OnWalReset()
    {
        _ledger.OnWalReset();
        _tracker.AcceptWal();
        (_unverifiedHeader, _lastPage) = (default, 0);
        _wal.ForgetIndex();
        _checkpointer.Forget();
        Set(Conditions.Suspect, Has(Conditions.Suspect | Conditions.AuditAtReset));
        Set(Conditions.AuditAtReset, false);
    }

    private void OnCommitted()
    {
        Commits++;
        _ledger.OnReplicated(_pages.PageSize, _pages.Size);
        Set(Conditions.Committed, true);
        Set(Conditions.NothingToSend, false);
    }

    private bool TryReadBytes(scoped in HeldCall call, out Span<byte> bytes)
    {
        bytes = GetBuffer((int)Math.Min(call.Length, PageSizeMax));
        return bytes.Length == call.Length && _calls.TryRead(call, bytes);
    }

    private Span<byte> GetBuffer(int length)
    {
        _buffer = _buffer.Length >= length ? _buffer : new byte[length];
        return _buffer.AsSpan(0, length);
    }
}
