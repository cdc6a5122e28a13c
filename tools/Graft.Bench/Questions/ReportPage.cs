using System.Text;

namespace Graft.Bench.Answers;

/// <summary>
/// The benchmark results page. This tool owns the section between each question's two marker comments.
/// </summary>
internal sealed class ReportPage(string path)
{
    internal const string Default = "docs/internals/benchmarks.md";

    private const string Pictures = "pictures";

    /// <summary>Replaces one result and its chart, keeping the text around it.</summary>
    /// <exception cref="BenchmarkFailedException">The page has no markers for the question.</exception>
    internal async Task WriteAsync(Question question, Answer answer, string machine, CancellationToken cancellation)
    {
        string text = await File.ReadAllTextAsync(path, cancellation);
        (string begin, string end) = ($"<!-- answer {question.Name} -->\n", $"<!-- end {question.Name} -->");
        int from = text.IndexOf(begin, StringComparison.Ordinal);
        int to = text.IndexOf(end, StringComparison.Ordinal);
        if (from < 0 || to < from)
        {
            throw new BenchmarkFailedException(
                $"{path} has no markers for this benchmark. It must contain the lines {begin.TrimEnd()} and {end}."
            );
        }

        string name = $"bench-{question.Name}.svg";
        string folder = Path.Join(Path.GetDirectoryName(Path.GetDirectoryName(Path.GetFullPath(path))), Pictures);
        Directory.CreateDirectory(folder);
        string picture = BarPicture.Draw(question.Text, answer.Picture);
        await File.WriteAllTextAsync(Path.Join(folder, name), picture, cancellation);
        // The page's introduction names the machine of most results. Mention the machine only if it differs.
        int head = text.IndexOf("<!-- answer ", StringComparison.Ordinal);
        string measuredOn = text.AsSpan(0, head).Contains(machine, StringComparison.Ordinal) ? "" : $" {machine}";
        string part = $"![{question.Text}](../{Pictures}/{name})\n\n{Table(answer)}\n{answer.Method}{measuredOn}\n";
        await File.WriteAllTextAsync(path, $"{text[..(from + begin.Length)]}{part}{text[to..]}", cancellation);
    }

    internal static string Table(Answer answer)
    {
        var table = new StringBuilder();
        Line(answer.Columns);
        Line([.. answer.Columns.Select(static (_, column) => column == 0 ? "---" : "---:")]);
        foreach (string[] row in answer.Rows)
        {
            Line(row);
        }

        return table.ToString();

        void Line(IEnumerable<string> cells) => table.Append("| ").AppendJoin(" | ", cells).Append(" |\n");
    }
}
