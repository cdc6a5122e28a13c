namespace Graft.Coordination;

/// <summary>
/// The state of all maps in the cluster, which back the dictionaries, caches, data protection keys and settings.
/// </summary>
internal sealed class MapPart : ICoordinationPart
{
    internal const byte KindOfMaps = 2;

    /// <summary>The maximum number of maps. An empty map is dropped to make space for a new one.</summary>
    internal const int MapsMax = 1024;

    /// <summary>The maximum number of expired entries removed at once, which bounds command latency.</summary>
    internal const int RemovalsMax = 1000;

    /// <summary>
    /// The maximum number of evictions per write. Evicting this many of the smallest entries frees enough space for the
    /// largest value that the default command size limit allows.
    /// </summary>
    private const int EvictionsMax = 10_000;

    // Deadlines are rounded up to 250 ms, so that a cache with many distinct expiration times needs few log entries.
    private const long DeadlineStep = TimeSpan.TicksPerMillisecond * 250;

    private const byte Format = 1;

    private readonly SortedDictionary<string, MapState> _maps = new(StringComparer.Ordinal);
    private readonly SortedSet<(MapEntry Entry, MapState Map)> _expiring = new(MapOrder.Expiry);
    private long _now;
    private long _last;

    // For maps that don't exist on this node, changes up to this version are unknown. Not part of the replicated state.
    private long _forgotten;

    public byte Kind => KindOfMaps;

    public DateTimeOffset? NextDeadline =>
        _expiring.Min.Entry?.Expiry is { } expiry && expiry.At < DateTimeOffset.MaxValue.Ticks - DeadlineStep
            ? new DateTimeOffset((expiry.At + DeadlineStep - 1) / DeadlineStep * DeadlineStep, TimeSpan.Zero)
            : null;

    public void Advance(DateTimeOffset now, FencingNumber fence)
    {
        (_now, _last) = (Math.Max(_now, now.UtcTicks), fence.Value);
        for (int i = 0; i < RemovalsMax; i++)
        {
            if (_expiring.Min is not { Entry: { } entry, Map: var map } || !entry.IsExpired(_now))
            {
                return;
            }

            Remove(map, entry, MapChangeKind.Expired);
        }
    }

    public bool Knows(ReadOnlySpan<byte> command) =>
        !command.IsEmpty && (MapCommandKind)command[0] is MapCommandKind.Write or MapCommandKind.Refresh;

    public bool? IsDeletion(ReadOnlySpan<byte> command)
    {
        var reader = new FieldReader(command);
        if ((MapCommandKind)reader.Byte() != MapCommandKind.Write)
        {
            return null;
        }

        (_, _, int count) = ReadWriteHead(ref reader);
        var steps = new FieldReader(reader.Bytes());
        while (count > 0 && new MapStep(ref steps).Form != MapChangeForm.Set)
        {
            count--;
        }

        return count == 0;
    }

    public ReadOnlyMemory<byte> Apply(ReadOnlySpan<byte> command, AppliedAt at, FencingNumber fence)
    {
        (_now, _last) = (Math.Max(_now, at.Time.UtcTicks), fence.Value);
        try
        {
            var reader = new FieldReader(command);
            return (MapCommandKind)reader.Byte() == MapCommandKind.Write ? Write(ref reader) : Refresh(ref reader);
        }
        catch (InvalidDataException)
        {
            return new[] { (byte)MapResponse.Malformed };
        }
    }

    public ReadOnlyMemory<byte> Query(ReadOnlySpan<byte> query) =>
        MapQueries.Execute(query, _maps, _now, _last, _forgotten);

    public Action<BinaryWriter> Capture()
    {
        (long now, long last) = (_now, _last);
        var maps = _maps.Values.Select(static map => (map.Name, Entries: map.Capture())).ToArray();
        return into =>
        {
            into.Write(Format);
            into.Write(now);
            into.Write(last);
            into.Write(maps.Length);
            foreach ((string name, IReadOnlyCollection<MapEntry> entries) in maps)
            {
                into.Write(name);
                into.Write(entries.Count);
                foreach (MapEntry entry in entries)
                {
                    WriteEntry(into, entry);
                }
            }
        };
    }

