using System.Text;

namespace Graft.Bench.Answers;

/// <summary>
/// The benchmark results page. This tool owns the text between each pair of marker comments: one pair per question, and
/// one for the machine.
/// </summary>
internal sealed class ReportPage(string path)
{
    internal const string Default = "docs/internals/benchmarks.md";

    private const string Pictures = "pictures";
    private const string MachinePart = "machine";
    private const string NoResult = "This benchmark has not been run on the machine above.\n";
    private const int Columns = 120;

    private string PictureFolder =>
        Path.Join(Path.GetDirectoryName(Path.GetDirectoryName(Path.GetFullPath(path))), Pictures);

    /// <summary>
    /// Replaces one result and its chart, keeping the text around it. If the page names another machine, all other
    /// results are removed, so that the page never mixes machines.
    /// </summary>
    /// <exception cref="BenchmarkFailedException">The page lacks a pair of markers.</exception>
    internal async Task WriteAsync(Question question, Answer answer, string machine, CancellationToken cancellation)
    {
        string before = await File.ReadAllTextAsync(path, cancellation);
        string text = Replace(before, MachinePart, $"{machine}\n");
        IEnumerable<Question> outdated = text == before ? [question] : Questions.All;
        text = outdated.Aggregate(text, (page, each) => Replace(page, each.Name, NoResult));
        Directory.CreateDirectory(PictureFolder);
        foreach (Question each in outdated)
        {
            File.Delete(Path.Join(PictureFolder, PictureOf(each)));
        }

        string part = $"{Table(answer)}\n{Wrap(answer.Method)}\n";
        if (answer.Picture.Count > 0)
        {
            string picture = BarPicture.Draw(question.Text, answer.Picture);
            await File.WriteAllTextAsync(
                Path.Join(PictureFolder, PictureOf(question)),
                picture,
                CancellationToken.None
            );
            part = $"![{question.Text}](../{Pictures}/{PictureOf(question)})\n\n{part}";
        }

        // An interruption must not leave the page half written.
        await File.WriteAllTextAsync(path, Replace(text, question.Name, part), CancellationToken.None);
    }

    internal static string Table(Answer answer)
    {
        var table = new StringBuilder();
        Line(answer.Columns);
        Line(answer.Columns.Select((_, column) => answer.Rows.Any(row => IsText(row[column])) ? "---" : "---:"));
        foreach (string[] row in answer.Rows)
        {
            Line(row);
        }

        return table.ToString();

        void Line(IEnumerable<string> cells) => table.Append("| ").AppendJoin(" | ", cells).Append(" |\n");

        static bool IsText(string cell) => cell is [not (>= '0' and <= '9'), ..];
    }

    private static string PictureOf(Question question) => $"bench-{question.Name}.svg";

    private static string Wrap(string paragraph)
    {
        List<string> lines = [];
        foreach (string word in paragraph.Split(' '))
        {
            if (lines.Count > 0 && lines[^1].Length + word.Length < Columns)
            {
                lines[^1] = $"{lines[^1]} {word}";
            }
            else
            {
                lines.Add(word);
            }
        }

        return string.Join('\n', lines);
    }

    private string Replace(string text, string name, string part)
    {
        (string begin, string end) = ($"<!-- answer {name} -->\n", $"<!-- end {name} -->");
        int from = text.IndexOf(begin, StringComparison.Ordinal);
        int to = text.IndexOf(end, StringComparison.Ordinal);
        return from >= 0 && to > from
            ? $"{text[..(from + begin.Length)]}{part}{text[to..]}"
            : throw new BenchmarkFailedException($"{path} must contain the lines {begin.TrimEnd()} and {end}.");
    }
}
