namespace Graft.Cli;

/// <summary>
/// Checks the number of cells in each row of a CSV file. A row may omit its last cells, unless it looks like something
/// other than a row: a single cell, as in a footer, or the only short row at the end of a file that may be truncated.
/// </summary>
/// <param name="width">The number of cells in the first row.</param>
/// <param name="hasHeader">Whether the first row is a header.</param>
/// <param name="allowsShortRows">Whether to accept every short row.</param>
internal sealed class RowWidths(int width, bool hasHeader, bool allowsShortRows)
{
    private long _fullRows;
    private long _shortRows;
    private (long Line, int Cells) _firstShort;
    private long _lastLine;

    /// <exception cref="FormatException">The row has too many cells, or only one.</exception>
    internal void Add(long line, string?[] cells)
    {
        if (cells.Length > width)
        {
            // A title is followed directly by a wider row.
            string advice =
                _fullRows > 2 ? "check for an unquoted separator in a cell"
                : cells.Skip(width).All(static cell => cell is null)
                    ? "if the rows end with a separator, add one to the end of the first row too"
                : "if there are lines above the table, skip them with --skip-lines";
            throw new FormatException(
                $"{Describe(line, cells.Length)}; {advice}"
                    + (hasHeader ? "" : ". If the first row omits its last cells, use --short-rows")
            );
        }

        if (cells.Length == width)
        {
            _fullRows++;
        }
        else if (cells.Length == 1 && !allowsShortRows)
        {
            throw Short(line, 1, "the line may be a footer, or part of a cell with an unquoted line break");
        }
        else if (Array.Exists(cells, static cell => cell is not null) && ++_shortRows == 1)
        {
            _firstShort = (line, cells.Length);
        }

        _lastLine = line;
    }

    /// <summary>Returns a note about the short rows, or null if there are none.</summary>
    /// <exception cref="FormatException">Only the last row is short.</exception>
    internal string? Finish() =>
        _shortRows == 0 ? null
        : _firstShort.Line == _lastLine && !allowsShortRows
            ? throw Short(_lastLine, _firstShort.Cells, "the file may be truncated")
        : $"{Words.Count(_shortRows, "row")} {(_shortRows == 1 ? "has" : "have")} fewer than {width} cells, starting "
            + $"with line {Words.Number(_firstShort.Line)}; the missing cells are imported as NULL";

    private FormatException Short(long line, int cells, string cause) =>
        new(
            $"{Describe(line, cells)}; {cause}. "
                + "Fix or delete the line. To import the missing cells as NULL, use --short-rows"
        );

    private string Describe(long line, int cells) =>
        $"line {Words.Number(line)} has {Words.Count(cells, "cell")}, but the first row has {width}";
}