    public void Restore(BinaryReader from)
    {
        byte format = from.ReadByte();
        if (format != Format)
        {
            throw new InvalidDataException(
                $"The snapshot stores maps in format version {format}, but this node supports only version "
                    + $"{Format}. Upgrade this node."
            );
        }

        (_now, _last) = (from.ReadInt64(), from.ReadInt64());
        _forgotten = _last;
        for (int left = from.ReadInt32(); left > 0; left--)
        {
            var map = new MapState(from.ReadString(), _last);
            _maps.Add(map.Name, map);
            for (int entries = from.ReadInt32(); entries > 0; entries--)
            {
                Put(map, ReadEntry(from), null);
            }
        }
    }

    private static void WriteEntry(BinaryWriter into, MapEntry entry)
    {
        into.Write7BitEncodedInt(entry.Key.Length);
        into.Write(entry.Key);
        into.Write7BitEncodedInt(entry.Value.Length);
        into.Write(entry.Value);
        into.Write(entry.Version);
        into.Write(entry.Expiry is not null);
        if (entry.Expiry is { } expiry)
        {
            into.Write(expiry.At);
            into.Write(expiry.Until);
            into.Write(expiry.Sliding);
            into.Write(expiry.Used);
        }
    }

    private static MapEntry ReadEntry(BinaryReader from)
    {
        byte[] key = from.ReadBytes(from.Read7BitEncodedInt());
        byte[] value = from.ReadBytes(from.Read7BitEncodedInt());
        long version = from.ReadInt64();
        MapExpiry? expiry = from.ReadBoolean()
            ? new MapExpiry(from.ReadInt64(), from.ReadInt64(), from.ReadInt64(), from.ReadInt64())
            : null;
        return new MapEntry(key, value, version, expiry);
    }

    private static ReadOnlyMemory<byte> Full(MapLimit kind, long limit) =>
        new FieldWriter(12).Byte((byte)MapResponse.Full).Byte((byte)kind).Number(limit).Written;

    private ReadOnlyMemory<byte> Done(int found) =>
        new FieldWriter(16).Byte((byte)MapResponse.Done).Number(_last).Number(found).Written;

    private static (string Name, MapLimits Limits, int Count) ReadWriteHead(ref FieldReader reader) =>
        (reader.Text(), new(reader.Number(), reader.Number(), reader.Byte() != 0), reader.Count(MapWrite.ChangesMax));

    private ReadOnlyMemory<byte> Write(ref FieldReader reader)
    {
        (string name, MapLimits limits, int count) = ReadWriteHead(ref reader);
        ReadOnlySpan<byte> steps = reader.Bytes();
        MapState map = _maps.GetValueOrDefault(name) ?? new MapState(name, _forgotten);

        // Validate the whole command before changing anything.
        if (Validate(steps, count, map, limits) is { } rejection)
        {
            return rejection;
        }

        if (!_maps.ContainsKey(name) && _maps.Count >= MapsMax && !DropEmptyMap())
        {
            return Full(MapLimit.Maps, MapsMax);
        }

        _maps.TryAdd(name, map);
        int found = 0;
        var stepReader = new FieldReader(steps);
        for (int i = 0; i < count; i++)
        {
            var step = new MapStep(ref stepReader);
            MapEntry? before = map.Find(step.Key);
            found += before?.IsExpired(_now) == false ? 1 : 0;
            if (step.Form == MapChangeForm.Set)
            {
                var entry = new MapEntry(step.Key, step.Value, _last, step.Life.Begin(_now, _last));
                Put(map, entry, before);
                map.History.Add(new MapChange(MapChangeKind.Set, entry, _last));
            }
            else if (step.Form == MapChangeForm.Remove && before is not null)
            {
                Remove(map, before, MapChangeKind.Removed);
            }
        }

        for (int i = 0; limits.Evicts && i < EvictionsMax && IsAbove(limits, map.Count, map.Bytes); i++)
        {
            Remove(map, map.LeastUsed()!, MapChangeKind.Removed);
        }

        return Done(found);
    }

