using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// The running checksum of a state machine's results at fixed log indexes, called <em>points</em>. Not thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// The checksum is a sum, so the difference between two points is the checksum of the entries between them, wherever
/// the history began. The points are the last 16 indexes, the last 16 multiples of 8, of 64, and so on. Two nodes
/// therefore share ranges of single entries in an idle group, and long ranges in a busy one, in constant space.
/// </para>
/// <code>
/// scope u32 · start u64 · last u64 · for each point, in the order of ListPoints: sum u32
/// </code>
/// </remarks>
internal sealed class ResultHistory
{
    internal const int EncodedBytesMax = sizeof(uint) + (2 * sizeof(ulong)) + (Levels * PointsPerLevel * sizeof(uint));

    private const int Levels = 8;
    private const int PointsPerLevel = 16;
    private const int BitsPerLevel = 3;

    private readonly uint[] _sums = new uint[Levels * PointsPerLevel];
    private ulong _start;
    private ulong _last;
    private uint _sum;

    /// <summary>Histories are comparable only if their scopes are equal.</summary>
    internal uint Scope { get; set; }

    /// <summary>The last entry that was added, or zero.</summary>
    internal LogIndex Last => new(_last);

    /// <summary>Parses the output of <see cref="Write"/>. Check afterwards whether the reader failed.</summary>
    internal static ResultHistory Read(ref WireReader reader)
    {
        var history = new ResultHistory { Scope = reader.ReadUInt32() };
        (history._start, history._last) = (reader.ReadUInt64(), reader.ReadUInt64());
        foreach ((ulong _, int slot) in history.ListPoints())
        {
            history._sums[slot] = reader.ReadUInt32();
        }

        return history;
    }

    /// <summary>Adds an entry's result. Unless the entry follows <see cref="Last"/>, a new history begins.</summary>
    internal void Add(LogIndex entry, ReadOnlySpan<byte> result)
    {
        ulong index = entry.Value;
        if (index != _last + 1)
        {
            _start = index - 1;
            Store(_start);
        }

        // The index is a factor, so that results in another order have another sum.
        _sum = unchecked(_sum + (uint)((Crc32C.Of(result) * ((2 * index) + 1) * 0x9E3779B97F4A7C15) >> 32));
        Store(_last = index);
    }

    /// <summary>Returns the first range that both histories cover and whose results differ, or null.</summary>
    internal (LogIndex First, LogIndex Last)? FindDifference(ResultHistory other)
    {
        if (Scope != other.Scope)
        {
            return null;
        }

        Dictionary<ulong, uint> theirs = [];
        foreach ((ulong index, int slot) in other.ListPoints())
        {
            theirs[index] = other._sums[slot];
        }

        (ulong Index, uint Offset)? previous = null;
        foreach ((ulong index, int slot) in ListPoints().Where(point => theirs.ContainsKey(point.Index)).Order())
        {
            uint offset = unchecked(_sums[slot] - theirs[index]);
            if (previous is { } before && before.Offset != offset)
            {
                return (new LogIndex(before.Index + 1), new LogIndex(index));
            }

            previous = (index, offset);
        }

        return null;
    }

    internal void Write(ref WireWriter writer)
    {
        writer.Write(Scope);
        writer.Write(_start);
        writer.Write(_last);
        foreach ((ulong _, int slot) in ListPoints())
        {
            writer.Write(_sums[slot]);
        }
    }

    private static int SlotOf(int level, ulong multiple) => (level * PointsPerLevel) + (int)(multiple % PointsPerLevel);

    private void Store(ulong index)
    {
        for (int level = 0; level < Levels; level++, index >>= BitsPerLevel)
        {
            _sums[SlotOf(level, index)] = _sum;
            if (index % (1 << BitsPerLevel) != 0)
            {
                return;
            }
        }
    }

    // An index can occur on several levels.
    private IEnumerable<(ulong Index, int Slot)> ListPoints()
    {
        for (int level = 0; level < Levels; level++)
        {
            int shift = level * BitsPerLevel;
            ulong newest = _last >> shift;
            for (ulong age = 0; age < PointsPerLevel && age <= newest && (newest - age) << shift >= _start; age++)
            {
                yield return ((newest - age) << shift, SlotOf(level, newest - age));
            }
        }
    }
}
