using System.Text;

namespace Graft.Cli;

/// <summary>
/// The text format of PostgreSQL's <c>COPY</c>, which uses backslashes instead of quotes:
/// https://www.postgresql.org/docs/current/sql-copy.html.
/// </summary>
internal static class CopyText
{
    internal const string Null = @"\N";

    /// <summary>The line that follows the rows in the output of <c>pg_dump</c>.</summary>
    internal const string End = @"\.";

    /// <summary>
    /// Whether a file has this format, judging by a blob with a doubled backslash, or by the booleans <c>t</c> and
    /// <c>f</c> in a file with <c>\N</c>. Text columns alone prove nothing, because they may contain anything.
    /// </summary>
    internal static bool IsFormatOf(TextSource source, ImportOptions options, CsvShape shape)
    {
        if (!options.ExistingColumns.Any(static column => column.IsBlob || column.IsBoolean))
        {
            return false;
        }

        using StreamReader text = source.OpenText();
        var reader = new CsvReader(text, shape with { HasQuotes = false });
        reader.SkipLines(options.SkippedLines);
        string?[] first = reader.Read() ?? [];
        TableColumn?[] columns = options.ColumnsOf(first, options.AreColumnNames(first));
        bool hasNull = false;
        bool hasBoolean = false;
        for (string?[]? cells = first; cells is not null && cells.Length == columns.Length; cells = reader.Read())
        {
            foreach ((string? cell, TableColumn? column) in cells.Zip(columns))
            {
                hasNull |= cell == Null;
                hasBoolean |= column is { IsBoolean: true } && cell is "t" or "f";
                if ((hasNull && hasBoolean) || (column is { IsBlob: true } && cell is not null && IsBytea(cell)))
                {
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>Decodes a cell, or returns null for NULL.</summary>
    /// <exception cref="FormatException">The cell has an escape that <c>COPY TO</c> never writes.</exception>
    internal static string? Unescape(string cell, char separator, long line)
    {
        if (cell == Null)
        {
            return null;
        }

        var text = new StringBuilder(cell.Length);
        for (int at = 0; at < cell.Length; at++)
        {
            text.Append(
                cell[at] != '\\'
                    ? cell[at]
                    : cell.AsSpan(++at) switch
                    {
                        ['b', ..] => '\b',
                        ['f', ..] => '\f',
                        ['n', ..] => '\n',
                        ['r', ..] => '\r',
                        ['t', ..] => '\t',
                        ['v', ..] => '\v',
                        [var same, ..] when same == '\\' || same == separator => same,
                        _ => throw new FormatException(
                            $"{new FileCell(cell, line)} has a backslash sequence that PostgreSQL's COPY doesn't "
                                + "write; double the backslash, or export the table with FORMAT csv"
                        ),
                    }
            );
        }

        return text.ToString();
    }

    // COPY doubles every backslash of \x00ff or \000\377.
    private static bool IsBytea(string cell)
    {
        string single = cell.Replace(@"\\", @"\", StringComparison.Ordinal);
        return single.Length < cell.Length
            && single.AsSpan().Count('\\') == cell.Length - single.Length
            && (WrittenValue.IsHexBytea(single) || WrittenValue.EscapedBytea(single) is not null);
    }
}
