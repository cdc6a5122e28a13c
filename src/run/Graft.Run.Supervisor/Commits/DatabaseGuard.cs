namespace Graft.Run.Supervisor;

/// <summary>
/// Keeps the replicated copy of one database equal to the state that local SQLite processes see. The guard suspends the
/// call that completes a commit until a majority has the pages, reverts commits that the application abandoned, and
/// detects changes from outside the run (docs/internals/database-files.md). Single-threaded.
/// </summary>
/// <remarks>
/// One exchange with the node is in progress at a time. Meanwhile all calls that change a file wait in order, so the
/// pages can be read from the files while they are sent.
/// </remarks>
internal sealed partial class DatabaseGuard
{
    private const int IdleMilliseconds = 2000;
    private const int RetryMilliseconds = 1000;
    private const int AuditStepBytes = 256 << 10;

    private readonly GuardSettings _settings;
    private readonly IDatabaseFiles _files;
    private readonly IHeldCalls _calls;
    private readonly INodeLink _node;
    private readonly GuardReports _reports;
    private readonly CommitLedger _ledger = new();
    private readonly MainFile _main;
    private readonly WalReader _wal;
    private readonly WalTracker _tracker;
    private readonly JournalTracker _journal;
    private readonly PageSender _pages;
    private readonly Checkpointer _checkpointer;

    // The call of a process that has exited is removed only when its turn comes.
    private readonly Queue<HeldCall> _waiting = new(16);

    private Exchange _exchange;
    private Conditions _conditions;
    private byte[] _buffer = [];

    // A WAL frame as it will be after the current write, or after the held one.
    private byte[] _frame = [];

    // The header that the application wrote last, if it is a commit frame's and its checksum may prove nothing.
    private (int Process, uint Frame) _unverifiedHeader;

    // The frame whose page the application wrote last.
    private uint _lastPage;
    private uint _audited;
    private uint _backfilledAtAudit;
    private long _copyAt;
    private long _repairAt;

    internal DatabaseGuard(GuardSettings settings, IDatabaseFiles files, IHeldCalls calls, INodeLink node)
    {
        (_settings, _files, _calls, _node) = (settings, files, calls, node);
        _reports = new GuardReports(settings, files.Path, calls, node);
        _main = new MainFile(files);
        _wal = new WalReader(files);
        _tracker = new WalTracker(files, _wal, _ledger, _reports);
        _journal = new JournalTracker(files, calls);
        _pages = new PageSender(files, _wal, _ledger);
        _checkpointer = new Checkpointer(files, _main, _wal, _ledger);
        _tracker.AcceptWal();
        if (settings.IsReplicated && DatabaseHeader.Read(files) is { IsComplete: true } header && !_journal.IsHot())
        {
            _ledger.OnReplicated(header.PageSize, header.Pages);
        }

        Set(Conditions.BeganWithContents, files.Length(FileRole.Main) > 0);
    }

    private enum Purpose
    {
        None,
        WalCommit,
        JournalCommit,
        Repair,

        /// <summary>The repair after a replicated commit has failed locally. The writer waits for its error.</summary>
        Revert,

        /// <summary>An audit of all pages, whose failure ends the run.</summary>
        FullAudit,

        /// <summary>A step of the background audit, whose failure starts a full audit.</summary>
        AuditStep,
    }

    [Flags]
    private enum Conditions
    {
        None = 0,
        NoMajority = 1,

        /// <summary>
        /// The files may have been modified from outside, so a full audit must precede the next call.
        /// </summary>
        Suspect = 2,

        /// <summary>The last full audit read pages from the WAL, and so didn't check them in the main file.</summary>
        AuditAtReset = 4,

        /// <summary>The copy can't be repaired now, because the main file is empty or has a hot journal.</summary>
        NothingToSend = 8,
        Committed = 16,
        RepairRefused = 32,
        Copying = 64,

        /// <summary>The file wasn't empty at its promotion, so the first transaction may be a rollback.</summary>
        BeganWithContents = 128,
    }

