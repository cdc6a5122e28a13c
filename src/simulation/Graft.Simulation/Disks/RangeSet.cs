namespace Graft.Simulation.Disks;

/// <summary>A set of byte positions as sorted, disjoint, non-adjacent ranges.</summary>
internal sealed class RangeSet
{
    private readonly List<(long Start, long End)> _ranges = [];

    internal long Total
    {
        get
        {
            long total = 0;
            foreach ((long start, long end) in _ranges)
            {
                total += end - start;
            }

            return total;
        }
    }

    internal void Add(long start, long end)
    {
        if (start >= end)
        {
            return;
        }

        // Fast path for appends, the common case for a log: start at the last range instead of searching.
        int first = _ranges.Count > 0 && _ranges[^1].Start <= start ? _ranges.Count - 1 : 0;
        while (first < _ranges.Count && _ranges[first].End < start)
        {
            first++;
        }

        int past = first;
        while (past < _ranges.Count && _ranges[past].Start <= end)
        {
            start = Math.Min(start, _ranges[past].Start);
            end = Math.Max(end, _ranges[past].End);
            past++;
        }

        if (past == first)
        {
            _ranges.Insert(first, (start, end));
            return;
        }

        _ranges[first] = (start, end);
        _ranges.RemoveRange(first + 1, past - first - 1);
    }

    internal void Remove(long start, long end)
    {
        for (int i = _ranges.Count - 1; i >= 0; i--)
        {
            (long from, long to) = _ranges[i];
            if (to <= start || from >= end)
            {
                continue;
            }

            _ranges.RemoveAt(i);
            if (to > end)
            {
                _ranges.Insert(i, (end, to));
            }

            if (from < start)
            {
                _ranges.Insert(i, (from, start));
            }
        }
    }

    /// <summary>Counts the positions in [start, end) that are in the set.</summary>
    internal long CountIn(long start, long end)
    {
        long count = 0;
        foreach ((long from, long to) in _ranges)
        {
            count += Math.Max(0, Math.Min(to, end) - Math.Max(from, start));
        }

        return count;
    }

    /// <summary>The first position of [start, end) that is in the set, or <paramref name="end"/>.</summary>
    internal long FirstIn(long start, long end)
    {
        foreach ((long from, long to) in _ranges)
        {
            if (to > start && from < end)
            {
                return Math.Max(from, start);
            }
        }

        return end;
    }

    internal RangeSet Clone()
    {
        var copy = new RangeSet();
        copy._ranges.AddRange(_ranges);
        return copy;
    }
}
