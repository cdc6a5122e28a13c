using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft;

/// <summary>
/// The indexes of the most recent void entries. Only the applier changes the set; any thread may query it.
/// </summary>
/// <remarks>Snapshot format: count u32, then one index u64 per entry, in ascending order.</remarks>
internal sealed class VoidEntrySet
{
    /// <summary>The number of entries that are kept. Part of the format: all nodes must use the same value.</summary>
    internal const int EntriesMax = 65_536;

    private readonly Lock _gate = new();
    private SortedSet<LogIndex> _entries = [];

    /// <summary>The entries. Only for the applier.</summary>
    internal IReadOnlyCollection<LogIndex> Entries => _entries;

    internal int Size => sizeof(uint) + (_entries.Count * sizeof(ulong));

    /// <summary>Adds an entry.</summary>
    /// <returns>The oldest entry if that entry was evicted; otherwise null.</returns>
    internal LogIndex? Add(LogIndex entry)
    {
        lock (_gate)
        {
            _entries.Add(entry);
            if (_entries.Count <= EntriesMax)
            {
                return null;
            }

            LogIndex oldest = _entries.Min;
            _entries.Remove(oldest);
            return oldest;
        }
    }

    /// <summary>Returns whether an applied entry was void, or null if the entry is too old to tell.</summary>
    internal bool? IsVoid(LogIndex entry)
    {
        lock (_gate)
        {
            return _entries.Count == EntriesMax && entry < _entries.Min ? null : _entries.Contains(entry);
        }
    }

    internal void Clear() => Replace([]);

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
                $"The snapshot is invalid: the number of void entries must be between 0 and {EntriesMax}, "
                    + $"but is {count}."
            );
        }

        SortedSet<LogIndex> entries = [];
        while (count-- > 0)
        {
            content.ReadExactly(word);
            entries.Add(new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(word)));
        }

        Replace(entries);
    }

    // In one step, because a query of a partly restored set would report a void entry as applied.
    private void Replace(SortedSet<LogIndex> entries)
    {
        lock (_gate)
        {
            _entries = entries;
        }
    }
}
