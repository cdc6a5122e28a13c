using System.Globalization;

namespace Graft.Network;

/// <summary>Sanitizes untrusted input for a log line.</summary>
internal static class LogText
{
    private const int LengthMax = 128;

    /// <summary>
    /// Returns the string in quotes, on one line. Terminal control characters and line breaks are escaped, as in
    /// <c>\u000a</c>.
    /// </summary>
    internal static string Quote(string text)
    {
        string start = text.Length > LengthMax ? $"{text[..LengthMax]}…" : text;
        string escaped = string.Concat(
            start.Select(static each => IsPlain(each) ? each.ToString() : $"\\u{(int)each:x4}")
        );
        return $"'{escaped}'";
    }

    private static bool IsPlain(char each) =>
        char.GetUnicodeCategory(each)
            is not (
                UnicodeCategory.Control
                or UnicodeCategory.Format
                or UnicodeCategory.LineSeparator
                or UnicodeCategory.ParagraphSeparator
            );
}
