using System.Text;

namespace Graft.Cli;

/// <summary>
/// Measures text in terminal cells. Combining marks have no width. East Asian wide characters and the most common emoji
/// take two cells.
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

    internal static int Of(Rune rune) =>
        rune.Value switch
        {
            < 0x300 => 1,
            >= 0x1100 and <= 0x115F or >= 0x2E80 and <= 0x303E or >= 0x3041 and <= 0xA4CF or >= 0xAC00 and <= 0xD7A3 =>
                2,
            >= 0xF900 and <= 0xFAFF or >= 0xFE30 and <= 0xFE6F or >= 0xFF00 and <= 0xFF60 or >= 0xFFE0 and <= 0xFFE6 =>
                2,
            >= 0x1F300 and <= 0x1F64F or >= 0x1F900 and <= 0x1F9FF or >= 0x20000 and <= 0x3FFFD => 2,
            _ => Rune.GetUnicodeCategory(rune)
                is System.Globalization.UnicodeCategory.NonSpacingMark
                    or System.Globalization.UnicodeCategory.EnclosingMark
                    or System.Globalization.UnicodeCategory.Format
                ? 0
                : 1,
        };
}
