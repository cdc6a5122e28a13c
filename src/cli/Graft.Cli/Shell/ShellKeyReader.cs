using System.Text;

namespace Graft.Cli;

/// <summary>Reads keys, and returns pasted text as one string using the terminal's bracketed paste mode.</summary>
/// <param name="read">Blocks until a key is available.</param>
/// <param name="isWaiting">Returns whether a key is already available.</param>
internal sealed class ShellKeyReader(Func<ConsoleKeyInfo> read, Func<bool> isWaiting)
{
    internal const string EnableBracketedPaste = "\e[?2004h";
    internal const string DisableBracketedPaste = "\e[?2004l";

    private const string Begin = "[200~";
    private const string End = "\e[201~";

    private readonly Queue<ConsoleKeyInfo> _ahead = new();

    /// <summary>Returns the next key, or pasted text with carriage returns converted to line feeds.</summary>
    internal (ConsoleKeyInfo Key, string? Pasted) Next()
    {
        if (_ahead.TryDequeue(out ConsoleKeyInfo waiting))
        {
            return (waiting, null);
        }

        ConsoleKeyInfo key = read();
        if (key.Key != ConsoleKey.Escape)
        {
            return (key, null);
        }

        // A paste marker arrives all at once, whereas a real Escape key is followed by a pause.
        int matched = 0;
        while (matched < Begin.Length && isWaiting())
        {
            ConsoleKeyInfo next = read();
            _ahead.Enqueue(next);
            if (next.KeyChar != Begin[matched])
            {
                return (key, null);
            }

            matched++;
        }

        if (matched < Begin.Length)
        {
            return (key, null);
        }

        _ahead.Clear();
        var text = new StringBuilder();
        while (!EndsWith(text, End))
        {
            char letter = read().KeyChar;
            text.Append(letter == '\r' ? '\n' : letter);
        }

        text.Length -= End.Length;
        return (key, text.ToString());
    }

    private static bool EndsWith(StringBuilder text, string end) =>
        text.Length >= end.Length && text.ToString(text.Length - end.Length, end.Length) == end;
}
