using System.Text;
using System.Text.RegularExpressions;

namespace Graft.Cli;

/// <summary>
/// Renders a documentation page as 80-column plain text. Supports only the Markdown that those pages use.
/// </summary>
internal static partial class MarkdownText
{
    private const int Width = 80;
    private const int Indent = 2;

    // A narrower last column would hold one word per line, so such rows are printed as paragraphs instead.
    private const int NarrowestCell = 24;

    internal static string Of(string page)
    {
        var text = new StringBuilder();
        string[] lines = page.ReplaceLineEndings("\n").Split('\n');
        for (int at = 0; at < lines.Length; )
        {
            string line = lines[at].TrimStart();
            int margin = Indent + lines[at].Length - line.Length;
            if (line.Length == 0 || line is ['!', '[', ..] or ['<', '!', '-', '-', ..])
            {
                // Skip one-line comments and images. The text carries the same information as the images.
                at++;
            }
            else if (line.StartsWith("```", StringComparison.Ordinal))
            {
                int end = Array.FindIndex(lines, at + 1, static each =>
                    each.TrimStart().StartsWith("```", StringComparison.Ordinal)
                );
                Block(text, lines[(at + 1)..end].Select(each => new string(' ', Indent * 2) + each));
                at = end + 1;
            }
            else if (line[0] == '#')
            {
                text.Append(text.Length > 0 ? "\n" : "").Append(Plain(line.TrimStart('#', ' '))).Append('\n');
                at++;
            }
            else if (line[0] == '|')
            {
                int end = at + lines[at..].TakeWhile(static each => each.TrimStart().StartsWith('|')).Count();
                Block(
                    text,
                    Table([.. lines[at..end].Where(static each => !Rule().IsMatch(each)).Select(Cells)], margin)
                );
                at = end;
            }
            else
            {
                // A list item has a marker on the first line, and a hanging indent.
                string mark = Item().Match(line).Value;
                int end = at + 1;
                while (end < lines.Length && IsText(lines[end]))
                {
                    end++;
                }

                string paragraph = Plain(
                    string.Join(' ', lines[at..end].Select(static each => each.Trim()))[mark.Length..]
                );
                string hang = new(' ', margin + mark.Length);
                bool isInList = mark.Length > 0 && at > 0 && lines[at - 1].Length > 0 && text.Length > 0;
                Block(
                    text,
                    Words
                        .Wrap(paragraph, Width - hang.Length)
                        .Select((each, i) => (i == 0 ? hang[mark.Length..] + mark : hang) + each),
                    isInList
                );
                at = end;
            }
        }

        return text.ToString();
    }

    private static bool IsText(string line)
    {
        string start = line.TrimStart();
        return start.Length > 0
            && start[0] is not ('#' or '|' or '!')
            && !start.StartsWith("```", StringComparison.Ordinal)
            && !start.StartsWith("<!--", StringComparison.Ordinal)
            && !Item().IsMatch(start);
    }

    private static void Block(StringBuilder text, IEnumerable<string> lines, bool isTight = false)
    {
        text.Append(text.Length == 0 || isTight ? "" : "\n");
        foreach (string line in lines)
        {
            text.Append(line.TrimEnd()).Append('\n');
        }
    }

    private static IEnumerable<string> Table(string[][] rows, int margin)
    {
        int last = rows[0].Length - 1;
        int[] widths = [.. Enumerable.Range(0, last).Select(column => rows.Max(row => row[column].Length))];
        int left = margin + widths.Sum(static width => width + 2);
        bool isNarrow = Width - left < NarrowestCell;

        // If the last column is too narrow, print each row as a paragraph. The last cell goes on a separate line,
        // prefixed by the column heading.
        string heading = isNarrow && rows[0][last].Length > 0 ? $"{rows[0][last]}: " : "";
        foreach (
            string[] row in rows.Skip(isNarrow ? 1 : 0).Where(static row => row.Any(static cell => cell.Length > 0))
        )
        {
            string head =
                new string(' ', margin)
                + string.Concat(row[..last].Select((cell, column) => cell.PadRight(widths[column] + 2)));
            if (isNarrow)
            {
                head = new string(' ', margin);
                foreach (string line in Words.Wrap(string.Join("  ", row[..last]), Width - margin - 4))
                {
                    yield return head + line;
                    head = new string(' ', margin + 4);
                }

                head = new string(' ', margin + 4);
            }

            string cell = row[last].Length > 0 ? heading + row[last] : "";
            foreach (string line in Words.Wrap(cell, Width - head.Length).Where(_ => !isNarrow || cell.Length > 0))
            {
                yield return head + line;
                head = new string(' ', head.Length);
            }
        }
    }

    private static string[] Cells(string row) =>
        [.. row.Trim().Trim('|').Split('|').Select(static cell => Plain(cell.Trim()))];

    private static string Plain(string text) => Marks().Replace(Link().Replace(text, Describe), "${text}");

    // A terminal can't follow a link, so show the command that prints the page.
    private static string Describe(Match link) =>
        HelpTopics.OfLink(link.Groups["target"].Value) is { } topic
            ? $"{link.Groups["text"].Value} (graft help {topic})"
            : link.Groups["text"].Value;

    [GeneratedRegex(@"^(- |\d+\. )", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Item();

    [GeneratedRegex(@"^\s*\|[-:| ]+\|$", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Rule();

    [GeneratedRegex(
        @"\[(?<text>[^\]]+)\]\((?<target>[^)]+)\)",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex Link();

    // Matches code, bold and italic. An asterisk between spaces is literal.
    [GeneratedRegex(
        @"`(?<text>[^`]+)`|\*\*(?<text>[^*]+)\*\*|\*(?<text>[^* ][^*]*)\*",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex Marks();
}
