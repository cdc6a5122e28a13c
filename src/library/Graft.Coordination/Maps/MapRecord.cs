using Graft.Consensus;

namespace Graft.Coordination;

/// <summary>An entry as returned by a query.</summary>
/// <param name="Key">The key.</param>
/// <param name="Version">The version of the write that set the entry.</param>
/// <param name="ExpiresAt">The expiration time in UTC ticks, or <see cref="MapExpiry.Never"/>.</param>
/// <param name="Sliding">The sliding expiration in ticks, or zero for none.</param>
/// <param name="Value">The value, as a slice of the immutable response.</param>
internal readonly record struct MapRecord(
    string Key,
    long Version,
    long ExpiresAt,
    long Sliding,
    ReadOnlyMemory<byte> Value
)
{
    /// <summary>
    /// The expiration time, or null if the entry doesn't expire. Also null for a time beyond
    /// <see cref="DateTimeOffset.MaxValue"/>, so that reading the entry doesn't fail.
    /// </summary>
    internal DateTimeOffset? Expires =>
        ExpiresAt > DateTimeOffset.MaxValue.Ticks ? null : new DateTimeOffset(ExpiresAt, TimeSpan.Zero);

    internal static MapRecord Read(string key, ref FieldReader reader, ReadOnlyMemory<byte> response)
    {
        (long version, long expires, long sliding) = (reader.Number(), reader.Number(), reader.Number());
        int length = reader.Bytes().Length;
        return new MapRecord(key, version, expires, sliding, response.Slice(reader.Position - length, length));
    }
}

/// <summary>The result of a write.</summary>
/// <param name="IsDone">Whether the write took effect.</param>
/// <param name="Version">
/// The write's version. On a conflict, the conflicting entry's version, or zero if that entry doesn't exist.
/// </param>
/// <param name="Found">
/// The number of the write's keys that already existed. On a conflict, the position of the failed change.
/// </param>
internal readonly record struct MapOutcome(bool IsDone, long Version, int Found);

/// <summary>One page of a listing.</summary>
/// <param name="Records">The entries, in key order.</param>
/// <param name="HasMore">Whether more pages follow.</param>
/// <param name="Version">The latest version in the state.</param>
/// <param name="Applied">The last log index that the state had applied.</param>
internal sealed record MapPage(List<MapRecord> Records, bool HasMore, long Version, LogIndex Applied)
{
    /// <summary>A sentinel for a page that the cluster can no longer provide. The listing must restart.</summary>
    internal static readonly MapPage Lost = new([], HasMore: true, 0, default);

    /// <summary>Whether this is the first page of a listing.</summary>
    internal bool IsFirst { get; init; }

    internal static MapPage Read(in QueryResult result)
    {
        var reader = new FieldReader(result.Answer.Span);
        long version = reader.Number();
        List<MapRecord> records = [];
        byte next;
        while ((next = reader.Byte()) == MapQueries.Next)
        {
            string key = reader.Text();
            records.Add(MapRecord.Read(key, ref reader, result.Answer));
        }

        return new MapPage(records, next == MapQueries.More, version, result.Applied);
    }
}

/// <summary>The changes since a version.</summary>
/// <param name="IsWhole">Whether the node still has all changes since that version. If not, the list is empty.</param>
/// <param name="News">The changes, in order.</param>
/// <param name="Version">The version to resume from. All later changes have a higher version.</param>
/// <param name="From">The log index that the next query must wait for.</param>
internal sealed record MapChanges(bool IsWhole, List<MapWatchEvent> News, long Version, LogIndex From)
{
    /// <summary>A sentinel for changes that are no longer available. The entries must be listed again.</summary>
    internal static readonly MapChanges Unknown = new(false, [], 0, default);

    internal static MapChanges Read(in QueryResult result)
    {
        var reader = new FieldReader(result.Answer.Span);
        List<MapWatchEvent> events = [];
        if (reader.Byte() == MapQueries.End)
        {
            return Unknown;
        }

        byte next;
        while ((next = reader.Byte()) == MapQueries.Next)
        {
            var kind = (MapChangeKind)reader.Byte();
            long version = reader.Number();
            string key = reader.Text();
            events.Add(new MapWatchEvent(kind, MapRecord.Read(key, ref reader, result.Answer), version, false));
        }

        // If more changes are already available, fetch them without waiting for a new entry.
        LogIndex from = next == MapQueries.More ? result.Applied : result.Applied.Next;
        return new MapChanges(true, events, reader.Number(), from);
    }
}

/// <summary>A change to deliver to a watcher.</summary>
/// <param name="Kind">The kind of change.</param>
/// <param name="Record">The entry that was set or removed.</param>
/// <param name="Version">The version of the change.</param>
/// <param name="HasSkipped">Whether earlier changes may have been missed.</param>
internal readonly record struct MapWatchEvent(MapChangeKind Kind, MapRecord Record, long Version, bool HasSkipped);
