namespace Graft.Cli;

/// <summary>Produces the terminal output that displays the line being edited.</summary>
internal static class LineView
{
    private const char LineEnd = '\u21b5';

    // The assumed maximum number of characters in one terminal cell. Allows for combining marks, which have no width.
    private const int CharsPerCell = 4;

    /// <summary>
    /// Draws the prompt and as much of the line as fits in one row. A longer line is shown around the cursor.
    /// </summary>
    internal static string Draw(string prompt, string text, int cursor, int width)
    {
        // A multi-line statement is edited on one line, with a symbol for each line break.
        text = text.Replace('\n', LineEnd).Replace('\t', ' ');
        int available = width - prompt.Length - 1;

        // Ignore text more than a screen width from the cursor, because a paste can have thousands of lines.
        int start = Math.Max(0, cursor - (CharsPerCell * Math.Max(available, 1)));
        while (CellWidth.Of(text[start..cursor]) >= available)
        {
            start++;
        }

        int end = Math.Min(text.Length, cursor + (CharsPerCell * Math.Max(available, 1)));
        while (CellWidth.Of(text[start..end]) > available)
        {
            end--;
        }

        int cellsAfterCursor = CellWidth.Of(text[Math.Min(cursor, end)..end]);
        return $"\r\e[K{prompt}{text[start..end]}{(cellsAfterCursor > 0 ? $"\e[{cellsAfterCursor}D" : "")}";
    }
}
