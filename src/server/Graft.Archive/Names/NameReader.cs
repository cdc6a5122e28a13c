using System.Globalization;
using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Parses object names leniently. <see cref="ObjectName.Parse"/> adds the strict check.</summary>
internal static class NameReader
{
    private const int Sha256Digits = 64;

    internal static ObjectName? Read(string name)
    {
        string[] path = name.Split('/');
        if (!NameText.TryRead(path[0], out ulong cluster))
        {
            return null;
        }

        string[] parts = path[^1].Split('-');
        return path switch
        {
            [_, NameText.Tail, _] => ReadTail(new(cluster), parts),
            [_, NameText.Metadata, _] => ReadMetadata(new(cluster), parts),
            [_, NameText.Databases, string database, _] => ReadMarker(new(cluster), database, parts),
            [_, NameText.Days, _] => ReadDay(new(cluster), parts),
            [_, NameText.Encryption, _]
                when parts is [string order, string state] && NameText.TryRead(order, out ulong number) =>
                new EncryptionMarkerName(new(cluster), number, state == NameText.On),
            [_, NameText.Engines, { Length: Sha256Digits } hash] when hash.All(char.IsAsciiHexDigitLower) =>
                new EngineName(new(cluster), hash),
            [_, string group, string epoch, string kind, _]
                when NameText.TryRead(group, out ulong groupId) && NameText.TryRead(epoch, out ulong epochValue) =>
                kind switch
                {
                    NameText.Log => ReadLog(new(cluster), new(groupId), new(epochValue), parts),
                    NameText.Base => ReadBase(new(cluster), new(groupId), new(epochValue), parts),
                    NameText.Skip when parts is [string index] && NameText.TryRead(index, out ulong skipped) =>
                        new SkipName(new(cluster), new(groupId), new(epochValue), new(skipped)),
                    NameText.Skip
                        when parts is [string index, string later]
                            && NameText.TryRead(index, out ulong skipped)
                            && NameText.TryRead(later, out ulong command)
                            && skipped < command => new SkipName(
                        new(cluster),
                        new(groupId),
                        new(epochValue),
                        new(skipped)
                    )
                    {
                        Command = new(command),
                    },
                    NameText.Heartbeat
                        when parts is [string time, string last]
                            && NameText.TryRead(time, out DateTimeOffset made)
                            && NameText.TryRead(last, out ulong archived) => new HeartbeatName(
                        new(cluster),
                        new(groupId),
                        new(epochValue),
                        made,
                        new(archived)
                    ),
                    _ => null,
                },
            _ => null,
        };
    }

    private static TailName? ReadTail(ClusterId cluster, string[] parts) =>
        parts is [string time, string node, string number]
        && NameText.TryRead(time, out DateTimeOffset made)
        && NameText.TryRead(node, out ulong nodeId)
        && NameText.TryRead(number, out ulong value)
            ? new TailName(cluster, made, new(nodeId), value)
            : null;

    private static MetadataName? ReadMetadata(ClusterId cluster, string[] parts) =>
        parts is [string epoch, string index, string time]
        && NameText.TryRead(epoch, out ulong epochValue)
        && NameText.TryRead(index, out ulong indexValue)
        && NameText.TryRead(time, out DateTimeOffset made)
            ? new MetadataName(cluster, new(epochValue), new(indexValue), made)
            : null;

    private static DatabaseMarkerName? ReadMarker(ClusterId cluster, string database, string[] parts) =>
        parts is [string group, string epoch, string kind, string time, string number]
        && NameText.TryRead(database, out ulong hash)
        && NameText.TryRead(group, out ulong groupId)
        && NameText.TryRead(epoch, out ulong epochValue)
        && NameText.TryRead(time, out DateTimeOffset made)
        && NameText.TryRead(number, out ulong value)
            ? new(cluster, hash, new(groupId), new(epochValue), kind == NameText.Dropped, made, value)
            : null;

    private static DayName? ReadDay(ClusterId cluster, string[] parts) =>
        parts is [string number, string time]
        && NameText.TryRead(number, out ulong value)
        && NameText.TryRead(time, out DateTimeOffset made)
            ? new(cluster, value, made)
            : null;

    private static LogName? ReadLog(ClusterId cluster, GroupId group, Epoch epoch, string[] parts) =>
        parts is [string first, string last, string time]
        && NameText.TryRead(first, out ulong firstIndex)
        && NameText.TryRead(last, out ulong lastIndex)
        && NameText.TryRead(time, out DateTimeOffset latest)
        && firstIndex > 0
        && firstIndex <= lastIndex
            ? new LogName(cluster, group, epoch, new(firstIndex), new(lastIndex), latest)
            : null;

    private static BasePartName? ReadBase(ClusterId cluster, GroupId group, Epoch epoch, string[] parts)
    {
        if (
            parts.Length is not (5 or 6)
            || !NameText.TryRead(parts[0], out ulong index)
            || !NameText.TryRead(parts[1], out ulong term)
            || !NameText.TryRead(parts[2], out DateTimeOffset time)
            || !NameText.TryRead(parts[3], out ulong upload)
            || !int.TryParse(parts[4], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out int number)
            || number < 0
        )
        {
            return null;
        }

        var name = new BaseName(cluster, group, epoch, EntryId.Of(term, index), time, upload);
        return parts.Length == 5 ? new BasePartName(name, number, BytesOfAll: null)
            : NameText.TryRead(parts[5], out ulong all) && all <= long.MaxValue
                ? new BasePartName(name, number, (long)all)
            : null;
    }
}
