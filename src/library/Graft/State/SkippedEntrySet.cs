using Graft.Consensus;

namespace Graft;

/// <summary>
/// The entries that were skipped in this state because of a skip request in the log (docs/internals/node.md, M14). The
/// set is replicated, and entries are never removed.
/// </summary>
/// <remarks>Every change replaces the underlying set, so other threads may read while one thread writes.</remarks>
internal sealed class SkippedEntrySet
{
    // Every skip is an operator's decision, so a higher count cannot be legitimate.
    private const int EntriesMax = 65_536;

    private volatile SortedSet<LogIndex> _entries = [];

    internal IReadOnlyCollection<LogIndex> Entries => _entries;

    internal int Size => IndexSetCodec.SizeOf(_entries);

    internal void Add(LogIndex entry) => _entries = Contains(entry) ? _entries : [.. _entries, entry];

    /// <summary>Returns a copy that also contains the given entries.</summary>
    internal SkippedEntrySet With(LogIndex first, LogIndex second) => new() { _entries = [.. _entries, first, second] };

    internal bool Contains(LogIndex entry) => _entries.Count > 0 && _entries.Contains(entry);

    /// <summary>Returns the last skipped entry at or below an index, or zero if there is none.</summary>
    internal LogIndex LastUpTo(LogIndex index) =>
        _entries.Count == 0 ? LogIndex.Zero : _entries.GetViewBetween(LogIndex.Zero, index).Max;

    internal void Clear() => _entries = [];

    internal void Write(Span<byte> into) => IndexSetCodec.Write(_entries, into);

    /// <exception cref="InvalidDataException">The data was not produced by <see cref="Write"/>.</exception>
    internal void Read(Stream content) => _entries = IndexSetCodec.Read(content, EntriesMax, "skipped");
}
