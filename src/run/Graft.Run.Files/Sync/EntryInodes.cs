namespace Graft.Run.Files;

/// <summary>
/// Remembers the local inode of each entry in the tree, so that renamed files aren't sent again. Only
/// <see cref="FindSource"/> may be called from another thread than that of the rounds.
/// </summary>
/// <remarks>Inode numbers are reused, so a match alone never proves that the contents are equal.</remarks>
internal sealed class EntryInodes(ITreeReader tree)
{
    private readonly Lock _gate = new();
    private readonly List<(ulong Inode, ulong Version, long CreatedNs)> _byId = [];
    private readonly Dictionary<ulong, int> _ids = [];

    // The files of which only the reported ranges were compared.
    private readonly HashSet<int> _patched = [];

    internal void Add(in TreeEntry entry, in LocalStatus status, bool isPatched = false)
    {
        using Lock.Scope scope = _gate.EnterScope();
        while (_byId.Count <= entry.Id)
        {
            _byId.Add(default);
        }

        if (_ids.GetValueOrDefault(_byId[entry.Id].Inode) == entry.Id)
        {
            _ids.Remove(_byId[entry.Id].Inode);
        }

        (_byId[entry.Id], _ids[status.Inode]) = ((status.Inode, entry.Version, status.CreatedNs), entry.Id);
        _ = isPatched ? _patched.Add(entry.Id) : _patched.Remove(entry.Id);
    }

    /// <summary>Returns whether an entry was read from an inode with this number.</summary>
    internal bool Matches(in TreeEntry entry, ulong inode) =>
        entry.Id < _byId.Count && (_byId[entry.Id].Inode, _byId[entry.Id].Version) == (inode, entry.Version);

    /// <summary>Returns whether an entry was read from this inode, not from an earlier one with its number.</summary>
    /// <remarks>Always false without birth times.</remarks>
    internal bool Matches(in TreeEntry entry, in LocalStatus status) =>
        Matches(entry, status.Inode) && status.CreatedNs != 0 && status.CreatedNs == _byId[entry.Id].CreatedNs;

    internal TreePath? Find(ulong inode) => _ids.TryGetValue(inode, out int id) ? PathOf(id) : null;

    /// <summary>Returns the path of the entry that was read from this inode, or null without birth times.</summary>
    internal TreePath? FindSource(in LocalStatus status)
    {
        using Lock.Scope scope = _gate.EnterScope();
        return Find(status.Inode) is { } path && tree.TryFind(path, out TreeEntry entry) && Matches(entry, status)
            ? path
            : (TreePath?)null;
    }

    /// <summary>Lists the files that may have changes that nothing has reported.</summary>
    internal IEnumerable<TreePath> ListPatched() => _patched.Select(PathOf).OfType<TreePath>();

    private TreePath? PathOf(int id) =>
        tree.FindPath(id, _byId[id].Version) is { } path && path.Root != TreePath.Trash ? path : null;
}
