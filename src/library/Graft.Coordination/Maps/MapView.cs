namespace Graft.Coordination;

/// <summary>Tracks the entry versions that a watcher has seen, to determine which changes it still needs.</summary>
internal sealed class MapView
{
    private readonly Dictionary<string, long> _delivered = new(StringComparer.Ordinal);
    private readonly HashSet<string> _unseen = new(StringComparer.Ordinal);

    // Set while a gap in the history has not been reported, because the listing after it found no differences.
    private bool _hasUnreportedGap;

    /// <summary>Starts a full listing.</summary>
    internal void BeginListing(bool hasSkipped)
    {
        _hasUnreportedGap = hasSkipped;
        _unseen.Clear();
        _unseen.UnionWith(_delivered.Keys);
    }

    /// <summary>Returns the listed entries whose current version the watcher hasn't seen.</summary>
    internal IEnumerable<MapWatchEvent> Compare(IEnumerable<MapRecord> listed, bool hasSkipped)
    {
        foreach (MapRecord record in listed)
        {
            _unseen.Remove(record.Key);
            if (_delivered.GetValueOrDefault(record.Key) != record.Version)
            {
                _delivered[record.Key] = record.Version;
                _hasUnreportedGap = false;
                yield return new MapWatchEvent(MapChangeKind.Set, record, record.Version, hasSkipped);
            }
        }
    }

    /// <summary>
    /// Finishes a listing, and returns removals for previously delivered entries that were not listed.
    /// </summary>
    internal IEnumerable<MapWatchEvent> EndListing(bool hasSkipped)
    {
        foreach (string key in _unseen)
        {
            _delivered.Remove(key, out long version);
            _hasUnreportedGap = false;
            yield return new MapWatchEvent(
                MapChangeKind.Removed,
                new MapRecord(key, version, MapExpiry.Never, 0, default),
                version,
                hasSkipped
            );
        }
    }

    /// <summary>Filters out changes that the watcher has already seen through a more recent listing.</summary>
    internal IEnumerable<MapWatchEvent> Follow(IEnumerable<MapWatchEvent> changes)
    {
        foreach (MapWatchEvent change in changes)
        {
            bool wasDelivered = _delivered.TryGetValue(change.Record.Key, out long version);
            if (change.Kind == MapChangeKind.Set && version < change.Version)
            {
                _delivered[change.Record.Key] = change.Version;
                yield return WithGap(change);
            }
            else if (change.Kind != MapChangeKind.Set && wasDelivered && version < change.Version)
            {
                _delivered.Remove(change.Record.Key);
                yield return WithGap(change);
            }
        }
    }

    private MapWatchEvent WithGap(MapWatchEvent change)
    {
        bool hasSkipped = change.HasSkipped || _hasUnreportedGap;
        _hasUnreportedGap = false;
        return change with { HasSkipped = hasSkipped };
    }
}
