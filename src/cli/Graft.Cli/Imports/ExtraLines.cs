namespace Graft.Cli;

/// <summary>
/// Finds the records below a header that may not be data: the header again, a line that underlines it, a second row of
/// names or units, or a last row of totals. They are refused unless <c>--extra-lines</c> decides.
/// </summary>
/// <param name="header">The file's header.</param>
/// <param name="second">The result of <see cref="FindSecond"/>.</param>
/// <param name="skips">Whether to skip such records; null to refuse them.</param>
internal sealed class ExtraLines(string?[] header, (long Line, string?[] Cells)? second, bool? skips)
{
    internal const string Flag = "--extra-lines";

    // One number below a word is too little evidence that the word is a name.
    private const int NumbersMin = 2;

    private static readonly string[] TotalLabels = ["total", "totals", "grand total", "sum"];

    private readonly string[] _names = [.. header.Select(NameOf)];
    private readonly HashSet<string> _nameSet = new(header.Select(NameOf), StringComparer.OrdinalIgnoreCase);
    private bool _followsHeader = true;

    /// <summary>The number of records that were skipped.</summary>
    internal long Skipped { get; private set; }

    /// <summary>The line of the first one.</summary>
    internal long FirstSkipped { get; private set; }

    /// <summary>
    /// Returns the first record that is complete, or that has no first cell like a row of units, if it looks like a
    /// header: neither it nor an earlier record has a number, and it has a word above nothing but numbers.
    /// </summary>
    internal static (long Line, string?[] Cells)? FindSecond(IEnumerable<(long Line, string?[] Cells)> records)
    {
        (long Line, string?[] Cells)? first = null;
        ColumnGuess[] below = [];
        int[] counts = [];
        foreach ((long line, string?[] cells) in records)
        {
            if (first is not { Cells: var names })
            {
                if (Array.Exists(cells, static cell => cell is not null && NumberText.LooksLikeNumber(cell)))
                {
                    return null;
                }

                if (
                    cells[0] is null ? !Array.TrueForAll(cells, string.IsNullOrEmpty) : !cells.Any(string.IsNullOrEmpty)
                )
                {
                    first = (line, cells);
                    (below, counts) = ([.. cells.Select(static _ => new ColumnGuess())], new int[cells.Length]);
                }
            }
            else if (!Repeats(cells, names))
            {
                for (int column = 0; column < Math.Min(names.Length, cells.Length); column++)
                {
                    below[column].Add(cells[column], line);
                    counts[column] += cells[column] is { } cell && NumberText.LooksLikeNumber(cell) ? 1 : 0;
                }
            }
        }

        if (first is not { Cells: var words })
        {
            return null;
        }

        // A row of units may have only dashes. Next to other values, a marker is a missing number.
        bool isUnits =
            words[0] is null
            && Array.TrueForAll(words, static word => string.IsNullOrEmpty(word) || MissingValue.IsMarker(word));
        return words
            .Where((word, column) => below[column].IsNumeric && counts[column] >= NumbersMin && IsName(word))
            .Any()
            ? first
            : null;

        bool IsName(string? word) =>
            word is { Length: > 0 }
            && (isUnits || (!MissingValue.IsMarker(word) && WrittenValue.Infinity(word) is null));
    }

    /// <summary>Returns the records that are data.</summary>
    /// <exception cref="FormatException">A record may not be data, and the user hasn't decided.</exception>
    internal IEnumerable<(long Line, string?[] Cells)> Filter(IEnumerable<(long Line, string?[] Cells)> records)
    {
        (long Line, string?[] Cells)? total = null;
        bool hasLabel = false;
        foreach ((long line, string?[] cells) in records)
        {
            if (!IsData(line, cells))
            {
                // Each of several concatenated files may end with its totals.
                EndPart();
                continue;
            }

            if (total is { } notLast)
            {
                total = null;
                yield return notLast;
            }

            // In statistics, Total is a category that occurs in many rows.
            if (!hasLabel && skips != false && IsTotal(cells))
            {
                (total, hasLabel) = ((line, cells), true);
            }
            else
            {
                yield return (line, cells);
            }
        }

        EndPart();

        void EndPart()
        {
            if (total is { } last)
            {
                SkipOrRefuse(last.Line, "looks like a row of totals");
            }

            (total, hasLabel) = (null, false);
        }
    }

    private bool IsData(long line, string?[] cells)
    {
        if (skips == false)
        {
            return true;
        }

        bool isRepeated = Repeats(cells, _names);
        if (!isRepeated && IsReordered(cells))
        {
            throw new FormatException(
                $"line {Words.Number(line)} repeats the header's names in another order; import each part of the file "
                    + $"separately, or use {Flag} keep if the line is data"
            );
        }

        string? doubt =
            isRepeated ? "repeats the header"
            : _followsHeader && IsUnderline(cells) ? "only underlines the header"
            : second is var (at, names) && (line == at || Repeats(cells, names))
                ? "looks like a header, with names above numbers"
            : null;
        _followsHeader = doubt is not null;
        if (doubt is not null)
        {
            SkipOrRefuse(line, doubt);
        }

        return doubt is null;
    }

    private void SkipOrRefuse(long line, string doubt)
    {
        if (skips is null)
        {
            string title =
                line == second?.Line ? $"use --skip-lines {line - 1} if the lines above it are a title, " : "use ";
            throw new FormatException(
                $"line {Words.Number(line)} {doubt}; {title}{Flag} skip to omit such lines, or {Flag} keep to import "
                    + "them as rows"
            );
        }

        FirstSkipped = Skipped++ == 0 ? line : Math.Min(line, FirstSkipped);
    }

    // In concatenated files, a byte order mark precedes the first name, and keeps its quotes from being removed.
    private static string NameOf(string? cell) => (cell ?? "").Trim().TrimStart('\uFEFF').Trim('"');

    private static bool Repeats(string?[] cells, string?[] names)
    {
        if (cells.Length != names.Length)
        {
            return false;
        }

        bool hasName = false;
        for (int column = 0; column < cells.Length; column++)
        {
            string name = NameOf(names[column]);
            hasName |= name.Length > 0;
            if (!name.Equals(NameOf(cells[column]), StringComparison.OrdinalIgnoreCase))
            {
                return false;
            }
        }

        return hasName;
    }

    private static bool IsTotal(string?[] cells) =>
        Array.Find(cells, static cell => !string.IsNullOrEmpty(cell)) is { Length: < 16 } label
        && TotalLabels.Contains(label.Trim(' ', ':'), StringComparer.OrdinalIgnoreCase)
        && Array.Exists(cells, static cell => cell is not null && NumberText.LooksLikeNumber(cell));

    // A single dash is a common marker for a missing value.
    private static bool IsUnderline(string?[] cells) =>
        Array.TrueForAll(cells, static cell => !cell.AsSpan().ContainsAnyExcept("-=+: "))
        && Array.Exists(cells, static cell => cell.AsSpan().Count('-') > 1 || cell.AsSpan().Count('=') > 1);

    // Numbers in a header, such as 0, 1 and 2, are also ordinary values.
    private bool IsReordered(string?[] cells) =>
        cells.Length == _names.Length
        && Array.TrueForAll(cells, cell => _nameSet.Contains(NameOf(cell)))
        && _nameSet.SetEquals(cells.Select(NameOf))
        && Array.TrueForAll(_names, static name => name.Length > 0 && !NumberText.LooksLikeNumber(name));
}
