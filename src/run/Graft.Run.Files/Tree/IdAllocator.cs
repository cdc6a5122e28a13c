using System.Numerics;

namespace Graft.Run.Files;

/// <summary>
/// Allocates numbers, always the lowest free one. The choice thus depends only on which numbers are in use, and is the
/// same on a node that has restarted or restored a snapshot.
/// </summary>
/// <param name="first">The lowest number.</param>
internal sealed class IdAllocator(int first)
{
    private const int WordBits = 64;

    private ulong[] _used = [];

    // No word before this one has a free bit, and no word from _words on has a used bit.
    private int _firstFreeWord;
    private int _words;

    /// <summary>The number of numbers in use.</summary>
    internal int Count { get; private set; }

    /// <summary>The number after the highest one in use, or the lowest number if none is.</summary>
    internal int End =>
        _words == 0 ? first : first + (_words * WordBits) - BitOperations.LeadingZeroCount(_used[_words - 1]);

    internal bool IsUsed(int id) =>
        (id - first) / WordBits is var word && word < _words && (_used[word] & BitOf(id)) != 0;

    internal int Allocate()
    {
        int skipped = _used.AsSpan(_firstFreeWord).IndexOfAnyExcept(ulong.MaxValue);
        _firstFreeWord = skipped < 0 ? _used.Length : _firstFreeWord + skipped;
        int bit = skipped < 0 ? 0 : BitOperations.TrailingZeroCount(~_used[_firstFreeWord]);
        int id = first + (_firstFreeWord * WordBits) + bit;
        MarkUsed(id);
        return id;
    }

    /// <summary>Allocates a given number, which must be free.</summary>
    internal void MarkUsed(int id)
    {
        int word = (id - first) / WordBits;
        if (word >= _used.Length)
        {
            Array.Resize(ref _used, (2 * word) + 1);
        }

        _used[word] |= BitOf(id);
        _words = Math.Max(_words, word + 1);
        Count++;
    }

    /// <summary>Frees a number, which must be in use.</summary>
    internal void Free(int id)
    {
        int word = (id - first) / WordBits;
        _used[word] &= ~BitOf(id);
        _firstFreeWord = Math.Min(_firstFreeWord, word);
        while (_words > 0 && _used[_words - 1] == 0)
        {
            _words--;
        }

        Count--;
    }

    private ulong BitOf(int id) => 1UL << ((id - first) % WordBits);
}
