using System.Globalization;

namespace Graft;

/// <summary>Formats numbers for messages, and wraps text.</summary>
internal static class Words
{
    /// <summary>Formats a count with its noun: 1 row, 2 rows, 1,000 rows.</summary>
    internal static string Count(long count, string noun) => $"{Number(count)} {noun}{(count == 1 ? "" : "s")}";

    internal static string Number(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    internal static string Number(ulong number) => number.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>Formats a size in decimal units, as file managers do: 417 B, 38 KB, 1.2 GB.</summary>
    internal static string Bytes(long count)
    {
        string[] units = ["B", "KB", "MB", "GB", "TB"];
        double size = count;
        int unit = 0;
        while (size >= 999.5 && unit < units.Length - 1)
        {
            size /= 1000;
            unit++;
        }

        return string.Create(
            CultureInfo.InvariantCulture,
            $"{size.ToString(size < 9.95 && unit > 0 ? "0.#" : "0", CultureInfo.InvariantCulture)} {units[unit]}"
        );
    }

    /// <summary>Wraps text at spaces to the given width. A line without a space to break at can be longer.</summary>
    internal static IEnumerable<string> Wrap(string text, int width)
    {
        while (text.Length > width && text.LastIndexOf(' ', width) is var at and > 0)
        {
            yield return text[..at];
            text = text[(at + 1)..];
        }

        yield return text;
    }
}
