namespace Graft.EndToEnd.Tests;

/// <summary>A command shown in a docs page, with its expected output.</summary>
/// <param name="Text">The command. Spans several lines if a quoted string does.</param>
/// <param name="Output">
/// The expected lines, each with its line break; empty if the page omits them. A line of <c>...</c> matches any lines.
/// </param>
internal sealed record PageCommand(string Text, string Output)
{
    private const string Prompt = "$ ";
    private const string Continuation = "> ";

    /// <summary>
    /// Parses the commands of a console block. A command follows <c>$ </c>, and its continuation lines follow <c>&gt;
    /// </c>.
    /// </summary>
    internal static IEnumerable<PageCommand> Of(MarkdownBlock block)
    {
        string[] lines = block.Text.TrimEnd('\n').Split('\n');
        for (int at = 0; at < lines.Length; )
        {
            Assert.True(
                lines[at].StartsWith(Prompt, StringComparison.Ordinal),
                $"A console block begins with a command behind '{Prompt}': {block.Text}"
            );
            string text = lines[at++][Prompt.Length..];
            for (; at < lines.Length && lines[at].StartsWith(Continuation, StringComparison.Ordinal); at++)
            {
                text += $"\n{lines[at][Continuation.Length..]}";
            }

            string output = "";
            for (; at < lines.Length && !lines[at].StartsWith(Prompt, StringComparison.Ordinal); at++)
            {
                output += $"{lines[at]}\n";
            }

            yield return new PageCommand(text, output);
        }
    }
}
