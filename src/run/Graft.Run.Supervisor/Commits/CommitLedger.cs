namespace Graft.Run.Supervisor;

/// <summary>
/// Tracks where the replicated copy of one database may differ from the local files. The ledger performs no I/O.
/// </summary>
/// <remarks>
/// <para>
/// The invariant: each page of the copy equals that page in the main file and the frames of <see cref="Base"/>, unless
/// the page is <i>stale</i> or belongs to the open commit. Resending a page with its committed local contents is always
/// correct, so a page is marked stale whenever there is doubt.
/// </para>
/// <para>
/// A WAL commit is replicated before the write that completes its last frame. If the writer dies in between,
/// other SQLite processes continue without that commit. Until its fate is known, the commit is called <i>open</i>.
/// </para>
/// </remarks>
internal sealed class CommitLedger
{
    private readonly PageBitmap _openPages = new();
    private uint _openFrame;
    private FrameHeader _openHeader;
    private ulong _openSalt;
    private ulong _openChecksum;

    // Whether another transaction has overwritten a page of the open commit.
    private bool _isOpenFollowed;

    /// <summary>The page size of the copy, or 0 if there is no copy.</summary>
    internal int PageSize { get; private set; }

    /// <summary>The size of the copy, in pages.</summary>
    internal uint Pages { get; private set; }

    /// <summary>The frames that the copy is known to include, apart from the open commit.</summary>
    internal WalState Base { get; private set; }

    /// <summary>The stale pages of the copy. Pages past its end are always sent, and so aren't listed.</summary>
    internal PageBitmap Stale { get; } = new();

    /// <summary>Whether the copy may lack a change, or doesn't exist.</summary>
    internal bool IsStale { get; private set; } = true;

    internal bool HasOpenCommit => _openFrame != 0;

    /// <summary>The last frame that the copy includes.</summary>
    internal uint LastFrame => Math.Max(_openFrame, Base.Frames);

    /// <summary>Whether a page of the copy must equal the local page.</summary>
    internal bool IsCertain(uint page) => !Stale.Contains(page) && !_openPages.Contains(page);

    /// <summary>Whether the copy includes frames of a WAL with a different salt.</summary>
    internal bool DependsOnOtherWal(ulong salt) =>
        (Base.Frames > 0 && Base.Salt != salt) || (HasOpenCommit && _openSalt != salt);

    /// <summary>Whether a committed state ends with the open commit.</summary>
    internal bool EndsWithOpenCommit(in WalState now) =>
        HasOpenCommit
        && now.Salt == _openSalt
        && now.Frames == _openFrame
        && (_openChecksum == 0 || now.Checksum == _openChecksum);

    /// <summary>Marks a range of pages as stale, including both ends.</summary>
    internal void MarkStale(long first, long last)
    {
        IsStale = true;
        Stale.Add(Math.Max(1, first), Math.Min(last, Pages));
    }

    /// <summary>Marks the pages that overlap a range of the main file as stale. The end is exclusive.</summary>
    internal void MarkBytesStale(long start, long end)
    {
        int pageSize = Math.Max(1, PageSize);
        MarkStale((start / pageSize) + 1, ((end - 1) / pageSize) + 1);
    }

    /// <summary>Decides the open commit, given a committed state that its writer can no longer change.</summary>
    internal void CloseOpenCommit(in WalState now)
    {
        if (EndsWithOpenCommit(now))
        {
            Base = now;
            ForgetOpenCommit();
        }
        else
        {
            DoubtOpenCommit();
        }
    }

    /// <summary>Moves the base, after the caller has marked the pages of the frames in between as stale.</summary>
    internal void MoveBase(in WalState now) => Base = now;

    /// <summary>
    /// Records that the WAL's frames no longer count. The last checkpoint may have ignored the open commit, even if the
    /// commit's frames were complete.
    /// </summary>
    internal void OnWalReset()
    {
        if (Planted.OpenCommitKeptAtReset)
        {
            ForgetOpenCommit();
        }

        DoubtOpenCommit();
        Base = default;
    }

    /// <summary>Records that the copy now equals the main file and the frames of <see cref="Base"/>.</summary>
    internal void OnReplicated(int pageSize, uint pages)
    {
        (PageSize, Pages, IsStale) = (pageSize, pages, false);
        Stale.Clear();
    }

    /// <summary>Records that the copy also includes a transaction whose last frame is about to be completed.</summary>
    internal void Open(ulong salt, uint frame, in FrameHeader header, ulong checksum, PageBitmap pages)
    {
        (_openSalt, _openFrame, _openHeader, _openChecksum, _isOpenFollowed) = (salt, frame, header, checksum, false);
        _openPages.Add(pages);
    }

    /// <summary>Records that the application overwrote a page of the open commit or of an earlier one.</summary>
    internal void OnFrameWritten() => _isOpenFollowed = true;

    /// <summary>
    /// Returns whether a write repeats the open commit's last page. Before Linux 5.19, a signal interrupts the
    /// suspended system call, and the application retries the call. If a page was overwritten since, the write
    /// belongs to a different transaction that ends with an identical frame header.
    /// </summary>
    internal bool IsRepeated(uint frame, in FrameHeader header) =>
        HasOpenCommit && !_isOpenFollowed && frame == _openFrame && header == _openHeader;

    /// <summary>Returns whether a header supplies the checksum that the open commit's last frame lacked.</summary>
    internal bool AddsChecksum(uint frame, in FrameHeader header) =>
        IsRepeated(frame, header with { Salt = 0, Checksum = 0 });

    /// <summary>Returns whether a frame directly follows the open commit, with the same page and size.</summary>
    internal bool MayBePadding(uint frame, in FrameHeader header) =>
        HasOpenCommit
        && !_isOpenFollowed
        && frame == _openFrame + 1
        && (header.Page, header.Commit) == (_openHeader.Page, _openHeader.Commit);

    /// <summary>Extends the open commit by a frame that repeats its last page.</summary>
    internal void AddPadding(uint frame, in FrameHeader header) =>
        (_openFrame, _openHeader, _openChecksum) = (frame, header, header.Checksum);

    private void DoubtOpenCommit()
    {
        if (HasOpenCommit && !Planted.OpenCommitForgotten)
        {
            IsStale = true;
            Stale.Add(_openPages);
        }

        ForgetOpenCommit();
    }

    private void ForgetOpenCommit()
    {
        _openFrame = 0;
        _openPages.Clear();
    }
}
