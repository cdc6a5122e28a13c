using System.Text;
using Wcwidth;

namespace Graft.Cli;

/// <summary>
/// Measures text in terminal cells. Combining marks have no width. East Asian wide characters and emoji take two cells.
/// </summary>
internal static class CellWidth
{
    internal static int Of(string text)
    {
        int width = 0;
        foreach (Rune rune in text.EnumerateRunes())
        {
            width += Of(rune);
        }

        return width;
    }

    /// <summary>Truncates text to fit a width.</summary>
    internal static string Cut(string text, int width)
    {
        int end = text.Length;
        while (Of(text[..end]) > width)
        {
            end -= end > 1 && char.IsSurrogatePair(text[end - 2], text[end - 1]) ? 2 : 1;
        }

        return text[..end];
    }

    // ASCII text doesn't load the library's tables, which would delay every command. A control character has a
    // negative width there.
    private static int Of(Rune rune) => rune.IsAscii ? 1 : Math.Max(0, UnicodeCalculator.GetWidth(rune));
}
