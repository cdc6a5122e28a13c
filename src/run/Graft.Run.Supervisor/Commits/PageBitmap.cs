using System.Numerics;

namespace Graft.Run.Supervisor;

/// <summary>A set of page numbers that reuses its memory, so that typical commits do not allocate.</summary>
internal sealed class PageBitmap
{
    private ulong[] _words = new ulong[16];

    // All words from this index on are zero.
    private int _end;

    internal bool Contains(uint page) => page / 64 < _end && (_words[page / 64] & Bit(page)) != 0;

    internal void Add(uint page)
    {
        Reserve((int)(page / 64) + 1);
        _words[page / 64] |= Bit(page);
    }

    /// <summary>Adds a range of pages, including both ends. The range may be empty.</summary>
    internal void Add(long first, long last)
    {
        for (long page = first; page <= last; page++)
        {
            Add((uint)page);
        }
    }

    internal void Add(PageBitmap other)
    {
        Reserve(other._end);
        for (int index = 0; index < other._end; index++)
        {
            _words[index] |= other._words[index];
        }
    }

    /// <summary>Returns the lowest page above the given one, or 0 if there is none.</summary>
    internal uint After(uint page)
    {
        long from = page + 1L;
        int index = (int)(from / 64);
        if (index >= _end)
        {
            return 0;
        }

        ulong word = _words[index] & (ulong.MaxValue << (int)(from % 64));
        if (word == 0)
        {
            int skipped = _words.AsSpan(index + 1, _end - index - 1).IndexOfAnyExcept(0UL);
            if (skipped < 0)
            {
                return 0;
            }

            index += skipped + 1;
            word = _words[index];
        }

        return ((uint)index * 64) + (uint)BitOperations.TrailingZeroCount(word);
    }

    internal void Clear()
    {
        _words.AsSpan(0, _end).Clear();
        _end = 0;
    }

    private static ulong Bit(uint page) => 1UL << (int)(page % 64);

    private void Reserve(int words)
    {
        if (words > _words.Length)
        {
            Array.Resize(ref _words, Math.Max(words, 2 * _words.Length));
        }

        _end = Math.Max(_end, words);
    }
}
