namespace Graft.Storage;

/// <summary>
/// Maps each entry of a group to a location on disk. Costs four bytes per entry, plus one run for each range of
/// consecutive entries in the same segment.
/// </summary>
/// <remarks>
/// <para>
/// Offsets are stored in units of eight bytes, which suffices for segments of up to 1 GiB. Zero means unknown, since no
/// record starts there. Offsets are kept in pooled blocks, so a log that is compacted as it grows allocates nothing.
/// </para>
/// <para>
/// Indexes come from disk, and even a record with a valid checksum may contain any value. The map is therefore sparse:
/// an outlying index costs one block, and all work is proportional to the number of entries set.
/// </para>
/// </remarks>
internal sealed class EntryIndex(EntryIndexPool pool)
{
    // Kept small, so that a garbage record with a valid checksum allocates at most sixteen times the record's size.
    internal const int BlockSize = 256;

    private readonly IntervalMap _segments = new();
    private readonly Dictionary<ulong, uint[]> _blocks = [];
    private (ulong Number, uint[]? Block) _latest;

    /// <summary>The index ranges stored in each segment, in index order.</summary>
    internal ReadOnlySpan<IntervalMap.Run> Segments => _segments.Runs;

    internal void Set(ulong index, ulong segment, long offset)
    {
        ulong number = index / BlockSize;
        uint[]? block = _latest.Block;
        if (block is null || _latest.Number != number)
        {
            if (!_blocks.TryGetValue(number, out block))
            {
                block = pool.Rent();
                _blocks.Add(number, block);
            }

            _latest = (number, block);
        }

        block[index % BlockSize] = (uint)(offset >> 3);
        _segments.Set(index, segment);
    }

    internal bool TryFind(ulong index, out ulong segment, out long offset)
    {
        (segment, offset) = (0, 0);
        if (!_blocks.TryGetValue(index / BlockSize, out uint[]? block))
        {
            return false;
        }

        offset = (long)block[index % BlockSize] << 3;
        return _segments.TryFind(index, out segment) && offset > 0;
    }

    /// <summary>
    /// Returns the first index above <paramref name="start"/> and up to <paramref name="last"/> whose location is
    /// unknown, or null.
    /// </summary>
    internal ulong? FindHole(ulong start, ulong last)
    {
        ulong next = start + 1;
        foreach (IntervalMap.Run run in _segments.Runs)
        {
            if (run.Last < next)
            {
                continue;
            }

            if (run.First > next || next > last)
            {
                break;
            }

            next = run.Last + 1;
        }

        return next <= last ? next : null;
    }

    internal void Forget(ulong index)
    {
        if (TryFind(index, out _, out _))
        {
            _blocks[index / BlockSize][index % BlockSize] = 0;
            _segments.Remove(index);
        }
    }

    internal void RemoveAbove(ulong index)
    {
        ulong kept = index / BlockSize;
        for (int i = _segments.Count - 1; i >= 0 && _segments.Runs[i].Last > index; i--)
        {
            IntervalMap.Run run = _segments.Runs[i];
            ReturnBlocks(Math.Max(run.First / BlockSize, kept + 1), run.Last / BlockSize);
        }

        _segments.RemoveAbove(index);
        if (_blocks.TryGetValue(kept, out uint[]? last))
        {
            last.AsSpan((int)(index % BlockSize) + 1).Clear();
        }
    }

    internal void RemoveThrough(ulong index)
    {
        // Keep the block that contains the next index.
        ulong end = (index + 1) / BlockSize;
        for (int i = 0; end > 0 && i < _segments.Count && _segments.Runs[i].First <= index; i++)
        {
            IntervalMap.Run run = _segments.Runs[i];
            ReturnBlocks(run.First / BlockSize, Math.Min(run.Last / BlockSize, end - 1));
        }

        _segments.RemoveThrough(index);
    }

    internal void Clear()
    {
        _segments.Clear();
        foreach (uint[] block in _blocks.Values)
        {
            pool.Return(block);
        }

        _blocks.Clear();
        _latest = default;
    }

    private void ReturnBlocks(ulong first, ulong last)
    {
        for (ulong number = first; number <= last; number++)
        {
            if (_blocks.Remove(number, out uint[]? block))
            {
                pool.Return(block);
            }
        }

        _latest = default;
    }
}
