using System.Text;
using Graft.Consensus;

namespace Graft.Coordination.Tests;

/// <summary>Applies the same entries to two replicas of the map state, and fails the test if they diverge.</summary>
internal sealed class MapBed
{
    internal static readonly MapLimits Roomy = new(1_000_000, 1 << 30, Evicts: false);

    private MapPart _one = new();
    private MapPart _other = new();
    private ulong _index;

    internal DateTimeOffset Now { get; private set; } = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    internal DateTimeOffset? NextDeadline => _one.NextDeadline;

    /// <summary>Advances the clock. The state sees the new time with the next log entry.</summary>
    internal void Wait(TimeSpan time) => Now += time;

    /// <summary>Applies an entry that only advances the time.</summary>
    internal void Tick() => Advance(++_index);

    internal MapOutcome Write(Action<MapWrite> changes, MapLimits? limits = null)
    {
        var write = new MapWrite();
        changes(write);
        ReadOnlyMemory<byte> answer = Apply(write.Encode("m", limits ?? Roomy));
        var reader = new FieldReader(answer.Span);
        var kind = (MapResponse)reader.Byte();
        Assert.True(kind is MapResponse.Done or MapResponse.Conflict, $"{kind}");
        long first = reader.Number();
        return kind == MapResponse.Done
            ? new MapOutcome(true, first, reader.Count(int.MaxValue))
            : new MapOutcome(false, reader.Number(), (int)first);
    }

    internal long Set(string key, string value, EntryTtl life = default, MapLimits? limits = null) =>
        Write(write => write.Set(key, Encoding.UTF8.GetBytes(value), life, null), limits).Version;

    /// <summary>Applies a command, including its leading kind byte, to both replicas.</summary>
    internal ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> command)
    {
        Assert.Equal(MapPart.KindOfMaps, command.Span[0]);
        Assert.True(_one.Knows(command.Span[1..]));
        _index++;
        Advance(_index);
        var at = new AppliedAt(new LogIndex(_index), Now, _index);
        var fence = new FencingNumber((2 * (long)_index) + 1);
        ReadOnlyMemory<byte> answer = _one.Apply(command.Span[1..], at, fence);
        Assert.Equal(answer.ToArray(), _other.Apply(command.Span[1..], at, fence).ToArray());
        return answer;
    }

    internal ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query)
    {
        ReadOnlyMemory<byte> answer = _one.Query(query.Span[1..]);
        return answer;
    }

    internal string? Get(string key) => Read(key) is { } record ? Encoding.UTF8.GetString(record.Value.Span) : null;

    internal MapRecord? Read(string key)
    {
        ReadOnlyMemory<byte> answer = Query(MapQueries.Get("m", key));
        var reader = new FieldReader(answer.Span);
        return reader.Byte() == MapQueries.End ? null : MapRecord.Read(key, ref reader, answer);
    }

    internal List<string> List(string prefix = "", string after = "")
    {
        List<string> keys = [];
        for (MapPage? page = null; page is null || page.HasMore; )
        {
            page = MapPage.Read(new QueryResult(default, default, Query(MapQueries.List("m", prefix, after))));
            keys.AddRange(page.Records.Select(static record => record.Key));
            after = keys.Count > 0 ? keys[^1] : after;
        }

        return keys;
    }

    internal long Count(string prefix = "") => new FieldReader(Query(MapQueries.Count("m", prefix)).Span).Number();

    internal MapChanges Changes(long since) =>
        MapChanges.Read(new QueryResult(default, default, Query(MapQueries.Changes("m", "", since))));

    internal byte[] Snapshot() => Write(_one.Capture());

    internal static byte[] Write(Action<BinaryWriter> image)
    {
        var bytes = new MemoryStream();
        image(new BinaryWriter(bytes));
        return bytes.ToArray();
    }

    internal Action<BinaryWriter> Capture() => _one.Capture();

    /// <summary>Asserts that both replicas have the same snapshot, then restores the second from it.</summary>
    internal void RestartOther()
    {
        byte[] snapshot = Snapshot();
        Assert.Equal(snapshot, Write(_other.Capture()));
        _other = new MapPart();
        _other.Restore(new BinaryReader(new MemoryStream(snapshot)));
        Assert.Equal(snapshot, Write(_other.Capture()));
        (_one, _other) = (_other, _one);
    }

    private void Advance(ulong index)
    {
        foreach (MapPart part in (MapPart[])[_one, _other])
        {
            if (part.NextDeadline <= Now)
            {
                part.Advance(Now, new FencingNumber(2 * (long)index));
            }
        }
    }
}
