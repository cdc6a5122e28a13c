namespace Graft.Supervisor;

/// <summary>
/// Tracks how the replicated copy of one database differs from the state that local SQLite processes see. The ledger
/// receives observations and plans which pages to send, but performs no I/O.
/// </summary>
/// <remarks>
/// <para>
/// A commit is replicated to a majority before the application writes the commit's last page. If the writer dies in
/// between, other SQLite processes continue without that commit and overwrite its frames. The supervisor is not
/// notified, and so compares SQLite's shared memory with the last replicated commit. Until the commit is visible there,
/// it is called <i>open</i>.
/// </para>
/// <para>
/// While a commit is open, the copy can differ from this machine only in that commit's pages, because every other
/// commit also passes through here. So when in doubt, those pages are resent with their local contents. That is correct
/// whether or not the commit was abandoned.
/// </para>
/// <para>
/// Writers outside the run are detected by their frames or by SQLite's commit counter. If an outside writer commits in
/// the milliseconds after a commit was abandoned, the new commit can be mistaken for the abandoned one, and the copy
/// then lacks the new commit's pages.
/// </para>
/// </remarks>
internal sealed class CommitLedger
{
    // The state that the copy is known to share with this machine, apart from the open commit.
    private WalState _common;
    private Commit _open;
    private PageNumbers _openPages = new();
    private Commit _sent;
    private PageNumbers _sentPages = new();
    private uint _copyPages;

    // Whether a frame has been written since the open commit, and since the sent commit.
    private bool _isOpenFollowed;
    private bool _isSentFollowed;

    /// <param name="start">The state of the database before the application starts.</param>
    /// <param name="isCopied">Whether the replicated copy has all of that state.</param>
    internal CommitLedger(in WalState start, bool isCopied)
    {
        IsCopied = isCopied;
        _common = start;
        _copyPages = start.Pages;
    }

    /// <summary>Whether a replicated copy exists at all.</summary>
    internal bool IsCopied { get; private set; }

    internal bool HasOpenCommit => _open.Frame != 0;

    /// <summary>The pages written by the open commit, which is replicated but not yet visible locally.</summary>
    internal PageNumbers OpenPages => _openPages;

    /// <summary>Compares the copy with the local state. Closes the open commit if it has become visible.</summary>
    internal Difference Observe(in WalState now)
    {
        if (!IsCopied)
        {
            return Difference.All;
        }

        if (HasOpenCommit && IsVisible(now))
        {
            _common = now;
            _open = default;
        }

        if (now.HasFramesOf(_common))
        {
            // Take the new state, because SQLite may have recovered the shared memory and restarted the change counter.
            _common = now;
            return HasOpenCommit ? Difference.OpenCommit : Difference.None;
        }

        bool isSameLog = now.Salt == _common.Salt || (HasOpenCommit && _common.Frames == 0 && now.Salt == _open.Salt);
        if (isSameLog && now.Frames > _common.Frames)
        {
            return HasOpenCommit ? Difference.OpenCommit | Difference.Frames : Difference.Frames;
        }

        // The WAL was reset, which does not change the database. The old WAL may or may not have contained the open
        // commit.
        uint changes = unchecked(now.Changes - _common.Changes);
        if (now.Frames == 0 && HasOpenCommit && changes <= 1)
        {
            return Difference.OpenCommit;
        }

        if (now.Frames == 0 && !HasOpenCommit && changes == 0)
        {
            _common = now;
            return Difference.None;
        }

        return Difference.All;
    }

    /// <summary>
    /// Plans which pages to send before the application may write the last page of a transaction. The writer holds
    /// SQLite's write lock.
    /// </summary>
    /// <param name="now">The committed state from which the writer started.</param>
    /// <param name="frame">The frame of the last page.</param>
    /// <param name="header">The header of that frame.</param>
    /// <param name="salt">The salt in the WAL file. The shared memory may still have the previous one.</param>
    internal CommitPlan PlanCommit(in WalState now, uint frame, in FrameHeader header, ulong salt)
    {
        _sent = new Commit(now, frame, header, salt);
        _sentPages.Clear();
        _isSentFollowed = false;
        return Plan(now, Observe(now), frame, header.Commit);
    }

    /// <summary>
    /// Plans which pages to send to make the copy match the local database. The caller must hold SQLite's write lock.
    /// </summary>
    internal CommitPlan PlanRepair(in WalState now)
    {
        _sent = new Commit(now, 0, new FrameHeader(0, now.Pages, 0, 0), 0);
        _sentPages.Clear();
        return Plan(now, Observe(now), now.Frames, now.Pages);
    }

    /// <summary>Records that the application wrote a frame that is not the last of its transaction.</summary>
    internal void OnFrameWritten() => _isOpenFollowed = _isSentFollowed = true;

    /// <summary>Records a page written by the commit that is being sent.</summary>
    internal void AddSentPage(uint page) => _sentPages.Add(page);

    /// <summary>Records that the pages of the most recent plan have been replicated to a majority.</summary>
    internal void OnReplicated()
    {
        IsCopied = true;
        _open = Planted.OpenCommitForgotten ? default : _sent;
        _isOpenFollowed = _isSentFollowed;
        _common = _sent.Local;
        _copyPages = _sent.Header.Commit;
        (_openPages, _sentPages) = (_sentPages, _openPages);
        _sentPages.Clear();
    }

    /// <summary>
    /// Returns whether this write repeats the open commit's last page. Before Linux 5.19, a signal interrupts the
    /// suspended system call, and the application retries the call. If another frame was written since, the write
    /// belongs to a different transaction that ends with an identical frame header.
    /// </summary>
    internal bool IsRepeated(in WalState now, uint frame, in FrameHeader header) =>
        HasOpenCommit && !_isOpenFollowed && now.HasFramesOf(_common) && frame == _open.Frame && header == _open.Header;

    /// <summary>
    /// Returns whether this write only pads the WAL to a sector boundary. Some SQLite builds do that by repeating a
    /// transaction's last page before the commit becomes visible. The padding frame then becomes part of the open
    /// commit.
    /// </summary>
    /// <param name="now">The committed state.</param>
    /// <param name="frame">The frame that the application is about to write.</param>
    /// <param name="header">The header of that frame.</param>
    /// <param name="before">
    /// The header of the preceding frame. A later transaction would have overwritten that frame with a non-commit
    /// frame.
    /// </param>
    internal bool TakePadding(in WalState now, uint frame, in FrameHeader header, in FrameHeader before)
    {
        if (
            HasOpenCommit
            && now.HasFramesOf(_common)
            && frame == _open.Frame + 1
            && before.Commit != 0
            && (header.Page, header.Commit) == (_open.Header.Page, _open.Header.Commit)
        )
        {
            _open = _open with { Frame = frame, Header = header };
            return true;
        }

        return false;
    }

    private bool IsVisible(in WalState now) =>
        now.Salt == _open.Salt
        && now.Frames == _open.Frame
        && (_open.Header.Checksum == 0 || now.Checksum == _open.Header.Checksum);

    private CommitPlan Plan(in WalState now, Difference difference, uint frame, uint size)
    {
        bool isAll = difference.HasFlag(Difference.All);
        bool isReverted = !isAll && difference.HasFlag(Difference.OpenCommit);
        uint first = difference.HasFlag(Difference.Frames) ? _common.Frames + 1 : now.Frames + 1;
        uint missing = isReverted && _copyPages < now.Pages ? _copyPages + 1 : 0;
        return new CommitPlan(now, isAll, isReverted, missing, first, frame, size);
    }

    private readonly record struct Commit(WalState Local, uint Frame, FrameHeader Header, ulong Salt);
}
