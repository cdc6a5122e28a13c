using System.Text.RegularExpressions;

namespace Graft.Architecture.Tests;

/// <summary>Checks that the messages in docs/operations/troubleshooting.md are ones that Graft prints.</summary>
public sealed partial class TroubleshootingPageTests
{
    // These come from the operating system and from SQLite.
    private static readonly string[] OfOthers = ["address already in use", "syntax error"];

    [Fact]
    public void Every_message_that_is_explained_is_in_the_sources()
    {
        // Join string literals that are concatenated across lines.
        string sources = Joint().Replace(string.Concat(Repository.Sources("src", ".cs").Select(File.ReadAllText)), "");
        string[] messages =
        [
            .. from row in File.ReadLines(Path.Combine(Repository.Root, "docs", "operations", "troubleshooting.md"))
            where row.StartsWith("| ", StringComparison.Ordinal)
            from Match message in Message().Matches(row.Split('|')[1])
            select message.Groups["text"].Value,
        ];

        Assert.True(messages.Length > 30, $"Only {messages.Length} messages are explained.");
        Repository.AssertNone(
            from message in messages.Except(OfOthers)
            where !message.Split('…').All(part => sources.Contains(part.Trim(' ', ','), StringComparison.Ordinal))
            select message
        );
    }

    [GeneratedRegex(@"""\s*\+\s*\$?""", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Joint();

    [GeneratedRegex(@"\*(?<text>[^*]+)\*", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Message();
}
