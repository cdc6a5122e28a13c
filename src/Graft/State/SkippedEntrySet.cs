using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft;

/// <summary>
/// The entries that were skipped in this state because of a skip request in the log (docs/internals/node.md, M14). The
/// set is replicated, and entries are never removed.
/// </summary>
/// <remarks>Snapshot format: count u32, then one index u64 per entry, in ascending order.</remarks>
internal sealed class SkippedEntrySet
{
    // Every skip is an operator's decision, so a higher count cannot be legitimate.
    private const int EntriesMax = 65_536;

    private readonly SortedSet<LogIndex> _entries = [];

    internal IReadOnlyCollection<LogIndex> Entries => _entries;

    internal int Size => sizeof(uint) + (_entries.Count * sizeof(ulong));

    internal void Add(LogIndex entry) => _entries.Add(entry);

    internal bool Contains(LogIndex entry) => _entries.Count > 0 && _entries.Contains(entry);

    /// <summary>Returns the last skipped entry at or below an index, or zero if there is none.</summary>
    internal LogIndex LastUpTo(LogIndex index) =>
        _entries.Count == 0 ? LogIndex.Zero : _entries.GetViewBetween(LogIndex.Zero, index).Max;

    internal void Clear() => _entries.Clear();

    internal void Write(Span<byte> into)
    {
        BinaryPrimitives.WriteInt32LittleEndian(into, _entries.Count);
        into = into[sizeof(uint)..];
        foreach (LogIndex entry in _entries)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(into, entry.Value);
            into = into[sizeof(ulong)..];
        }
    }

    /// <exception cref="InvalidDataException">The data was not produced by <see cref="Write"/>.</exception>
    internal void Read(Stream content)
    {
        Span<byte> word = stackalloc byte[sizeof(ulong)];
        content.ReadExactly(word[..sizeof(uint)]);
        int count = BinaryPrimitives.ReadInt32LittleEndian(word);
        if (count is < 0 or > EntriesMax)
        {
            throw new InvalidDataException(
                $"The snapshot is invalid: the number of skipped entries must be between 0 and {EntriesMax}, "
                    + $"but is {count}."
            );
        }

        _entries.Clear();
        while (count-- > 0)
        {
            content.ReadExactly(word);
            _entries.Add(new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(word)));
        }
    }
}
