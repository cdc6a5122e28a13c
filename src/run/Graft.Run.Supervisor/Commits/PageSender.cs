namespace Graft.Run.Supervisor;

/// <summary>Selects the pages of a commit, a repair or an audit, and writes them into messages.</summary>
/// <remarks>The files must not change between the selection and the last part.</remarks>
internal sealed class PageSender(IDatabaseFiles files, WalReader wal, CommitLedger ledger)
{
    // Frames are numbered from 1, so 0 can denote the main file.
    private const uint NoFrame = 0;

    private readonly List<(uint Page, uint Frame)> _part = [];

    // The selected pages, unless only a transaction's frames are sent.
    private readonly PageBitmap _selected = new();
    private readonly Dictionary<uint, uint> _transactionFrames = [];
    private byte[] _heldPage = [];
    private uint _heldFrame;
    private uint _backfilled;
    private uint _nextPage;
    private int _nextInTransaction;

    /// <summary>The page number of each frame of the WAL transaction. The caller fills this list.</summary>
    internal List<uint> Transaction { get; } = [];

    /// <summary>The distinct pages of <see cref="Transaction"/>.</summary>
    internal PageBitmap TransactionPages { get; } = new();

    internal int PageSize { get; private set; }

    /// <summary>The resulting database size, in pages.</summary>
    internal uint Size { get; private set; }

    /// <summary>Whether the selection may include pages that the copy already has.</summary>
    internal bool MayBeUnchanged { get; private set; }

    /// <summary>The body length of the current part.</summary>
    internal int Length => PagesMessage.Length(_part.Count, PageSize);

    /// <summary>Whether the current part is the last.</summary>
    internal bool IsLast => _nextPage == 0 && _nextInTransaction >= Transaction.Count;

    /// <summary>Selects the WAL transaction that follows the ledger's base, and any stale pages.</summary>
    /// <param name="frameSize">The size in the transaction's last frame.</param>
    /// <param name="lastPage">The transaction's last page, which may not be in the WAL yet.</param>
    internal void SelectTransaction(uint frameSize, ReadOnlySpan<byte> lastPage)
    {
        _heldPage = _heldPage.Length == lastPage.Length ? _heldPage : new byte[lastPage.Length];
        lastPage.CopyTo(_heldPage);
        int first = Transaction.LastIndexOf(1);
        uint size =
            first == Transaction.Count - 1 ? DatabaseHeader.LimitSize(lastPage, frameSize)
            : first >= 0 ? ReadSize(ledger.Base.Frames + 1 + (uint)first, frameSize)
            : ledger.IsStale ? FindSize(frameSize)
            : Math.Min(ledger.Pages, frameSize);
        TransactionPages.Clear();
        foreach (uint page in Transaction)
        {
            if (page <= size)
            {
                TransactionPages.Add(page);
            }
        }

        bool isEnough = !ledger.IsStale;
        for (long page = ledger.Pages + 1L; isEnough && page <= size; page++)
        {
            isEnough = TransactionPages.Contains((uint)page);
        }

        Reset(lastPage.Length, size);
        _heldFrame = ledger.Base.Frames + (uint)Transaction.Count;
        if (isEnough)
        {
            _nextInTransaction = 0;
            Gather();
            return;
        }

        for (int index = 0; index < Transaction.Count; index++)
        {
            _transactionFrames[Transaction[index]] = ledger.Base.Frames + 1 + (uint)index;
        }

        _selected.Add(TransactionPages);
        SelectStale();
    }

    /// <summary>
    /// Returns the database size according to the first page in the ledger's base. The size in a commit frame is only
    /// an upper bound, because SQLite derives it from the main file's length (pagerPagecount in pager.c).
    /// </summary>
    internal uint FindSize(uint frameSize)
    {
        wal.Index(ledger.Base);
        return ReadSize(wal.FindFrame(1), frameSize);
    }

    /// <summary>Selects the pages that make the copy equal the main file and the ledger's base.</summary>
    internal void SelectCommitted(int pageSize, uint size)
    {
        Reset(pageSize, size);
        SelectStale();
    }

    /// <summary>Selects the pages of a range that must equal the copy.</summary>
    /// <param name="first">The first page.</param>
    /// <param name="last">The last page.</param>
    /// <param name="backfilled">The number of frames whose pages SQLite reads from the main file instead.</param>
    internal void SelectAudit(uint first, uint last, uint backfilled)
    {
        Reset(ledger.PageSize, ledger.Pages);
        _backfilled = backfilled;
        for (long page = first; page <= last; page++)
        {
            if (ledger.IsCertain((uint)page))
            {
                _selected.Add((uint)page);
            }
        }

        Start();
    }

    /// <summary>Advances to the next part.</summary>
    internal void Gather()
    {
        _part.Clear();
        int countMax = PagesMessage.CountMax(PageSize);
        for (; _part.Count < countMax && _nextPage != 0; _nextPage = SelectedAfter(_nextPage))
        {
            uint frame = _transactionFrames.TryGetValue(_nextPage, out uint own) ? own : wal.FindFrame(_nextPage);
            _part.Add((_nextPage, frame > _backfilled ? frame : NoFrame));
        }

        for (; _part.Count < countMax && _nextInTransaction < Transaction.Count; _nextInTransaction++)
        {
            if (Transaction[_nextInTransaction] <= Size)
            {
                _part.Add((Transaction[_nextInTransaction], ledger.Base.Frames + 1 + (uint)_nextInTransaction));
            }
        }
    }

    /// <summary>Writes the current part.</summary>
    internal void Write(Span<byte> body)
    {
        PagesMessage.WriteCounts(body, Size, _part.Count);
        for (int index = 0; index < _part.Count; index++)
        {
            (uint number, uint frame) = _part[index];
            PagesMessage.WriteNumber(body, index, number);
            Span<byte> page = PagesMessage.Page(body, index, _part.Count, PageSize);
            if (frame == NoFrame)
            {
                files.Read(FileRole.Main, (number - 1L) * PageSize, page);
            }
            else if (frame == _heldFrame)
            {
                _heldPage.CopyTo(page);
            }
            else
            {
                wal.ReadPage(frame, page);
            }

            if (number == 1)
            {
                DatabaseHeader.SupplySize(page, Size);
            }
        }
    }

    private uint ReadSize(uint frame, uint frameSize)
    {
        Span<byte> header = stackalloc byte[DatabaseHeader.Size];
        if (frame == NoFrame)
        {
            files.Read(FileRole.Main, 0, header);
        }
        else
        {
            wal.ReadPage(frame, header);
        }

        return DatabaseHeader.LimitSize(header, frameSize);
    }

    private void Reset(int pageSize, uint size)
    {
        (PageSize, Size, MayBeUnchanged) = (pageSize, size, false);
        (_heldFrame, _backfilled, _nextPage, _nextInTransaction) = (0, 0, 0, int.MaxValue);
        _selected.Clear();
        _transactionFrames.Clear();
    }

    private void SelectStale()
    {
        // Until the first commit, the cluster may be replacing an earlier database of the same name.
        MayBeUnchanged = ledger.Pages > 0;
        _selected.Add(ledger.Stale);
        _selected.Add(PageSize == ledger.PageSize ? ledger.Pages + 1L : 1, Size);
        Start();
    }

    private void Start()
    {
        wal.Index(ledger.Base);
        _nextPage = SelectedAfter(0);
        Gather();
    }

    private uint SelectedAfter(uint page) => _selected.After(page) is var next && next <= Size ? next : 0;
}
