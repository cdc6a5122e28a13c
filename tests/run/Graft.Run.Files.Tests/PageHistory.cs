using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft.Run.Files.Tests;

/// <summary>A log of random commands, with the result that a simple model predicts for each.</summary>
/// <remarks>
/// Transactions of several databases are interleaved. Some are incomplete, some belong to a finished run, and some are
/// invalid.
/// </remarks>
internal sealed class PageHistory
{
    private static readonly string[] Names = ["app.db", "queue.db", "ä/ö.db"];

    private readonly SeededRandom _random;
    private readonly Dictionary<string, Open> _open = [];
    private readonly List<(byte[] Command, PageVerdict Verdict)> _log = [];
    private readonly List<ImmutableSortedDictionary<string, ImmutableArray<byte[]>>> _states =
    [
        ImmutableSortedDictionary.Create<string, ImmutableArray<byte[]>>(StringComparer.Ordinal),
    ];

    private readonly List<bool> _areWhole = [true];
    private readonly List<LastRun> _runs = [default];
    private readonly TreeModel _tree;
    private readonly List<ImmutableSortedDictionary<string, ModelEntry>> _trees = [];
    private readonly bool _willSwitch;
    private ulong _run;
    private bool _hasRunEnded = true;
    private ulong _number;

    /// <param name="random">The source of randomness.</param>
    /// <param name="length">The least number of commands.</param>
    /// <param name="switchAt">The number of commands after which the switch and batches follow.</param>
    internal PageHistory(SeededRandom random, int length, int switchAt = int.MaxValue)
    {
        (_random, _tree, _willSwitch) = (random, new TreeModel(random), switchAt != int.MaxValue);
        _trees.Add(_tree.Entries);
        bool hasSwitched = false;
        while (_log.Count < length)
        {
            if (_log.Count >= switchAt && (!hasSwitched || random.Chance(5)))
            {
                hasSwitched = true;
                Add(PageCommand.Switch.ToArray(), PageVerdict.Done);
            }
            else if (hasSwitched && !_hasRunEnded && random.Chance(500))
            {
                (byte[] command, bool isRefused) = _tree.DrawBatch(_run, Next);
                Add(command, isRefused ? PageVerdict.OperationRefused : PageVerdict.Done);
            }
            else
            {
                Draw();
            }
        }
    }

    internal IReadOnlyList<(byte[] Command, PageVerdict Verdict)> Log => _log;

    /// <summary>Returns the pages of each database after <c>length</c> commands.</summary>
    internal ImmutableSortedDictionary<string, ImmutableArray<byte[]>> StateAt(int length) => _states[length];

    /// <summary>Returns the entries of <see cref="TreeModel.Root"/> after <c>length</c> commands.</summary>
    internal ImmutableSortedDictionary<string, ModelEntry> TreeAt(int length) => _trees[length];

    internal LastRun RunAt(int length) => _runs[length];

    /// <summary>Whether no transaction is in progress after <c>length</c> commands.</summary>
    internal bool IsWholeAt(int length) => _areWhole[length];

    private ImmutableArray<byte[]> PagesOf(string name) =>
        _states[^1].TryGetValue(name, out ImmutableArray<byte[]> pages) ? pages : [];

    private ulong Next => (ulong)_log.Count + 1;

    private void Draw()
    {
        string name = Names[_random.Next(0, Names.Length - 1)];
        switch (_random.Next(0, 99))
        {
            case < 4:
            case < 50 when _hasRunEnded:
                (_run, _hasRunEnded) = (Next, false);
                _open.Clear();
                _tree.DiscardUploads();
                Add(PageCommand.BeginRun.ToArray(), PageVerdict.Done);
                break;
            case < 7:
                _hasRunEnded = true;
                _open.Clear();
                _tree.DiscardUploads();
                Add(PageCommand.EndRun(_run).ToArray(), PageVerdict.Done);
                break;
            case < 13 when _run > 0:
                ulong over = (ulong)_random.Next(0, (int)_run - 1);
                Add(PageCommand.EndRun(over).ToArray(), PageVerdict.RunIsOver);
                Add(DrawWhole(over, name), PageVerdict.RunIsOver);
                break;
            case var _ when _hasRunEnded:
                Add(DrawWhole(_run, name), PageVerdict.RunIsOver);
                break;
            case < 21:
                AddWrong(name);
                break;
            default:
                AddPart(name);
                break;
        }
    }

    private byte[] DrawWhole(ulong run, string name) =>
        Transaction.Encode(
            PageCommandKind.Commit,
            run,
            name,
            ++_number,
            0,
            1,
            [(1, Transaction.DrawFirstPage(_random, 1))]
        );

