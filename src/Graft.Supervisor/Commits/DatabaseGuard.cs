namespace Graft.Supervisor;

/// <summary>
/// Keeps the replicated copy of one database equal to the state that local SQLite processes see. The guard suspends the
/// last write of each commit until a majority has the pages, and reverts commits that the application abandoned.
/// Single-threaded.
/// </summary>
internal sealed class DatabaseGuard
{
    private readonly byte _database;
    private readonly IDatabaseFiles _files;
    private readonly IHeldWrites _writes;
    private readonly INodeLink _node;
    private readonly CommitLedger _ledger;
    private readonly CommitPages _pages;

    // The call of a process that has exited is removed only when dequeued. So the queue may hold several calls, of
    // which only one is still suspended.
    private readonly Queue<HeldWrite> _waiting = new(16);

    private Step _step;
    private HeldWrite _held;
    private ulong _number;
    private bool _isPartSent;
    private bool _isLocked;
    private bool _hasMajority = true;
    private bool _isSeenOpen;

    /// <param name="database">The database's index in the run.</param>
    /// <param name="files">The database's local files.</param>
    /// <param name="writes">The application's held system calls.</param>
    /// <param name="node">The link that receives the commits.</param>
    /// <param name="isCopied">Whether the majority has all pages. If not, they are sent first.</param>
    internal DatabaseGuard(
        byte database,
        IDatabaseFiles files,
        IHeldWrites writes,
        INodeLink node,
        bool isCopied = true
    )
    {
        _database = database;
        _files = files;
        _writes = writes;
        _node = node;
        if (!files.TryReadState(out WalState start))
        {
            throw new InvalidOperationException(
                "SQLite has not initialized the database's shared memory (the -shm file)."
            );
        }

        _ledger = new CommitLedger(start, isCopied);
        _pages = new CommitPages(files, _ledger);
    }

    private enum Step
    {
        Idle,
        Sending,
        Deciding,
    }

    /// <summary>
    /// Whether <see cref="Poll"/> needs to run again soon. Otherwise only processes outside the run can cause a
    /// difference.
    /// </summary>
    internal bool IsUnsettled =>
        _step != Step.Idle || _ledger.HasOpenCommit || _isLocked || !_hasMajority || !_ledger.IsCopied;

    /// <summary>The number of commits replicated to the majority.</summary>
    internal long Commits { get; private set; }

    /// <summary>
    /// The number of times the copy was repaired, after an abandoned commit or a write from outside the run.
    /// </summary>
    internal long Repairs { get; private set; }

    private bool IsRepair => _held.Id == 0;

    /// <summary>Records that the application wrote a page that is not the last of its transaction.</summary>
    internal void OnFrameWritten() => _ledger.OnFrameWritten();

    /// <summary>Holds the application's write of a transaction's last page until the commit is decided.</summary>
    internal void Hold(in HeldWrite write)
    {
        _waiting.Enqueue(write);
        TakeNext();
    }

    /// <summary>Sends pending parts. Call this when the node can accept messages again.</summary>
    internal void Send()
    {
        while (_step == Step.Sending)
        {
            if (!_node.TryReserve(PagesMessage.Length(_pages.Count, _files.PageSize), out Span<byte> body))
            {
                return;
            }

            _pages.Write(body);

            // If the writer has exited, another one may have changed the frames while we read them.
            if (_pages.IsLast && !IsRepair && !_writes.IsHeld(_held))
            {
                Drop();
                return;
            }

            ushort flags = _pages.IsLast ? MessageHeader.Yes : (ushort)0;
            _node.Send(new MessageHeader(body.Length, (byte)SupervisorMessage.Pages, _database, flags, _number));
            _isPartSent = true;
            if (_pages.IsLast)
            {
                _step = Step.Deciding;
            }
            else
            {
                _pages.Gather();
            }
        }
    }

    /// <summary>
    /// Handles the outcome of a commit. Returns false if the number is not this database's pending commit.
    /// </summary>
    internal bool Decide(ulong number, bool isCommitted)
    {
        if (_step != Step.Deciding || number != _number)
        {
            return false;
        }

        _step = Step.Idle;
        if (IsRepair)
        {
            FinishRepair(isCommitted);
        }
        else if (isCommitted)
        {
            Commits++;
            _ledger.OnReplicated();
            _isSeenOpen = !_writes.Continue(_held);
        }
        else
        {
            _writes.Fail(_held);
        }

        TakeNext();
        return true;
    }

