namespace Graft.Coordination;

/// <summary>Builds a command that changes a map.</summary>
internal sealed class MapWrite
{
    /// <summary>The maximum number of changes in a command.</summary>
    internal const int ChangesMax = 1000;

    private readonly FieldWriter _changes = new(256);

    internal int Count { get; private set; }

    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="ttl">The time to live.</param>
    /// <param name="version">
    /// The version that the entry must have, zero if the entry must not exist, or null for no condition.
    /// </param>
    internal void Set(string key, ReadOnlySpan<byte> value, EntryTtl ttl, long? version)
    {
        Begin(MapChangeForm.Set, key, version);
        _changes.Bytes(value).Number(ttl.After).Number(ttl.Until).Number(ttl.Sliding);
    }

    internal void Remove(string key, long? version) => Begin(MapChangeForm.Remove, key, version);

    internal void Check(string key, long version) => Begin(MapChangeForm.Check, key, version);

    internal ReadOnlyMemory<byte> Encode(string map, MapLimits limits)
    {
        ReadOnlySpan<byte> changes = _changes.Written.Span;
        return new FieldWriter(changes.Length + map.Length + 64)
            .Byte(MapPart.KindOfMaps)
            .Byte((byte)MapCommandKind.Write)
            .Text(map)
            .Number(limits.Entries)
            .Number(limits.Bytes)
            .Flag(limits.Evicts)
            .Number(Count)
            .Bytes(changes)
            .Written;
    }

    private void Begin(MapChangeForm form, string key, long? version)
    {
        Count++;
        _changes.Byte((byte)form).Text(key).Flag(version is not null);
        if (version is { } expected)
        {
            _changes.Number(expected);
        }
    }
}

/// <summary>Builds a command that reports accesses to entries.</summary>
internal static class MapRefresh
{
    /// <summary>
    /// The maximum number of keys in a command. Even with the longest keys (3 KiB each), this fits the default command
    /// size limit.
    /// </summary>
    internal const int KeysMax = 256;

    /// <param name="map">The map.</param>
    /// <param name="used">The keys and the time since each was accessed; at most <see cref="KeysMax"/>.</param>
    internal static ReadOnlyMemory<byte> Encode(string map, IReadOnlyCollection<(string Key, TimeSpan Age)> used)
    {
        FieldWriter command = new FieldWriter(used.Count * 48)
            .Byte(MapPart.KindOfMaps)
            .Byte((byte)MapCommandKind.Refresh)
            .Text(map)
            .Number(used.Count);
        foreach ((string key, TimeSpan age) in used)
        {
            command.Text(key).Number(Math.Max(0, age.Ticks));
        }

        return command.Written;
    }
}

/// <summary>The kind of a map command, encoded in the byte after <see cref="MapPart.KindOfMaps"/>.</summary>
internal enum MapCommandKind : byte
{
    /// <summary>Applies changes to one map atomically.</summary>
    Write = 1,

    /// <summary>Extends the sliding expiration of accessed entries.</summary>
    Refresh = 2,
}

/// <summary>The first byte of the response to a map command.</summary>
internal enum MapResponse : byte
{
    /// <summary>
    /// Success. Followed by the command's version and the number of keys that already existed (for a refresh, the
    /// number of entries whose expiration was extended).
    /// </summary>
    Done = 0,

    /// <summary>
    /// Rejected because an entry has a different version. Followed by the position of the change and the entry's
    /// version.
    /// </summary>
    Conflict = 1,

    /// <summary>Rejected because a limit was reached. Followed by the <see cref="MapLimit"/> and its value.</summary>
    Full = 2,

    /// <summary>Rejected because the command is malformed.</summary>
    Malformed = 3,
}

/// <summary>The limit that a write would exceed.</summary>
internal enum MapLimit : byte
{
    Entries = 0,
    Bytes = 1,
    Maps = 2,
}

/// <summary>The size limits of a map. Each command carries them, so that all nodes apply the same ones.</summary>
/// <param name="Entries">The maximum number of entries.</param>
/// <param name="Bytes">The maximum value of <see cref="MapState.Bytes"/>.</param>
/// <param name="Evicts">
/// Whether a full map evicts its least recently used entries instead of rejecting new ones.
/// </param>
internal readonly record struct MapLimits(long Entries, long Bytes, bool Evicts);

/// <summary>
/// The operation on a key. The numeric values are stored in commands. A new operation needs a new command kind, so that
/// older versions halt at such a command (<see cref="ICoordinationPart.Knows"/>).
/// </summary>
internal enum MapChangeForm : byte
{
    Set = 0,
    Remove = 1,

    /// <summary>Changes nothing, but requires the entry to have the expected version.</summary>
    Check = 2,
}
