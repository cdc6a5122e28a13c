using System.Globalization;
using System.Security;
using System.Text;

namespace Graft.Bench.Answers;

/// <summary>Draws a bar chart as SVG, for light and dark themes.</summary>
internal static class BarPicture
{
    private const int Width = 800;
    private const int BarsAt = 200;
    private const int BarsEnd = 460;
    private const int Row = 22;

    private const string Style = """
        <style>
        .page { fill: #ffffff; stroke: #d5dbe3 }
        text { fill: #1c2733 }
        .group { font-weight: 600 }
        .faint { fill: #5b6b7d; font-size: 12px }
        .own { fill: #1f7a5c }
        .rival { fill: #9aa7b5 }
        .limit { fill: none; stroke: #5b6b7d; stroke-dasharray: 4 3 }
        @media (prefers-color-scheme: dark) {
        .page { fill: #0f1c2e; stroke: #0f1c2e }
        text { fill: #d6deeb }
        .faint { fill: #93a4bd }
        .own { fill: #4fb38b }
        .rival { fill: #5a6f8c }
        .limit { stroke: #93a4bd }
        }
        </style>
        """;

    /// <param name="title">The chart's title.</param>
    /// <param name="groups">The bar groups, each with its own scale.</param>
    internal static string Draw(string title, IReadOnlyList<BarGroup> groups)
    {
        var body = new StringBuilder();
        int y = 40;
        Text(18, 27, "group", title);
        foreach (BarGroup group in groups)
        {
            y += 8;
            Text(18, y + 15, "faint", group.Label);
            double longest = group.Bars.Max(static bar => bar.Value);
            foreach (Bar bar in group.Bars)
            {
                int length = longest > 0 ? Math.Max(2, (int)(bar.Value / longest * (BarsEnd - BarsAt))) : 2;
                string kind = bar.Kind.ToString().ToLowerInvariant();
                Line($"""<rect class="{kind}" x="{BarsAt}" y="{y + 2}" width="{length}" height="{Row - 6}" rx="2"/>""");
                Text(BarsAt + length + 8, y + 15, "", $"{bar.Text}  {bar.Label}");
                y += Row;
            }
        }

        int height = y + 14;
        string head =
            string.Create(
                CultureInfo.InvariantCulture,
                $"""<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {Width} {height}" """
            ) + """font-family="system-ui, 'Segoe UI', 'DejaVu Sans', sans-serif" font-size="13">""";
        string page = string.Create(
            CultureInfo.InvariantCulture,
            $"""<rect class="page" x="0.5" y="0.5" width="{Width - 1}" height="{height - 1}" rx="8"/>"""
        );
        return $"{head}\n<title>{SecurityElement.Escape(title)}</title>\n{Style}\n{page}\n{body}</svg>\n";

        void Text(int x, int at, string kind, string text) =>
            Line($"""<text class="{kind}" x="{x}" y="{at}">{SecurityElement.Escape(text)}</text>""");

        void Line(FormattableString line) => body.Append(line.ToString(CultureInfo.InvariantCulture)).Append('\n');
    }
}