    /// <summary>
    /// Sets whether there is a majority. Without one, writers find the database locked, as if by another writer, while
    /// readers continue.
    /// </summary>
    internal void SetMajority(bool hasMajority)
    {
        _hasMajority = hasMajority;
        Poll();
        TakeNext();
    }

    /// <summary>
    /// Compares the copy with the local state and starts a repair if needed. Must be called periodically, and every few
    /// milliseconds while <see cref="IsUnsettled"/> is true.
    /// </summary>
    internal void Poll()
    {
        // Another database's message may have drained the send buffer without this guard being notified.
        Send();
        if (_step != Step.Idle)
        {
            return;
        }

        if (!_files.TryReadState(out WalState now))
        {
            // A process died while writing the shared state. The next SQLite process recovers that state, and needs the
            // write lock to do so.
            Release();
            return;
        }

        Difference difference = _ledger.Observe(now);

        // A writer may have written the last page but not yet made the commit visible, and then still holds the write
        // lock. Trying the lock immediately could disturb the next writer, so wait until the next poll before treating
        // an open commit as abandoned.
        bool needsRepair = difference != Difference.None && (difference != Difference.OpenCommit || _isSeenOpen);
        _isSeenOpen = difference != Difference.None;
        if ((needsRepair || !_hasMajority) && !_isLocked)
        {
            _isLocked = _files.TryLock();
        }

        if (_isLocked && _hasMajority)
        {
            Repair();
        }
    }

    private void TakeNext()
    {
        while (_step == Step.Idle && _hasMajority && _waiting.TryDequeue(out HeldWrite write))
        {
            if (_writes.IsHeld(write))
            {
                Begin(write);
            }
        }
    }

    private void Begin(in HeldWrite write)
    {
        // The writer holds the write lock, so the state cannot change.
        if (!_files.TryReadState(out WalState now))
        {
            _writes.Fail(write);
            return;
        }

        _ledger.Observe(now);
        FrameHeader header = _files.ReadHeader(write.Frame);
        FrameHeader before = write.Frame > 1 ? _files.ReadHeader(write.Frame - 1) : default;
        if (_ledger.IsRepeated(now, write.Frame, header) || _ledger.TakePadding(now, write.Frame, header, before))
        {
            _writes.Continue(write);
            return;
        }

        if (!_writes.TryReadPage(write, _pages.HeldPage))
        {
            _writes.Fail(write);
            return;
        }

        Start(write, _ledger.PlanCommit(now, write.Frame, header, _files.ReadSalt()));
    }

    private void Start(in HeldWrite write, in CommitPlan plan)
    {
        _held = write;
        _number = _node.TakeNumber();
        _isPartSent = false;
        _step = Step.Sending;
        _pages.Begin(plan, isHeld: !IsRepair);
        _pages.Gather();
        Send();
    }

    private void Drop()
    {
        if (_isPartSent && _node.TryReserve(0, out _))
        {
            _node.Send(new MessageHeader(0, (byte)SupervisorMessage.Dropped, _database, 0, _number));
        }

        _step = Step.Idle;
        TakeNext();
    }

    // We hold the write lock, so the visible state cannot change.
    private void Repair()
    {
        if (!_files.TryReadState(out WalState now) || _ledger.Observe(now) == Difference.None)
        {
            Release();
        }
        else
        {
            Start(default, _ledger.PlanRepair(now));
        }
    }

    private void FinishRepair(bool isCommitted)
    {
        if (isCommitted)
        {
            Repairs += _ledger.IsCopied ? 1 : 0;
            _ledger.OnReplicated();
            _files.EraseFrame(_pages.Plan.Local.Frames + 1);
        }

        if (_hasMajority)
        {
            Release();
        }
    }

    private void Release()
    {
        if (_isLocked)
        {
            _files.Unlock();
            _isLocked = false;
        }
    }
}
