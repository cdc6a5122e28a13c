namespace Graft.Cli;

/// <summary>Detects a quoted cell that may be several rows, because its opening quote is ordinary text.</summary>
internal static class StrayQuote
{
    internal const string Flag = "--multiline";

    /// <summary>Refuses a record whose lines would all be rows of the file if its quotes were text.</summary>
    /// <param name="line">The line on which the record starts.</param>
    /// <param name="cells">The record.</param>
    /// <param name="shape">The CSV dialect.</param>
    /// <param name="width">The number of cells in a row.</param>
    /// <exception cref="FormatException">The record can be read both ways.</exception>
    internal static void Check(long line, string?[] cells, CsvShape shape, int width)
    {
        if (width < 2 || shape.HasEscapes || !Array.Exists(cells, HasLineBreak))
        {
            return;
        }

        // Other quoted cells must remain single cells.
        char separator = shape.Separator;
        string record = string.Join(
            separator,
            cells.Select(cell => HasLineBreak(cell) ? cell : cell?.Replace(separator, '_'))
        );
        List<string[]> rows = [];
        foreach (Range range in record.AsSpan().SplitAny('\r', '\n'))
        {
            if (record[range] is { Length: > 0 } text)
            {
                rows.Add(text.Split(separator));
                if (rows[^1].Length != width)
                {
                    return;
                }
            }
        }

        if (rows.Count < 2)
        {
            return;
        }

        // Ordinary text, such as an address, can have the right number of commas by chance. Its commas are followed by
        // spaces, or its last line lacks the ID with which the row starts.
        bool isProse =
            separator is ',' or ';'
            && !shape.SkipsSpace
            && cells
                .Where(HasLineBreak)
                .SelectMany(cell => cell!.Split(separator).Skip(1))
                .All(static rest => rest is [' ' or '\r' or '\n', ..]);
        if (!isProse && NumberText.LooksLikeNumber(rows[0][0]) == NumberText.LooksLikeNumber(rows[^1][0]))
        {
            throw new FormatException(
                $"line {Words.Number(line)}: a quoted cell joins {Words.Number(rows.Count)} lines that all look like "
                    + $"rows; use --no-quotes if the quotes are text, or {Flag} if the cell contains these lines"
            );
        }
    }

    private static bool HasLineBreak(string? cell) => cell.AsSpan().ContainsAny('\r', '\n');
}
