namespace Graft.Coordination;

/// <summary>Encodes and executes map queries.</summary>
internal static class MapQueries
{
    /// <summary>Markers in a list response: another entry follows, the list has ended, or the page is full.</summary>
    internal const byte Next = 1,
        End = 0,
        More = 2;

    /// <summary>A page ends after the entry that takes the response over this size.</summary>
    internal const int PageBytes = 256 << 10;

    internal static ReadOnlyMemory<byte> Get(string map, string key) => Begin(MapQueryKind.Get, map).Text(key).Written;

    internal static ReadOnlyMemory<byte> List(string map, string prefix, string after) =>
        Begin(MapQueryKind.List, map).Text(prefix).Text(after).Written;

    internal static ReadOnlyMemory<byte> Count(string map, string prefix) =>
        Begin(MapQueryKind.Count, map).Text(prefix).Written;

    internal static ReadOnlyMemory<byte> Changes(string map, string prefix, long after) =>
        Begin(MapQueryKind.Changes, map).Text(prefix).Number(after).Written;

    /// <exception cref="InvalidDataException">This version doesn't recognize the query.</exception>
    internal static ReadOnlyMemory<byte> Execute(
        ReadOnlySpan<byte> query,
        SortedDictionary<string, MapState> maps,
        long now,
        long last,
        long forgotten
    )
    {
        var reader = new FieldReader(query);
        var kind = (MapQueryKind)reader.Byte();
        MapState? map = maps.GetValueOrDefault(reader.Text());
        return kind switch
        {
            MapQueryKind.Get => ExecuteGet(map?.Find(reader.Bytes()), now),
            MapQueryKind.List => ExecuteList(map, reader.Bytes(), reader.Bytes(), now, last),
            MapQueryKind.Count => new FieldWriter(10).Number(CountOf(map, reader.Bytes())).Written,
            MapQueryKind.Changes => ExecuteChanges(map, reader.Bytes(), reader.Number(), last, forgotten),
            _ => throw new InvalidDataException(
                $"This node doesn't support dictionary queries of kind {(byte)kind}. Upgrade this node."
            ),
        };
    }

    private static FieldWriter Begin(MapQueryKind kind, string map) =>
        new FieldWriter().Byte(MapPart.KindOfMaps).Byte((byte)kind).Text(map);

    private static ReadOnlyMemory<byte> ExecuteGet(MapEntry? entry, long now)
    {
        if (entry is null || entry.IsExpired(now))
        {
            return new byte[] { End };
        }

        var response = new FieldWriter(entry.Value.Length + 48);
        WriteEntry(response.Byte(Next), entry);
        return response.Written;
    }

    private static ReadOnlyMemory<byte> ExecuteList(
        MapState? map,
        ReadOnlySpan<byte> prefix,
        ReadOnlySpan<byte> after,
        long now,
        long last
    )
    {
        FieldWriter response = new FieldWriter(1024).Number(last);
        if (map is null)
        {
            return response.Byte(End).Written;
        }

        // Appending a zero byte gives the smallest possible key after the given one.
        int position = map.PositionOf(prefix);
        position = after.IsEmpty ? position : Math.Max(position, map.PositionOf([.. after, 0]));
        for (; position < map.Count && map[position].Key.StartsWith(prefix); position++)
        {
            if (map[position].IsExpired(now))
            {
                continue;
            }

            if (response.Length > PageBytes)
            {
                return response.Byte(More).Written;
            }

            WriteEntry(response.Byte(Next).Bytes(map[position].Key), map[position]);
        }

        return response.Byte(End).Written;
    }

    // The count includes expired entries that haven't been removed yet. Removal may lag by up to 250 ms, or longer if
    // more than MapPart.RemovalsMax expire at once.
    private static long CountOf(MapState? map, ReadOnlySpan<byte> prefix)
    {
        if (map is null || prefix.IsEmpty)
        {
            return map?.Count ?? 0;
        }

        // The increment can't overflow, because UTF-8 never contains the byte 255.
        byte[] end = prefix.ToArray();
        end[^1]++;
        return map.PositionOf(end) - map.PositionOf(prefix);
    }

    private static ReadOnlyMemory<byte> ExecuteChanges(
        MapState? map,
        ReadOnlySpan<byte> prefix,
        long after,
        long last,
        long forgotten
    )
    {
        bool isWhole = after <= last && after >= (map?.History.From ?? forgotten);
        var response = new FieldWriter(256);
        response.Byte(isWhole ? Next : End);
        if (!isWhole)
        {
            return response.Written;
        }

        // Never split the changes of one command across pages.
        long lastVersion = after;
        foreach (MapChange change in map?.History.After(after) ?? [])
        {
            if (response.Length > PageBytes && change.Version != lastVersion)
            {
                return response.Byte(More).Number(lastVersion).Written;
            }

            lastVersion = change.Version;
            if (change.Entry.Key.StartsWith(prefix))
            {
                response.Byte(Next).Byte((byte)change.Kind).Number(change.Version).Bytes(change.Entry.Key);
                WriteEntry(response, change.Entry);
            }
        }

        return response.Byte(End).Number(last).Written;
    }

    private static void WriteEntry(FieldWriter response, MapEntry entry) =>
        response
            .Number(entry.Version)
            .Number(entry.Expiry?.At ?? MapExpiry.Never)
            .Number(entry.Expiry?.Sliding ?? 0)
            .Bytes(entry.Value);
}

/// <summary>The kind of a map query, encoded in the byte after <see cref="MapPart.KindOfMaps"/>.</summary>
internal enum MapQueryKind : byte
{
    Get = 0,
    List = 1,
    Count = 2,
    Changes = 3,
}
