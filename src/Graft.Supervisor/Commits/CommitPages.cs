namespace Graft.Supervisor;

/// <summary>Iterates over the pages of a plan and writes them into messages.</summary>
internal sealed class CommitPages
{
    // Frames are numbered from 1, so 0 can denote the main database file.
    private const uint MainFile = 0;

    private readonly IDatabaseFiles _files;
    private readonly CommitLedger _ledger;
    private readonly Dictionary<uint, uint> _localFrames = [];
    private readonly (uint Page, uint Frame)[] _part;
    private readonly byte[] _heldPage;
    private bool _isHeld;
    private uint _nextOfAll;
    private int _nextGivenBack;
    private uint _nextMissing;
    private uint _nextFrame;

    internal CommitPages(IDatabaseFiles files, CommitLedger ledger)
    {
        _files = files;
        _ledger = ledger;
        _part = new (uint, uint)[PagesMessage.CountMax(files.PageSize)];
        _heldPage = new byte[files.PageSize];
    }

    /// <summary>
    /// The page that the application is about to write. This page belongs to the plan's last frame and is not yet in
    /// the WAL.
    /// </summary>
    internal Span<byte> HeldPage => _heldPage;

    internal CommitPlan Plan { get; private set; }

    /// <summary>The number of pages in the current part.</summary>
    internal int Count { get; private set; }

    /// <summary>Whether the current part is the last.</summary>
    internal bool IsLast { get; private set; }

    internal void Begin(in CommitPlan plan, bool isHeld)
    {
        Plan = plan;
        _isHeld = isHeld;
        _nextOfAll = plan.IsAll ? 1 : uint.MaxValue;
        _nextGivenBack = plan.IsGivenBack ? 0 : int.MaxValue;
        _nextMissing = plan.MissingFrom == 0 ? uint.MaxValue : plan.MissingFrom;
        _nextFrame = plan.FirstFrame;
        Count = 0;
        IsLast = false;
        _localFrames.Clear();
        if (plan.IsAll || plan.IsGivenBack)
        {
            FindLocalFrames();
        }
    }

    /// <summary>Selects the pages of the next part. They must be written before this is called again.</summary>
    internal void Gather()
    {
        Count = 0;
        while (Count < _part.Length && TryNext(out uint page, out uint frame))
        {
            if (page != 0 && page <= Plan.Size)
            {
                _part[Count++] = (page, frame);
            }
        }

        IsLast = _nextFrame > Plan.LastFrame && !HasLocalPages();
    }

    internal void Write(Span<byte> body)
    {
        PagesMessage.WriteCounts(body, Plan.Size, Count);
        for (int index = 0; index < Count; index++)
        {
            (uint number, uint frame) = _part[index];
            PagesMessage.WriteNumber(body, index, number);
            Read(number, frame, PagesMessage.Page(body, index, Count, _files.PageSize));
        }
    }

    private void Read(uint number, uint frame, Span<byte> page)
    {
        if (_isHeld && frame == Plan.LastFrame)
        {
            _heldPage.CopyTo(page);
        }
        else if (frame != MainFile)
        {
            _files.ReadFrame(frame, page);
        }
        else
        {
            _files.ReadPage(number, page);
        }
    }

    // The order matters, because a later copy of the same page wins.
    private bool TryNext(out uint page, out uint frame)
    {
        if (_nextOfAll <= Plan.Local.Pages)
        {
            page = _nextOfAll++;
            frame = _localFrames.GetValueOrDefault(page, MainFile);
            return true;
        }

        if (_nextGivenBack < _ledger.OpenPages.Count)
        {
            page = _ledger.OpenPages[_nextGivenBack++];
            frame = _localFrames.GetValueOrDefault(page, MainFile);
            return true;
        }

        if (_nextMissing <= Plan.Local.Pages)
        {
            page = _nextMissing++;
            frame = _localFrames.GetValueOrDefault(page, MainFile);
            return true;
        }

        (page, frame) = (0, _nextFrame);
        if (_nextFrame > Plan.LastFrame)
        {
            return false;
        }

        _nextFrame++;
        page = _files.ReadHeader(frame).Page;
        if (frame > Plan.Local.Frames)
        {
            _ledger.AddSentPage(page);
        }

        return true;
    }

    private bool HasLocalPages() =>
        _nextOfAll <= Plan.Local.Pages || _nextGivenBack < _ledger.OpenPages.Count || _nextMissing <= Plan.Local.Pages;

    private void FindLocalFrames()
    {
        for (uint frame = 1; frame <= Plan.Local.Frames; frame++)
        {
            _localFrames[_files.ReadHeader(frame).Page] = frame;
        }
    }
}
