using Graft.Consensus;

namespace Graft;

/// <summary>
/// The indexes of the most recent void entries. Only the applier changes the set; any thread may query it.
/// </summary>
internal sealed class VoidEntrySet
{
    /// <summary>The number of entries that are kept. Part of the format: all nodes must use the same value.</summary>
    internal const int EntriesMax = 65_536;

    private readonly Lock _gate = new();
    private SortedSet<LogIndex> _entries = [];

    /// <summary>The entries. Only for the applier.</summary>
    internal IReadOnlyCollection<LogIndex> Entries => _entries;

    internal int Size => IndexSetCodec.SizeOf(_entries);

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

    internal void Write(Span<byte> into) => IndexSetCodec.Write(_entries, into);

    /// <exception cref="InvalidDataException">The data was not produced by <see cref="Write"/>.</exception>
    internal void Read(Stream content) => Replace(IndexSetCodec.Read(content, EntriesMax, "void"));

    // In one step, because a query of a partly restored set would report a void entry as applied.
    private void Replace(SortedSet<LogIndex> entries)
    {
        lock (_gate)
        {
            _entries = entries;
        }
    }
}
