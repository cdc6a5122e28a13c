namespace Graft;

/// <summary>A session's cached responses, in order of sequence number.</summary>
/// <remarks>
/// Every numbered write adds a response near the end and removes one at the start, on every node. A sorted array does
/// both much faster than a tree.
/// </remarks>
internal sealed class SessionAnswers
{
    private (ulong Sequence, SessionAnswer Answer)[] _items = [];
    private int _start;

    internal int Count { get; private set; }

    /// <summary>The responses. The span is valid until a response is added or removed.</summary>
    internal Span<(ulong Sequence, SessionAnswer Answer)> Items => _items.AsSpan(_start, Count);

    internal bool TryGetValue(ulong sequence, out SessionAnswer answer)
    {
        int at = IndexOf(sequence);
        answer = at >= 0 ? Items[at].Answer : default;
        return at >= 0;
    }

    /// <summary>Replaces the response for a sequence number that is present.</summary>
    internal void Replace(ulong sequence, in SessionAnswer answer) => Items[IndexOf(sequence)].Answer = answer;

    /// <summary>Adds a response, unless the sequence number already has one.</summary>
    internal bool TryAdd(ulong sequence, in SessionAnswer answer)
    {
        int at = ~IndexOf(sequence);
        if (at < 0)
        {
            return false;
        }

        if (_start + Count == _items.Length)
        {
            // Sizing by the count also shrinks the array after a burst.
            var items = new (ulong, SessionAnswer)[(2 * Count) + 1];
            Items.CopyTo(items);
            (_items, _start) = (items, 0);
        }

        Count++;
        Items[at..^1].CopyTo(Items[(at + 1)..]);
        Items[at] = (sequence, answer);
        return true;
    }

    /// <summary>Removes the response with the lowest sequence number.</summary>
    internal void RemoveFirst()
    {
        Items[0] = default;
        Count--;
        _start = Count == 0 ? 0 : _start + 1;
    }

    // Returns the complement of the insertion point if the number is absent, like Array.BinarySearch.
    private int IndexOf(ulong sequence)
    {
        Span<(ulong Sequence, SessionAnswer Answer)> items = Items;
        int high = items.Length - 1;
        int low = high >= 0 && items[high].Sequence <= sequence ? high : 0;
        while (low <= high)
        {
            int middle = (low + high) / 2;
            if (items[middle].Sequence == sequence)
            {
                return middle;
            }

            (low, high) = items[middle].Sequence < sequence ? (middle + 1, high) : (low, middle - 1);
        }

        return ~low;
    }
}