    /// <summary>
    /// Whether <see cref="Poll"/> needs to run again soon. Otherwise only processes outside the run can cause a
    /// difference.
    /// </summary>
    internal bool IsUnsettled =>
        !HasFailed
        && (
            !IsIdle
            || _waiting.Count > 0
            || Has(Conditions.NoMajority | Conditions.Suspect)
            || (_ledger.HasOpenCommit && !_tracker.IsOpenCommitComplete)
            || (_ledger.IsStale && !_journal.IsInTransaction && !Has(Conditions.NothingToSend))
        );

    /// <summary>Whether an exchange with the node is in progress or due, or a call is waiting.</summary>
    internal bool IsBusy => !HasFailed && (!IsIdle || _waiting.Count > 0 || Has(Conditions.Suspect));

    /// <summary>Whether frames are being copied to the main file, one step per poll.</summary>
    internal bool IsCopying => Has(Conditions.Copying);

    /// <inheritdoc cref="GuardReports.HasFailed"/>
    internal bool HasFailed => _reports.HasFailed;

    /// <summary>
    /// Whether the main file may be inconsistent, because the journal holds a transaction that is incomplete or being
    /// rolled back. SQLite ignores the journal of an empty file (hasHotJournal in pager.c).
    /// </summary>
    internal bool HasHotJournal => _journal.IsHot() && _files.Length(FileRole.Main) > 0;

    /// <summary>
    /// Whether the file was put in place with a hot journal, and no process has begun the rollback. The cluster has
    /// nothing of this file, and the journal may belong to another database, so the file may still be replaced.
    /// </summary>
    internal bool AwaitsFirstRollback => !IsReplicated && !_journal.IsInTransaction && HasHotJournal;

    /// <inheritdoc cref="CommitLedger.IsStale"/>
    internal bool IsStale => _ledger.IsStale;

    /// <summary>Whether the cluster has a copy of the database.</summary>
    internal bool IsReplicated => _ledger.Pages > 0;

    /// <summary>Whether the cluster lacks the file's contents, other than a new database's first transaction.</summary>
    internal bool IsUnsent =>
        !IsReplicated
        && (!_journal.IsInTransaction || Has(Conditions.BeganWithContents))
        && _files.Length(FileRole.Main) > 0;

    /// <summary>Whether the file is incomplete, or has a hot journal that no process is rolling back.</summary>
    internal bool IsUnsendable =>
        _journal.IsInTransaction
            ? _files.FindLock(SqliteLock.Database) == LockKind.None
            : Has(Conditions.NothingToSend);

    /// <summary>Whether the cluster has ever rejected a repair or a first send.</summary>
    internal bool WasRepairRefused => Has(Conditions.RepairRefused) || _repairAt > 0;

    /// <summary>The number of commits replicated to the majority.</summary>
    internal long Commits { get; private set; }

    /// <summary>
    /// The number of times the copy was repaired, after an abandoned commit or a write from outside the run.
    /// </summary>
    internal long Repairs { get; private set; }

    /// <inheritdoc cref="GuardReports.Refused"/>
    internal long Refused => _reports.Refused;

    private bool IsIdle => _exchange.Purpose == Purpose.None;

    /// <summary>Notifies the node that the file is a database.</summary>
    internal void Announce() =>
        _reports.Announce(_ledger.PageSize, _main.Ownership, !IsReplicated && _files.Length(FileRole.Main) == 0);

    /// <summary>Sends pending parts. Call this when the node can accept messages again.</summary>
    internal void Send()
    {
        SendParts();
        Advance();
    }

