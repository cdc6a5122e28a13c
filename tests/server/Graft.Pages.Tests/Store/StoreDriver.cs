using System.Runtime.InteropServices;
using Graft.Consensus;
using Graft.Simulation.Disks;

namespace Graft.Pages.Tests.Store;

/// <summary>Applies seeded operations to a store and to a model, and compares everything that can be read.</summary>
internal sealed class StoreDriver(SimulatedDisk disk, PageStoreOptions options, ulong seed, params int[] pageSizes)
{
    internal const string Directory = "pages";

    private readonly SeededRandom _random = new(seed);
    private readonly List<(PagePin Pin, PinKind Kind, ModelState State)> _pins = [];

    // Indexed by version. Includes a commit whose call has not returned.
    private List<ModelState> _history = [ModelState.Empty];
    private ModelState _open = ModelState.Empty;
    private (StagedFile File, ModelFile Model)? _staged;
    private PageStore? _store;

    internal SimulatedDisk Disk => disk;

    internal PageStore Store => _store!;

    internal PageStoreException? Failure => _store?.Failure;

    /// <summary>The newest version that the store has reported as durable.</summary>
    internal int Durable { get; private set; }

    /// <summary>The newest version whose commit has returned.</summary>
    internal int Committed { get; private set; }

    /// <summary>Limits that are so small that a few pages cause spills, flushes, folds and cancellations.</summary>
    internal static PageStoreOptions Small(int pageSize) =>
        new()
        {
            Inline = true,
            FlushBytes = 8 * pageSize,
            FoldBytes = 12 * pageSize,
            RetainedBytesMax = 40 * pageSize,
            CacheBytes = 3 * pageSize,
            ChunkPages = 4,
            HashCacheBytes = 4 * sizeof(ulong),
            DirtyBytesMax = 3 * pageSize,
        };

    /// <summary>Returns a driver with the same expectations, for a fork of the disk.</summary>
    internal StoreDriver On(SimulatedDisk fork) =>
        new(fork, options, seed + 1, pageSizes)
        {
            _history = [.. _history],
            Durable = Durable,
            Committed = Committed,
        };

    /// <summary>Opens the store, and checks that it holds a whole version that is no older than promised.</summary>
    internal void Open(bool mayBeLost = false)
    {
        _pins.Clear();
        _staged = null;
        _store = PageStore.Open(disk, Directory, options);
        if (seed % 4 != 2)
        {
            Store.UpgradeFormat();
        }

        using PagePin pin = Store.Pin(PinKind.Protected);
        int version = (int)pin.Version.Number;
        if (Store.DiscardReason is { } reason)
        {
            Assert.True(mayBeLost, reason);
            Assert.False(Store.HasState);
        }
        else
        {
            Assert.InRange(version, Durable, _history.Count - 1);
        }

        _history.RemoveRange(version + 1, _history.Count - version - 1);
        (_open, Durable, Committed) = (_history[version], version, version);
        Assert.Equal(_open.Applied, Store.Durable);
        _open.AssertEqual(Store.Rows);
        _open.AssertEqual(pin.Version);
    }

    internal void Run(int steps)
    {
        for (int step = 0; step < steps; step++)
        {
            try
            {
                Step();
            }
            finally
            {
                // Also after a failure: another thread could have read the value at any time.
                Assert.InRange((int)Store.Durable.Value, Durable, _history.Count - 1);
                Durable = (int)Store.Durable.Value;
            }
        }
    }

    /// <summary>Commits, and checks that a fold without pins leaves no more than the files themselves.</summary>
    internal void Finish()
    {
        _pins.ForEach(static pinned => pinned.Pin.Dispose());
        _pins.Clear();
        _staged?.File.Dispose();
        _staged = null;
        Commit();
        Store.Fold();
        Durable = Committed;

        Assert.Equal(_open.Applied, Store.Durable);
        Assert.Equal(2 + (2 * _open.Files.Count), disk.VisibleFiles.Count(IsInUse));
        using PagePin pin = Store.Pin(PinKind.Protected);
        _open.AssertEqual(pin.Version);
    }

    private static bool IsInUse(string path) =>
        !StoreNames.IsFailed(path) && !path.EndsWith(StoreNames.Wrong, StringComparison.Ordinal);

    private void Step()
    {
        int id = _random.Next(0, 2);
        bool exists = _open.Files.ContainsKey(id);
        Assert.Equal(exists, Store.Contains(id));
        switch (_random.Next(0, 99))
        {
            case < 35 when exists:
                SetFile(id, Change(Store.File(id), _open.Files[id]));
                break;
            case < 35:
                int pageSize = NextPageSize();
                Store.Create(id, pageSize);
                SetFile(id, new ModelFile(pageSize, []));
                break;
            case < 60:
                Commit();
                break;
            case < 64:
                Store.Rollback();
                _open = _history[Committed];
                break;
            case < 71:
                Pin();
                break;
            case < 82:
                CheckPins();
                break;
            case < 86 when exists:
                _open.Files[id].AssertEqual(Store.File(id));
                break;
            case < 92:
                Stage(id);
                break;
            case < 93 when exists:
                Store.Delete(id);
                _open = _open with { Files = _open.Files.Remove(id) };
                break;
            case < 95:
                Store.Flush();
                Assert.Equal((ulong)Committed, Store.Durable.Value);
                break;
            case < 97:
                Store.BeginFlush();
                break;
            case < 98:
                Store.Fold();
                break;
            default:
                Store.Scrub(4 * pageSizes[0]);
                break;
        }
    }

