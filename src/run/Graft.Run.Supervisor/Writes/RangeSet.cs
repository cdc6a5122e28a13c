namespace Graft.Run.Supervisor;

/// <summary>A set of byte ranges with bounded memory use. When full, it also covers its smallest gaps.</summary>
internal sealed class RangeSet
{
    internal const int CountMax = 4096;

    private readonly List<ByteRange> _ranges = [];

    internal bool IsEmpty => _ranges.Count == 0;

    internal void Add(ByteRange range)
    {
        if (_ranges is [.., var last] && range.From >= last.From && range.From <= last.To)
        {
            _ranges[^1] = last with { To = Math.Max(last.To, range.To) };
        }
        else if (range.Length > 0)
        {
            _ranges.Add(range);
        }

        if (_ranges.Count > CountMax)
        {
            for (long gap = 1; _ranges.Count > CountMax / 2; gap *= 16)
            {
                Merge(gap);
            }
        }
    }

    /// <summary>Empties the set, and returns its ranges in order and without overlaps.</summary>
    internal ByteRange[] Take()
    {
        Merge(0);
        ByteRange[] taken = [.. _ranges];
        _ranges.Clear();
        return taken;
    }

    private void Merge(long gap)
    {
        _ranges.Sort(static (left, right) => left.From.CompareTo(right.From));
        int count = 0;
        for (int i = 0; i < _ranges.Count; i++)
        {
            if (count > 0 && _ranges[count - 1] is var last && _ranges[i].From - last.To <= gap)
            {
                _ranges[count - 1] = last with { To = Math.Max(last.To, _ranges[i].To) };
            }
            else
            {
                _ranges[count++] = _ranges[i];
            }
        }

        _ranges.RemoveRange(count, _ranges.Count - count);
    }
}
