using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>Stores the versions of overwritten database pages that forks still need.</summary>
/// <remarks>
/// Times are the logical times of the <see cref="ForkStore"/>. All members except <see cref="Read"/> and
/// <see cref="Bytes"/> must be used under the lock of the <see cref="CopyOnWritePageSaver"/>.
/// </remarks>
/// <param name="makeBytes">Creates the storage for the pages.</param>
internal sealed class SavedPages(Func<ScratchBytes> makeBytes)
{
    private const int SweepMin = 1024;

    private readonly Dictionary<uint, SavedPage> _newest = [];
    private readonly Stack<long> _free = new();
    private ScratchBytes _bytes = makeBytes();
    private long _slots;
    private long _used;
    private long _sweepAt = SweepMin;

    /// <summary>The size of the saved pages. Thread-safe.</summary>
    internal long Bytes => Volatile.Read(ref _used) * FixedSettings.PageSize;

    /// <summary>Whether nothing has been saved since the last <see cref="Clear"/>.</summary>
    internal bool IsEmpty => _slots == 0;

    /// <summary>Whether enough pages were added since the last <see cref="Sweep"/> to justify another.</summary>
    internal bool IsSweepDue => _used >= _sweepAt;

    /// <summary>
    /// Returns the time until which the newest saved version of a page was in the file; 0 if none is saved.
    /// </summary>
    internal long NewestOf(uint page) => _newest.TryGetValue(page, out SavedPage? newest) ? newest.Until : 0;

    /// <summary>Finds the version of a page that was in the file at the given time.</summary>
    /// <returns>The slot of the saved version; negative if that version is still in the file.</returns>
    internal long Find(uint page, long time)
    {
        long slot = -1;
        SavedPage? newest = _newest.GetValueOrDefault(page);
        for (SavedPage? version = newest; version is not null && version.Until >= time; version = version.Older)
        {
            slot = version.Slot;
        }

        return slot;
    }

    /// <summary>Records a saved version of a page, and the time until which it was in the file.</summary>
    internal void Add(uint page, long until, long slot) =>
        _newest[page] = new SavedPage(until, slot, _newest.GetValueOrDefault(page));

    /// <summary>Stores a page's bytes.</summary>
    /// <returns>The slot; negative if there is no space.</returns>
    internal long Keep(ReadOnlySpan<byte> bytes)
    {
        bool isNew = !_free.TryPop(out long slot);
        slot = isNew ? _slots : slot;
        if (_bytes.Write(bytes, slot * FixedSettings.PageSize) != ResultCode.Ok)
        {
            if (!isNew)
            {
                _free.Push(slot);
            }

            return -1;
        }

        _slots += isNew ? 1 : 0;
        Volatile.Write(ref _used, _used + 1);
        return slot;
    }

    /// <summary>Frees a slot.</summary>
    internal void Free(long slot)
    {
        _free.Push(slot);
        Volatile.Write(ref _used, _used - 1);
    }

    /// <summary>Reads from a slot. May be called on any thread whose fork needs that slot.</summary>
    /// <returns>The SQLite result code.</returns>
    internal int Read(Span<byte> bytes, long slot, int offset) =>
        _bytes.Read(bytes, (slot * FixedSettings.PageSize) + offset);

    /// <summary>Frees the versions that no fork can read.</summary>
    /// <param name="times">The times at which forks read, in ascending order.</param>
    internal void Sweep(ReadOnlySpan<long> times)
    {
        foreach ((uint page, SavedPage newest) in _newest)
        {
            SavedPage? kept = null;
            for (SavedPage? version = newest; version is not null; version = version.Older)
            {
                // A version is needed if a fork's time lies between the end of the previous version and the end of this
                // one.
                if (CountUntil(times, version.Until) > CountUntil(times, version.Older?.Until ?? 0))
                {
                    if (kept is null)
                    {
                        CollectionsMarshal.GetValueRefOrNullRef(_newest, page) = version;
                    }
                    else
                    {
                        kept.Older = version;
                    }

                    kept = version;
                }
                else
                {
                    Free(version.Slot);
                }
            }

            if (kept is null)
            {
                _newest.Remove(page);
            }
            else
            {
                kept.Older = null;
            }
        }

        _sweepAt = Math.Max(SweepMin, 2 * _used);
    }

    /// <summary>Discards all saved pages.</summary>
    /// <returns>The old storage. Dispose it outside the lock, because closing a large file is slow.</returns>
    internal IDisposable Clear()
    {
        ScratchBytes before = _bytes;
        _bytes = makeBytes();
        _newest.Clear();
        _free.Clear();
        (_slots, _sweepAt) = (0, SweepMin);
        Volatile.Write(ref _used, 0);
        return before;
    }

    private static int CountUntil(ReadOnlySpan<long> times, long time)
    {
        int at = times.BinarySearch(time);
        if (at < 0)
        {
            return ~at;
        }

        while (at < times.Length && times[at] == time)
        {
            at++;
        }

        return at;
    }

    private sealed class SavedPage(long until, long slot, SavedPage? older)
    {
        internal readonly long Until = until;
        internal readonly long Slot = slot;
        internal SavedPage? Older = older;
    }
}
