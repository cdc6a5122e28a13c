using System.Text;

namespace Graft.Cli;

/// <summary>Sanitizes untrusted text for display on a terminal.</summary>
internal static class PlainText
{
    /// <summary>Escapes control characters other than line breaks and tabs, for example as <c>\x1b</c>.</summary>
    internal static string Of(string text)
    {
        if (!text.Any(IsUnsafe))
        {
            return text;
        }

        var plain = new StringBuilder();
        foreach (char each in text)
        {
            plain.Append(IsUnsafe(each) ? $"\\x{(int)each:x2}" : each.ToString());
        }

        return plain.Replace("\\x0d\n", "\r\n").ToString();
    }

    // A lone carriage return is unsafe, because later text would overwrite the line.
    private static bool IsUnsafe(char each) => char.IsControl(each) && each is not ('\n' or '\t');
}
