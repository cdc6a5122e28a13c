namespace Graft.Coordination;

/// <summary>A key and its value. Immutable, because snapshots in progress share the instance.</summary>
internal sealed class MapEntry
{
    /// <summary>The approximate memory overhead of an entry in bytes, in addition to its key and value.</summary>
    internal const int Overhead = 128;

    // The key and the value share one array, to save an allocation.
    private readonly byte[] _content;
    private readonly int _keyLength;

    internal MapEntry(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long version, MapExpiry? expiry)
    {
        _content = GC.AllocateUninitializedArray<byte>(key.Length + value.Length);
        key.CopyTo(_content);
        value.CopyTo(_content.AsSpan(key.Length));
        (_keyLength, Version, Expiry) = (key.Length, version, expiry);
    }

    /// <summary>Creates a copy with a different expiration.</summary>
    internal MapEntry(MapEntry same, MapExpiry expiry) =>
        (_content, _keyLength, Version, Expiry) = (same._content, same._keyLength, same.Version, expiry);

    internal ReadOnlySpan<byte> Key => _content.AsSpan(0, _keyLength);

    internal ReadOnlySpan<byte> Value => _content.AsSpan(_keyLength);

    /// <summary>The version of the command that set the entry.</summary>
    internal long Version { get; }

    /// <summary>The expiration, or null if the entry doesn't expire.</summary>
    internal MapExpiry? Expiry { get; }

    internal long Bytes => _content.Length + Overhead;

    internal bool IsExpired(long now) => Expiry is { } expiry && expiry.At <= now;
}

/// <summary>Comparers for entries. Each is a total order, so that all nodes pick the same entry first.</summary>
internal static class MapOrder
{
    internal static readonly IComparer<MapEntry> Key = Comparer<MapEntry>.Create(
        static (a, b) => a.Key.SequenceCompareTo(b.Key)
    );

    /// <summary>Least recently set or refreshed first.</summary>
    internal static readonly IComparer<MapEntry> Use = Comparer<MapEntry>.Create(
        static (a, b) =>
        {
            int order = (a.Expiry?.Used ?? a.Version).CompareTo(b.Expiry?.Used ?? b.Version);
            return order == 0 ? a.Key.SequenceCompareTo(b.Key) : order;
        }
    );

    /// <summary>
    /// Earliest expiration first. Entries with the same version are in the same map, because a command changes only one
    /// map.
    /// </summary>
    internal static readonly IComparer<(MapEntry Entry, MapState Map)> Expiry = Comparer<(
        MapEntry Entry,
        MapState Map
    )>.Create(
        static (a, b) =>
        {
            int order = a.Entry.Expiry!.At.CompareTo(b.Entry.Expiry!.At);
            order = order == 0 ? a.Entry.Version.CompareTo(b.Entry.Version) : order;
            return order == 0 ? a.Entry.Key.SequenceCompareTo(b.Entry.Key) : order;
        }
    );
}
