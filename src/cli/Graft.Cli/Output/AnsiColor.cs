namespace Graft.Cli;

/// <summary>Highlights status words with ANSI colors. The text means the same without them.</summary>
internal static class AnsiColor
{
    private const string Red = "\e[31m";
    private const string Green = "\e[32m";
    private const string Yellow = "\e[33m";
    private const string Bold = "\e[1m";
    private const string Plain = "\e[0m";

    // Line prefixes to highlight.
    private static readonly (string Word, string Look)[] Leads =
    [
        ("error:", Red + Bold),
        ("  ok    ", Green),
        ("  warn  ", Yellow),
        ("  FAIL  ", Red + Bold),
    ];

    // Cluster states, which follow the cluster ID on the first line.
    private static readonly (string Word, string Look)[] States =
    [
        ("HEALTHY", Green),
        ("DEGRADED", Yellow),
        ("UNKNOWN", Yellow),
        ("NO QUORUM", Red + Bold),
        ("HALTED", Red + Bold),
        ("NO LEADER", Red + Bold),
    ];

    /// <summary>
    /// Colors text that graft generated, such as a status, diagnosis or error. Must not be used on user data.
    /// </summary>
    internal static string Of(string text)
    {
        string[] lines = text.Split('\n');
        foreach ((string word, string look) in States)
        {
            lines[0] = lines[0].Replace($"  {word}  ", $"  {look}{word}{Plain}  ", StringComparison.Ordinal);
        }

        for (int i = 0; i < lines.Length; i++)
        {
            foreach ((string word, string look) in Leads)
            {
                if (lines[i].StartsWith(word, StringComparison.Ordinal))
                {
                    lines[i] = $"{look}{word}{Plain}{lines[i][word.Length..]}";
                }
            }
        }

        return string.Join('\n', lines);
    }
}