    // Drops the first empty map by name, so that all nodes choose the same one.
    private bool DropEmptyMap()
    {
        if (_maps.Values.FirstOrDefault(static map => map.Count == 0) is not { } empty)
        {
            return false;
        }

        _forgotten = _last;
        return _maps.Remove(empty.Name);
    }

    private ReadOnlyMemory<byte>? Validate(ReadOnlySpan<byte> steps, int count, MapState map, in MapLimits limits)
    {
        (long entries, long bytes, long added) = (map.Count, map.Bytes, 0);
        var reader = new FieldReader(steps);
        for (int i = 0; i < count; i++)
        {
            var step = new MapStep(ref reader);
            MapEntry? before = map.Find(step.Key);
            long version = before is null || before.IsExpired(_now) ? 0 : before.Version;
            if (step.Expected is { } expected && expected != version)
            {
                return new FieldWriter(16).Byte((byte)MapResponse.Conflict).Number(i).Number(version).Written;
            }

            if (step.Form != MapChangeForm.Check && before is not null)
            {
                (entries, bytes) = (entries - 1, bytes - before.Bytes);
            }

            if (step.Form == MapChangeForm.Set)
            {
                int size = step.Key.Length + step.Value.Length + MapEntry.Overhead;
                (entries, bytes, added) = (entries + 1, bytes + size, added + size);
            }
        }

        // A write that shrinks the map is accepted even if the map stays over the limit. Don't return from a
        // conditional expression here, because null would be converted to an empty response.
        if (limits.Evicts ? added > limits.Bytes : bytes > Math.Max(limits.Bytes, map.Bytes))
        {
            return Full(MapLimit.Bytes, limits.Bytes);
        }

        if (!limits.Evicts && entries > Math.Max(limits.Entries, map.Count))
        {
            return Full(MapLimit.Entries, limits.Entries);
        }

        return null;
    }

    private ReadOnlyMemory<byte> Refresh(ref FieldReader reader)
    {
        int found = 0;
        bool isKnown = _maps.TryGetValue(reader.Text(), out MapState? map);
        for (int left = reader.Count(MapWrite.ChangesMax); left > 0; left--)
        {
            ReadOnlySpan<byte> key = reader.Bytes();
            long age = reader.Number();
            if (
                isKnown
                && map!.Find(key) is { } entry
                && !entry.IsExpired(_now)
                && entry.Expiry?.Refresh(_now, age, _last) is { } refreshed
            )
            {
                Put(map, new MapEntry(entry, refreshed), entry);
                found++;
            }
        }

        return Done(found);
    }

    private static bool IsAbove(in MapLimits limits, long entries, long bytes) =>
        entries > limits.Entries || bytes > limits.Bytes;

    private void Put(MapState map, MapEntry entry, MapEntry? before)
    {
        if (before?.Expiry is not null)
        {
            _expiring.Remove((before, map));
        }

        map.Put(entry, before);
        if (entry.Expiry is not null)
        {
            _expiring.Add((entry, map));
        }
    }

    private void Remove(MapState map, MapEntry entry, MapChangeKind kind)
    {
        if (entry.Expiry is not null)
        {
            _expiring.Remove((entry, map));
        }

        map.Remove(entry);
        map.History.Add(new MapChange(kind, entry, _last));
    }
}

/// <summary>One change in a command, as encoded by <see cref="MapWrite"/>.</summary>
internal readonly ref struct MapStep
{
    internal MapStep(ref FieldReader from)
    {
        Form = (MapChangeForm)from.Byte();
        Key = from.Bytes();
        Expected = from.Byte() == 0 ? null : from.Number();
        switch (Form)
        {
            case MapChangeForm.Set:
                Value = from.Bytes();
                Life = new EntryTtl(from.Number(), from.Number(), from.Number());
                break;
            case MapChangeForm.Remove or MapChangeForm.Check:
                break;
            default:
                throw new InvalidDataException($"Unknown map operation: {Form}.");
        }
    }

    internal MapChangeForm Form { get; }

    internal ReadOnlySpan<byte> Key { get; }

    /// <summary>
    /// The version that the entry must have, zero if the entry must not exist, or null for no condition.
    /// </summary>
    internal long? Expected { get; }

    internal ReadOnlySpan<byte> Value { get; }

    internal EntryTtl Life { get; }
}