    private int NextPageSize() => pageSizes[_random.NextBelow((ulong)pageSizes.Length)];

    private void SetFile(int id, ModelFile file) => _open = _open with { Files = _open.Files.SetItem(id, file) };

    private ModelFile Change(IPageFile file, ModelFile model)
    {
        for (int changes = _random.Next(1, 6); changes > 0; changes--)
        {
            if (model.Pages.IsEmpty || _random.Chance(150))
            {
                model = model.WithPageCount(_random.Next(0, 12));
                file.SetPageCount((uint)model.Pages.Count);
                continue;
            }

            int index = (int)_random.NextBelow((ulong)model.Pages.Count);
            byte[] page = NextBytes(model.PageSize);
            if (_random.Chance(500))
            {
                file.Write((uint)index + 1, page);
            }
            else
            {
                // Most of these changes are small enough for a patch.
                int kept = _random.Next(1, model.PageSize - 1);
                int end = kept % 4 == 0 ? model.PageSize : Math.Min(model.PageSize, kept + 20);
                model.Pages[index].AsSpan(end).CopyTo(page.AsSpan(end));
                model.Pages[index].AsSpan(0, kept).CopyTo(page);
                page.AsSpan(kept).CopyTo(file.Modify((uint)index + 1)[kept..]);
            }

            model = model with { Pages = model.Pages.SetItem(index, page) };
        }

        return model;
    }

    // A replacement stays under way for several steps, like a snapshot that is being received.
    private void Stage(int id)
    {
        if (_staged is not var (file, model))
        {
            int pageSize = NextPageSize();
            (file, model) = (Store.Stage(pageSize), new ModelFile(pageSize, []));
        }

        byte[] appended = NextBytes(_random.Next(0, 5) * model.PageSize);
        file.Append(appended);
        model = Change(file, model with { Pages = model.Pages.AddRange(appended.Chunk(model.PageSize)) });
        model.AssertEqual(file);
        _staged = null;
        switch (_random.Next(0, 9))
        {
            case < 4:
                _staged = (file, model);
                break;
            case < 5:
                file.Dispose();
                break;
            default:
                Store.Replace(id, file, setAside: _random.Chance(300));
                SetFile(id, model);
                break;
        }
    }

    private void Commit()
    {
        bool replacesRows = _random.Chance(50);
        _open = _open with
        {
            Version = Committed + 1,
            Tag = NextBytes(_random.Next(0, 16)),
            Rows = replacesRows ? _open.Rows.Clear() : _open.Rows,
        };
        var rows = new StoreRow[_random.Next(0, 3)];
        foreach (ref StoreRow row in rows.AsSpan())
        {
            byte key = (byte)_random.Next(0, 5);
            row = new StoreRow(new[] { key }, null);
            _open = _open with { Rows = _open.Rows.Remove(key) };
            if (_random.Chance(800))
            {
                byte[] value = NextBytes(_random.Next(0, 3));
                row = row with { Value = value };
                _open = _open with { Rows = _open.Rows.Add(key, value) };
            }
        }

        _history.Add(_open);
        Store.Commit(_open.Applied, _open.Tag, rows, replacesRows);
        Committed++;
        _open.AssertEqual(Store.Rows);
    }

    private void Pin()
    {
        PinKind kind = _random.Chance(300) ? PinKind.Protected : PinKind.Cancelable;
        _pins.Add((Store.Pin(kind), kind, _history[Committed]));
    }

    private void CheckPins()
    {
        foreach ((PagePin pin, PinKind kind, ModelState state) in _pins)
        {
            if (pin.IsCanceled)
            {
                Assert.Equal(PinKind.Cancelable, kind);
            }
            else
            {
                state.AssertEqual(pin.Version);
            }
        }

        if (_pins.Count > 0)
        {
            int released = (int)_random.NextBelow((ulong)_pins.Count);
            _pins[released].Pin.Dispose();
            _pins.RemoveAt(released);
        }
    }

    private byte[] NextBytes(int length)
    {
        byte[] bytes = new byte[length];
        MemoryMarshal.Cast<byte, ulong>(bytes.AsSpan()).Fill(_random.NextUInt64());
        bytes.AsSpan(length - (length % sizeof(ulong))).Fill((byte)_random.NextBelow(256));
        return bytes;
    }
}
