namespace Graft.Cli;

/// <summary>The shell's history, oldest first, and the user's current position in the history.</summary>
internal sealed class ShellHistory
{
    internal const int EntriesMax = 1000;

    private readonly List<string> _entries = [];
    private string _draft = "";
    private int _at;

    internal IReadOnlyList<string> Entries => _entries;

    /// <summary>Adds an entry. Ignores empty entries and consecutive duplicates.</summary>
    /// <returns>Whether the entry was added.</returns>
    internal bool Add(string entry)
    {
        bool isNew = entry.Length > 0 && (_entries.Count == 0 || _entries[^1] != entry);
        if (isNew)
        {
            _entries.Add(entry);
            if (_entries.Count > EntriesMax)
            {
                _entries.RemoveAt(0);
            }
        }

        Rewind();
        return isNew;
    }

    internal void Rewind() => (_at, _draft) = (_entries.Count, "");

    /// <summary>Moves to the previous entry and returns that entry, or returns null if there is none.</summary>
    /// <param name="shown">The current line, saved as a draft that <see cref="Forward"/> restores.</param>
    internal string? Back(string shown)
    {
        if (_at == 0)
        {
            return null;
        }

        _draft = _at == _entries.Count ? shown : _draft;
        return _entries[--_at];
    }

    /// <summary>
    /// Moves to the next entry, and finally back to the saved draft. Returns null if already at the draft.
    /// </summary>
    internal string? Forward()
    {
        if (_at == _entries.Count)
        {
            return null;
        }

        _at++;
        return _at == _entries.Count ? _draft : _entries[_at];
    }
}