    /// <summary>Handles the node's decision. Returns false if this database isn't waiting for that number.</summary>
    internal bool Decide(ulong number, bool isAccepted)
    {
        if (!_exchange.IsSent || number != _exchange.Number)
        {
            return false;
        }

        Exchange ended = _exchange;
        _exchange = default;
        switch (ended.Purpose)
        {
            case Purpose.WalCommit:
                FinishWalCommit(ended, isAccepted);
                break;
            case Purpose.JournalCommit:
                FinishJournalCommit(ended.Call, isAccepted);
                break;
            case Purpose.Repair when isAccepted:
                Repairs += IsReplicated ? 1 : 0;
                _ledger.OnReplicated(_pages.PageSize, _pages.Size);
                break;
            case Purpose.Repair:
                Set(Conditions.RepairRefused, true);
                break;
            case Purpose.Revert when isAccepted:
                Repairs++;
                _ledger.OnReplicated(_pages.PageSize, _pages.Size);
                _calls.Complete(ended.Call, -ended.Error);
                break;
            case Purpose.Revert:
                FailRevert();
                break;
            case Purpose.FullAudit when !isAccepted:
                _reports.ReportForeign("no longer matches the replicated pages");
                break;
            case Purpose.AuditStep when !isAccepted:
                Set(Conditions.Suspect, true);
                break;
        }

        Advance();
        return true;
    }

    /// <summary>Sets whether there is a majority. Without one, writers wait while readers continue.</summary>
    internal void SetMajority(bool hasMajority)
    {
        Set(Conditions.NoMajority, !hasMajority);
        _tracker.BlockWriters(!hasMajority);
        Advance();
    }

    /// <summary>
    /// Compares the copy with the local state and starts a repair if needed. Must be called every second, and every few
    /// milliseconds while <see cref="IsUnsettled"/> is true.
    /// </summary>
    /// <param name="now">A monotonic time, in milliseconds.</param>
    internal void Poll(long now)
    {
        // Another database's message may have drained the send buffer without this guard being notified.
        Send();
        _reports.Churn.Poll(now);
        _tracker.BlockWriters(Has(Conditions.NoMajority));
        _copyAt = Has(Conditions.Committed) ? now + IdleMilliseconds : _copyAt;
        _repairAt = Has(Conditions.RepairRefused) ? now + RetryMilliseconds : _repairAt;
        Set(Conditions.Committed | Conditions.RepairRefused | Conditions.Copying, false);
        if (!IsIdle || HasFailed)
        {
            return;
        }

        if (_journal.IsInTransaction && !_journal.IsHot())
        {
            _reports.ReportForeign("lost its rollback journal during a transaction");
        }

        if (TryObserve(out bool isKnown))
        {
            Announce();
            if (isKnown && _ledger.IsStale)
            {
                BeginRepair(now);
            }
            else if (isKnown && _checkpointer.HasWork && now >= _copyAt)
            {
                Set(Conditions.Copying, _checkpointer.TryStep() && _checkpointer.HasWork);
            }
        }

        Advance();
    }

    /// <summary>Compares the next pages with the node's copy, unless the database is busy.</summary>
    /// <returns>True if the pass over the database is complete.</returns>
    internal bool Audit()
    {
        if (HasFailed || _audited >= _ledger.Pages)
        {
            _audited = 0;
            return true;
        }

        if (IsIdle)
        {
            if (TryObserve(out _))
            {
                uint first = _audited + 1;
                _audited = (uint)Math.Min(_ledger.Pages, _audited + (long)(AuditStepBytes / _ledger.PageSize));
                _pages.SelectAudit(first, _audited, FindBackfilled());
                Begin(Purpose.AuditStep);
            }

            Advance();
        }

        return false;
    }

    /// <summary>
    /// Leaves the whole database in the main file, without a WAL, so that the file can be treated as an ordinary one.
    /// </summary>
    /// <returns>False if a process uses the database, or the main file isn't consistent.</returns>
    internal bool TryCheckpoint()
    {
        // A step of the background audit has read its pages once it is sent.
        bool isBusy = !IsIdle && !(_exchange is { Purpose: Purpose.AuditStep, IsSent: true });
        if (isBusy || HasFailed || _files.IsWalOpen || !_files.TryLock(SqliteLock.Database))
        {
            return false;
        }

        bool isDone = TryObserve(out bool isKnown) && isKnown && !HasHotJournal && TryFinishWal();
        _files.Unlock(SqliteLock.Database);
        return isDone;
    }