    private void AddWrong(string name)
    {
        byte[] first = Transaction.DrawFirstPage(_random, 5);
        byte[] page = Transaction.DrawPage(_random);

        // The invalid command belongs either to the open transaction or to a new one.
        bool isPart = _open.TryGetValue(name, out Open open) && _random.Chance(300);
        ulong number = isPart ? open.Number : ++_number;
        uint size = (uint)PagesOf(name).Length;
        int kind = _random.Next(0, 9);
        byte[] wrong = kind switch
        {
            0 => Encode(0, [(1, first)]),
            1 => Encode(5, [(1, first), (6, page)]),
            2 => Encode(5, [(1, first), (0, page)]),
            3 => Encode(4, [(1, first)]),
            4 => Encode(size + 1, [(size + 1, page)]),
            5 => Transaction.Encode(PageCommandKind.Commit, _run + 1, name, number, 0, 5, [(1, first)]),
            6 => Transaction.Encode(PageCommandKind.Commit, _run, name, number, 7, 5, [(1, first)]),
            7 => Transaction.Encode(PageCommandKind.Commit, _run, name, number, 0, 5, [(1, new byte[700])], 700),
            8 => PageCommand.EndRun(_run + 1).ToArray(),
            _ => [1, 99, 3],
        };
        Add(wrong, PageVerdict.Refused, whoseEnds: isPart && kind is not (5 or > 7) ? name : null);

        byte[] Encode(uint count, (uint, byte[])[] set) =>
            Transaction.Encode(PageCommandKind.Commit, _run, name, number, 0, count, set);
    }

    private void AddPart(string name)
    {
        ImmutableArray<byte[]> before = PagesOf(name);
        if (!_open.TryGetValue(name, out Open open) || _random.Chance(50))
        {
            uint size = _random.Chance(600) && before.Length > 0 ? (uint)before.Length : (uint)_random.Next(1, 40);
            open = new Open(++_number, 0, size, []);
        }

        bool isLast = _random.Chance(700);
        var pages = new List<(uint Number, byte[] Page)>();
        if (isLast && (open.Size != before.Length || _random.Chance(300)))
        {
            // This supersedes any version of page 1 from an earlier part.
            pages.Add((1, Transaction.DrawFirstPage(_random, open.Size)));
        }

        for (int left = _random.Next(0, 6); left > 0 && open.Size > 1; left--)
        {
            pages.Add(((uint)_random.Next(2, (int)open.Size), Transaction.DrawPage(_random)));
        }

        // Rules 2 require all pages of a new database.
        for (uint number = 2; isLast && _willSwitch && before.IsEmpty && number <= open.Size; number++)
        {
            pages.Add((number, Transaction.DrawPage(_random)));
        }

        if (!isLast && _random.Chance(100))
        {
            pages.Add((1, Transaction.DrawFirstPage(_random, open.Size)));
        }

        open.Pages.AddRange(pages);
        PageCommandKind kind = isLast ? PageCommandKind.Commit : PageCommandKind.Part;
        byte[] command = Transaction.Encode(kind, _run, name, open.Number, open.Parts, open.Size, [.. pages]);
        if (isLast)
        {
            _open.Remove(name);
            Add(command, PageVerdict.Done, (name, Write(before, open.Size, open.Pages)));
        }
        else
        {
            _open[name] = open with { Parts = open.Parts + 1 };
            Add(command, PageVerdict.Done);
        }
    }

    private static ImmutableArray<byte[]> Write(ImmutableArray<byte[]> before, uint size, List<(uint, byte[])> pages)
    {
        byte[][] after =
        [
            .. Enumerable
                .Range(0, (int)size)
                .Select(place => place < before.Length ? before[place] : new byte[Transaction.PageSize]),
        ];
        foreach ((uint number, byte[] page) in pages)
        {
            after[number - 1] = page;
        }

        return [.. after];
    }

    private void Add(
        byte[] command,
        PageVerdict verdict,
        (string Name, ImmutableArray<byte[]> Pages)? change = null,
        string? whoseEnds = null
    )
    {
        if (whoseEnds is not null)
        {
            _open.Remove(whoseEnds);
        }

        _log.Add((command, verdict));
        _states.Add(change is { } made ? _states[^1].SetItem(made.Name, made.Pages) : _states[^1]);
        _trees.Add(_tree.Entries);
        _areWhole.Add(_open.Count == 0);
        _runs.Add(new LastRun(_run, !_hasRunEnded));
    }

    /// <summary>A transaction that has parts in the log but is not committed yet.</summary>
    private readonly record struct Open(ulong Number, int Parts, uint Size, List<(uint, byte[])> Pages);
}
