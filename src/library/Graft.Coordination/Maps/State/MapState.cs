using System.Collections.Immutable;

namespace Graft.Coordination;

/// <summary>One map, with its entries sorted by key.</summary>
internal sealed class MapState(string name, long from)
{
    // Capture must freeze every tree node that changed since the previous call. Calling Capture after this many changes
    // keeps each call quick.
    private const int ChangesMax = 4096;

    private readonly ImmutableSortedSet<MapEntry>.Builder _entries = ImmutableSortedSet.CreateBuilder(MapOrder.Key);

    // The eviction order. Created lazily, because only caches evict.
    private SortedSet<MapEntry>? _uses;
    private int _changes;

    internal string Name => name;

    internal MapHistory History { get; } = new(from);

    internal int Count => _entries.Count;

    /// <summary>The total size of keys and values, plus <see cref="MapEntry.Overhead"/> per entry.</summary>
    internal long Bytes { get; private set; }

    internal MapEntry this[int position] => _entries[position];

    /// <summary>Returns the entry with this key, including an expired entry that has not been removed yet.</summary>
    internal MapEntry? Find(ReadOnlySpan<byte> key) =>
        _entries.TryGetValue(new MapEntry(key, default, 0, null), out MapEntry found) ? found : null;

    /// <summary>Returns the position of the first entry whose key is at least <paramref name="key"/>.</summary>
    internal int PositionOf(ReadOnlySpan<byte> key)
    {
        int position = _entries.IndexOf(new MapEntry(key, default, 0, null));
        return position < 0 ? ~position : position;
    }

    /// <summary>Adds an entry, replacing <paramref name="before"/>, the existing entry with the same key.</summary>
    internal void Put(MapEntry entry, MapEntry? before)
    {
        if (before is not null)
        {
            Remove(before);
        }

        _entries.Add(entry);
        Bytes += entry.Bytes;
        _uses?.Add(entry);
        CountChange();
    }

    internal void Remove(MapEntry entry)
    {
        _entries.Remove(entry);
        Bytes -= entry.Bytes;
        _uses?.Remove(entry);
        CountChange();
    }

    /// <summary>Returns the least recently set or refreshed entry.</summary>
    internal MapEntry? LeastUsed() => (_uses ??= new SortedSet<MapEntry>(_entries, MapOrder.Use)).Min;

    /// <summary>Returns an immutable snapshot of the entries.</summary>
    internal ImmutableSortedSet<MapEntry> Capture()
    {
        _changes = 0;
        return _entries.ToImmutable();
    }

    private void CountChange()
    {
        if (++_changes == ChangesMax)
        {
            Capture();
        }
    }
}
