namespace Graft.Run.Supervisor;

/// <summary>Whether a mapping of a file may exist, or may have written data that no sync has reported.</summary>
internal struct MappingFlag
{
    // One search can miss a child whose fork is in progress while another thread of its parent removes the mapping.
    private const int SearchesToClear = 2;

    private int _searchesLeft;

    internal bool IsSet { get; private set; }

    internal void Set() => (IsSet, _searchesLeft) = (true, SearchesToClear);

    /// <summary>Records the result of a complete <see cref="MappingSearch"/>.</summary>
    internal void OnSearched(bool isFound) =>
        _searchesLeft = isFound ? SearchesToClear : Math.Max(0, _searchesLeft - 1);

    /// <summary>Records that a sync has reported the whole file, which covers the writes of removed mappings.</summary>
    internal void OnReported() => IsSet &= _searchesLeft > 0;
}
