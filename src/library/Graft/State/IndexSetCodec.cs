using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft;

/// <summary>Stores a set of log indexes in a snapshot: count u32, then each index as u64, in ascending order.</summary>
internal static class IndexSetCodec
{
    internal static int SizeOf(SortedSet<LogIndex> entries) => sizeof(uint) + (entries.Count * sizeof(ulong));

    internal static void Write(SortedSet<LogIndex> entries, Span<byte> into)
    {
        BinaryPrimitives.WriteInt32LittleEndian(into, entries.Count);
        into = into[sizeof(uint)..];
        foreach (LogIndex entry in entries)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(into, entry.Value);
            into = into[sizeof(ulong)..];
        }
    }

    /// <exception cref="InvalidDataException">The data was not produced by <see cref="Write"/>.</exception>
    internal static SortedSet<LogIndex> Read(Stream content, int countMax, string kind)
    {
        Span<byte> word = stackalloc byte[sizeof(ulong)];
        content.ReadExactly(word[..sizeof(uint)]);
        int count = BinaryPrimitives.ReadInt32LittleEndian(word);
        if (count < 0 || count > countMax)
        {
            throw new InvalidDataException(
                $"The snapshot is invalid: the number of {kind} entries must be between 0 and {countMax}, "
                    + $"but is {count}."
            );
        }

        SortedSet<LogIndex> entries = [];
        while (count-- > 0)
        {
            content.ReadExactly(word);
            entries.Add(new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(word)));
        }

        return entries;
    }
}