    /// <summary>
    /// Deletes the application's WAL or journal next to a foreign main file, because SQLite would apply them to that
    /// file. They contain nothing that the cluster lacks. Call this after all processes of the run have exited.
    /// </summary>
    internal void DiscardOwnSidecars()
    {
        if (!_reports.IsForeign)
        {
            return;
        }

        bool isOwnWal =
            !_ledger.IsStale
            && _wal.Load()
            && !_ledger.DependsOnOtherWal(_wal.Salt)
            && _wal.Recover(_ledger.Base).Frames <= _ledger.LastFrame;
        if (isOwnWal)
        {
            _files.Delete(FileRole.Wal);
        }

        if (_journal.IsInTransaction && _journal.IsHot())
        {
            _files.Delete(FileRole.Journal);
        }
    }

    private bool TryFinishWal()
    {
        bool isFinished = _checkpointer.TryFinish();
        if (isFinished)
        {
            OnWalReset();
        }

        return isFinished;
    }

    private bool Has(Conditions any) => (_conditions & any) != Conditions.None;

    private void Set(Conditions which, bool isSet) => _conditions = isSet ? _conditions | which : _conditions & ~which;

    // Starts a due audit, and handles the waiting calls until one of them has to wait again.
    private void Advance()
    {
        while (IsIdle && !HasFailed)
        {
            if (Has(Conditions.Suspect))
            {
                BeginFullAudit();
            }
            else if (_waiting.TryPeek(out HeldCall call) && (!_calls.IsHeld(call) || TryHandle(call)))
            {
                _waiting.Dequeue();
            }
            else if (!Has(Conditions.Suspect))
            {
                return;
            }
        }
    }

    // Returns false if the files may have been changed from outside.
    private bool CheckFiles(bool mayHaveGrown = false)
    {
        MainFile.Change change = _main.Check(mayHaveGrown);
        if (change == MainFile.Change.Replaced)
        {
            _reports.ReportForeign("is missing, or is no longer the same file");
        }
        else if (_files.IsWalLost)
        {
            _reports.ReportForeign("lost its write-ahead log while the application had it open");
        }
        else if (_tracker.HasForeignWal)
        {
            _reports.ReportForeign("has a write-ahead log that the application didn't write");
        }
        else if (change == MainFile.Change.Modified || _tracker.HasLostFrames || HasUnauditedCheckpoint())
        {
            _tracker.HasLostFrames = false;
            Set(Conditions.Suspect, true);
        }

        return !HasFailed && !Has(Conditions.Suspect);
    }

    // The audit skips stale pages, and the commits of outside processes make pages stale. So check the files before
    // looking for such commits, which may be built on a foreign file.
    private bool TryObserve(out bool isKnown)
    {
        _tracker.Load();
        isKnown = CheckFiles() && _tracker.Observe();
        return CheckFiles();
    }

    private void BeginFullAudit()
    {
        _tracker.Load();
        _tracker.HasLostFrames = false;
        _checkpointer.Forget();
        _wal.ForgetIndex();
        Set(Conditions.Suspect | Conditions.NothingToSend, false);
        if (!IsReplicated)
        {
            _ledger.MarkStale(1, uint.MaxValue);
            return;
        }

        Set(Conditions.AuditAtReset, _ledger.Base.Frames > 0);
        _backfilledAtAudit = FindBackfilled();
        _pages.SelectAudit(1, _ledger.Pages, _backfilledAtAudit);
        Begin(Purpose.FullAudit);
    }

    // A checkpoint that was in progress during the last audit may have left foreign pages in the main file.
    private bool HasUnauditedCheckpoint() => Has(Conditions.AuditAtReset) && FindBackfilled() > _backfilledAtAudit;

    private uint FindBackfilled() =>
        _ledger.Base.Frames > 0
        && _wal.IsIndexLive
        && _wal.TryReadIndex(out WalState now, out uint backfilled)
        && now.Salt == _ledger.Base.Salt
            ? backfilled
            : 0;

