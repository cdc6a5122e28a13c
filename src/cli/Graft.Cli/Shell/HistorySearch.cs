namespace Graft.Cli;

/// <summary>
/// Reverse history search (Ctrl+R), independent of the terminal. Finds the newest statement that contains the search
/// text, and an older one on each further Ctrl+R.
/// </summary>
internal sealed class HistorySearch(IReadOnlyList<string> entries)
{
    private int _at = entries.Count - 1;

    /// <summary>The search text.</summary>
    internal string Text { get; private set; } = "";

    /// <summary>The current match, or null if there is none.</summary>
    internal string? Found => Text.Length > 0 && _at >= 0 ? entries[_at] : null;

    /// <summary>
    /// Handles a key. Escape, Ctrl+C and Ctrl+G leave the line unchanged. Other keys that end the search copy the match
    /// to the line.
    /// </summary>
    /// <returns>Whether the search continues.</returns>
    internal bool Apply(ConsoleKeyInfo key, EditLine line)
    {
        bool isControl = key.Modifiers.HasFlag(ConsoleModifiers.Control);
        switch (key.Key)
        {
            case ConsoleKey.R when isControl:
                _at = Find(_at - 1) is var older and >= 0 ? older : _at;
                return true;
            case ConsoleKey.Backspace:
            case ConsoleKey.H when isControl:
                Text = Text.Length > 0 ? Text[..^1] : "";
                _at = Find(entries.Count - 1);
                return true;
            case ConsoleKey.Escape:
            case ConsoleKey.C or ConsoleKey.G when isControl:
                return false;
            case var _ when !char.IsControl(key.KeyChar) && key.KeyChar != '\0':
                Text += key.KeyChar;
                _at = Find(_at);
                return true;
            default:
                line.Set(Found ?? line.Text);
                return false;
        }
    }

    private int Find(int from)
    {
        while (from >= 0 && !entries[from].Contains(Text, StringComparison.OrdinalIgnoreCase))
        {
            from--;
        }

        return from;
    }
}
