using System.Text.RegularExpressions;

namespace Graft.Archive;

/// <summary>Finds a text, ignoring case and differences in whitespace.</summary>
/// <param name="text">The text to find.</param>
internal sealed class TextPattern(string text)
{
    // The pattern has no alternatives, so the time is at most the product of both lengths.
    private readonly Regex _regex = new(
        string.Join(@"\s+", text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Select(Regex.Escape)),
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant,
        Regex.InfiniteMatchTimeout
    );

    internal bool IsIn(string content) => _regex.IsMatch(content);

    /// <summary>Returns the first match and its surroundings, with an ellipsis for each omitted end.</summary>
    /// <param name="content">The text to search.</param>
    /// <param name="context">The number of characters to keep on each side.</param>
    /// <returns>Null if there is no match.</returns>
    internal string? Excerpt(string content, int context)
    {
        if (_regex.Match(content) is not { Success: true } match)
        {
            return null;
        }

        int start = Math.Max(0, match.Index - context);
        int end = Math.Min(content.Length, match.Index + match.Length + context);

        // Don't split a surrogate pair.
        start -= start > 0 && char.IsLowSurrogate(content[start]) ? 1 : 0;
        end += end < content.Length && char.IsLowSurrogate(content[end]) ? 1 : 0;
        return $"{(start > 0 ? "…" : "")}{content[start..end]}{(end < content.Length ? "…" : "")}";
    }
}
