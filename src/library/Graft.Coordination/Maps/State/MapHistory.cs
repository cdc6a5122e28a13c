namespace Graft.Coordination;

/// <summary>
/// The recent changes of a map, kept for watchers. The history is not replicated, and is empty after a snapshot is
/// loaded.
/// </summary>
internal sealed class MapHistory(long from)
{
    internal const int CountMax = 1024;
    private const long BytesMax = 1 << 20;

    private readonly Queue<MapChange> _changes = new();
    private long _bytes;

    /// <summary>All changes after this version are available. Earlier ones may be missing.</summary>
    internal long From { get; private set; } = from;

    internal void Add(in MapChange change)
    {
        _changes.Enqueue(change);
        _bytes += change.Entry.Bytes;
        while (_changes.Count > CountMax || _bytes > BytesMax)
        {
            MapChange oldest = _changes.Dequeue();
            _bytes -= oldest.Entry.Bytes;
            From = oldest.Version;
        }
    }

    internal IEnumerable<MapChange> After(long version) => _changes.SkipWhile(change => change.Version <= version);
}

/// <summary>A change to a map.</summary>
/// <param name="Kind">The kind of change.</param>
/// <param name="Entry">The entry that was set or removed.</param>
/// <param name="Version">The version of the command that made the change.</param>
internal readonly record struct MapChange(MapChangeKind Kind, MapEntry Entry, long Version);

/// <summary>The kind of change to an entry. The numeric values are part of the wire format.</summary>
internal enum MapChangeKind : byte
{
    Set = 0,
    Removed = 1,
    Expired = 2,
}