    private void BeginRepair(long now)
    {
        if (!_journal.IsInTransaction && !Has(Conditions.NoMajority) && now >= _repairAt && TrySelectRepair())
        {
            Begin(Purpose.Repair);
        }
    }

    private bool TrySelectRepair()
    {
        var header = DatabaseHeader.Read(_files);
        bool isValid = _ledger.Base.Frames > 0 ? header.PageSize == _wal.PageSize : header.IsComplete;
        Set(Conditions.NothingToSend, !isValid || _journal.IsHot());
        if (!Has(Conditions.NothingToSend))
        {
            _pages.SelectCommitted(
                header.PageSize,
                _ledger.Base.Frames > 0 ? _pages.FindSize(_ledger.Base.Pages) : header.Pages
            );
        }

        return !Has(Conditions.NothingToSend);
    }

    private void Begin(
        Purpose purpose,
        in HeldCall call = default,
        in FrameHeader header = default,
        ulong checksum = 0,
        int error = 0
    )
    {
        _reports.Announce(_pages.PageSize, _main.Ownership);
        _exchange = new Exchange(purpose, _node.TakeNumber(), call, header, checksum) { Error = error };
        SendParts();
    }

    private void SendParts()
    {
        bool isAudit = _exchange.Purpose is Purpose.FullAudit or Purpose.AuditStep;
        while (
            !IsIdle
            && !_exchange.IsSent
            && !HasFailed
            && (_pages.IsLast || !_node.IsWindowFull)
            && _node.TryReserve(_pages.Length, out Span<byte> body)
        )
        {
            _pages.Write(body);
            if (_pages.IsLast && !isAudit && !IsStillValid())
            {
                Drop();
                return;
            }

            int flags =
                (_pages.IsLast ? MessageHeader.Yes : 0) | (_pages.MayBeUnchanged ? PagesMessage.MayBeUnchanged : 0);
            _node.Send(Header(isAudit ? SupervisorMessage.Audit : SupervisorMessage.Pages, body.Length, flags));
            _exchange = _exchange with { HasParts = true, IsSent = _pages.IsLast };
            if (!_pages.IsLast)
            {
                _pages.Gather();
            }
        }
    }

    // The queue doesn't hold back processes outside the run. Such a process may have changed the files while we read
    // them, especially if the writer has exited.
    private bool IsStillValid()
    {
        if (_exchange.Purpose != Purpose.Repair)
        {
            return _calls.IsHeld(_exchange.Call) && CheckFiles();
        }

        _tracker.Load();
        return CheckFiles();
    }

    private void Drop()
    {
        if (_exchange.HasParts)
        {
            _node.Post(Header(SupervisorMessage.Dropped, 0, 0), []);
        }

        // If the call is still held, it is handled again after the audit. The calls that are already waiting can't
        // depend on it, because its process still holds SQLite's lock.
        if (_exchange.Purpose == Purpose.Revert && _calls.IsHeld(_exchange.Call))
        {
            FailRevert();
        }
        else if (_exchange.Purpose != Purpose.Repair)
        {
            _waiting.Enqueue(_exchange.Call);
        }

        _exchange = default;
    }

    private MessageHeader Header(SupervisorMessage kind, int length, int flags) =>
        new(length, (byte)kind, _settings.Position, (ushort)flags, _exchange.Number);

    /// <summary>A series of messages to which the node responds with one decision.</summary>
    /// <param name="Purpose">What the pages are sent for.</param>
    /// <param name="Number">The number that the decision refers to.</param>
    /// <param name="Call">The call that completes the commit, if any.</param>
    /// <param name="Header">The last frame's header, for a WAL commit.</param>
    /// <param name="Checksum">The checksum that the frame has once the commit is complete.</param>
    private readonly record struct Exchange(
        Purpose Purpose,
        ulong Number,
        HeldCall Call,
        FrameHeader Header,
        ulong Checksum
    )
    {
        internal bool HasParts { get; init; }

        /// <summary>The errno value that the call fails with after a revert.</summary>
        internal int Error { get; init; }

        /// <summary>Whether the last part was sent.</summary>
        internal bool IsSent { get; init; }
    }
}
