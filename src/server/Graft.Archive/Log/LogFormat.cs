using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>The content format of tails and sealed log segments (docs/internals/archive-format.md, 3).</summary>
internal static class LogFormat
{
    internal const int TableHeadBytes = 8;
    internal const int RunBytes = 64;
    internal const int EntryHeadBytes = 20;

    /// <summary>
    /// The maximum number of runs (<see cref="LogRun"/>) in an object, which is more than the number of groups that any
    /// node can lead. Keeps a corrupt count from exhausting the reader's memory.
    /// </summary>
    internal const int RunsMax = 1 << 20;

    /// <summary>An upper bound on an entry's payload: a quarter of the largest write-ahead log segment.</summary>
    internal const int PayloadMax = 1 << 28;

    private static readonly long Epoch1970 = DateTimeOffset.UnixEpoch.Ticks;

    internal static void WriteRun(LogRun run, Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, run.Group.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[8..], run.Epoch.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[16..], run.First.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[24..], run.Last.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[32..], run.Time.UtcTicks - Epoch1970);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[40..], run.Before.Term.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[48..], run.Before.Checksum);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[52..], run.Digest);
        bytes[56..RunBytes].Clear();
    }

    /// <returns>Null if the values are invalid.</returns>
    internal static LogRun? ReadRun(ReadOnlySpan<byte> bytes)
    {
        ulong first = BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]);
        ulong last = BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]);
        return first == 0 || last < first || !TryReadTime(bytes[32..], out DateTimeOffset time)
            ? null
            : new LogRun(
                new(BinaryPrimitives.ReadUInt64LittleEndian(bytes)),
                new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..])),
                new(first),
                new(last),
                time,
                new(
                    new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[40..])),
                    BinaryPrimitives.ReadUInt32LittleEndian(bytes[48..])
                ),
                BinaryPrimitives.ReadUInt32LittleEndian(bytes[52..])
            );
    }

    internal static void WriteEntryHead(in StoredEntry entry, Span<byte> bytes)
    {
        bytes[..EntryHeadBytes].Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, entry.Id.Term.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[8..], entry.Checksum);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[12..], (uint)entry.Payload.Length);
        bytes[16] = (byte)entry.Kind;
    }

    /// <summary>Parses an entry header.</summary>
    /// <returns>The entry with an empty payload, and the payload's length. Null if the length is invalid.</returns>
    internal static (StoredEntry Entry, int Length)? ReadEntryHead(LogIndex index, ReadOnlySpan<byte> bytes)
    {
        var id = new EntryId(new(BinaryPrimitives.ReadUInt64LittleEndian(bytes)), index);
        uint checksum = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]);
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(bytes[12..]);
        return length > PayloadMax ? null : (new(id, (EntryKind)bytes[16], default, checksum), (int)length);
    }

    private static bool TryReadTime(ReadOnlySpan<byte> bytes, out DateTimeOffset time)
    {
        long ticks = BinaryPrimitives.ReadInt64LittleEndian(bytes);
        bool isValid = ticks >= -Epoch1970 && ticks <= DateTimeOffset.MaxValue.UtcTicks - Epoch1970;
        time = isValid ? new(ticks + Epoch1970, TimeSpan.Zero) : default;
        return isValid;
    }
}
