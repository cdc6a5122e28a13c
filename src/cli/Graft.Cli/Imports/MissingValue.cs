using System.Buffers;

namespace Graft.Cli;

/// <summary>The markers that spreadsheets, databases and statistics software write for a missing number.</summary>
internal static class MissingValue
{
    private static readonly SearchValues<char> Punctuation = SearchValues.Create("-\u2013\u2014.\u2026*?:");

    private static readonly HashSet<string> Markers = new(StringComparer.OrdinalIgnoreCase)
    {
        "N/A",
        "NA",
        "N.A.",
        "#N/A",
        "#NA",
        "<NA>",
        "NaN",
        "-NaN",
        "NULL",
        "(null)",
        "\\N",
        "None",
        "nil",
        "missing",
        "#DIV/0!",
        "#VALUE!",
        "#NUM!",
        "#NULL!",
        "#REF!",
        "#NAME?",
    };

    private static readonly int MarkerLengthMax = Markers.Max(static marker => marker.Length);

    /// <summary>Whether a cell is such a word, or only punctuation such as -, .., ? or ***.</summary>
    internal static bool IsMarker(string text) =>
        text.Trim() is { Length: > 0 } trimmed
        && (
            (trimmed.Length <= MarkerLengthMax && Markers.Contains(trimmed))
            || !trimmed.AsSpan().ContainsAnyExcept(Punctuation)
        );
}
