namespace Graft.Cli;

/// <summary>
/// Detects a file's CSV dialect by finding the one separator that gives all records the same number of cells.
/// </summary>
internal static class CsvShapeGuess
{
    private const int RecordsMax = 500;
    private const string Advice = "specify one with --separator";
    private static readonly char[] Separators = [',', ';', '\t', '|'];

    /// <param name="source">The file.</param>
    /// <param name="usual">The conventional separator for the file's extension.</param>
    /// <param name="hasQuotes">See <see cref="CsvShape.HasQuotes"/>.</param>
    /// <param name="skippedLines">The number of lines before the table.</param>
    /// <exception cref="FormatException">More than one separator fits.</exception>
    internal static CsvShape Find(TextSource source, char usual, bool hasQuotes, long skippedLines)
    {
        Candidate[] all =
        [
            .. Separators
                .OrderByDescending(separator => separator == usual)
                .Select(separator => Try(source, separator, hasQuotes, skippedLines)),
        ];
        Candidate[] fitting = [.. all.Where(static each => each.IsRegular)];
        return fitting.Length switch
        {
            1 => fitting[0].Shape,
            0 => all.MaxBy(static each => (each.HasWidestFirst, each.Regular)).Shape,
            _ => throw new FormatException(
                $"the separator is ambiguous, with {fitting.Length} candidates: "
                    + string.Join(
                        ", ",
                        fitting.Select(static each =>
                            $"{Words.Count(each.Width, "column")} separated by {each.Shape.Name}"
                        )
                    )
                    + $"; {Advice}"
            ),
        };
    }

    /// <summary>
    /// Returns the dialect in which the first record fits the target table, or null if there is none. This is better
    /// evidence than the rows, whose text may contain other separators.
    /// </summary>
    internal static CsvShape? OfTable(TextSource source, ImportOptions options, char? known, long skippedLines)
    {
        char usual = known ?? options.UsualSeparator;
        foreach (char separator in Separators.Where(each => known is null && each != usual).Prepend(usual))
        {
            var shape = new CsvShape(separator, options.HasQuotes);
            if (FirstRecord(source, shape, skippedLines) is { } first && options.AreColumnNames(first))
            {
                return shape;
            }
        }

        int width = options.ExistingColumns.Count;
        Candidate candidate = Try(source, usual, options.HasQuotes, skippedLines);
        bool fits = width == 1 || (candidate.IsRegular && candidate.Width == width);
        return fits && options.HasNames == false ? candidate.Shape : null;
    }

    /// <summary>Detects the dialect when the separator is known.</summary>
    internal static CsvShape With(TextSource source, char separator, bool hasQuotes, long skippedLines) =>
        Try(source, separator, hasQuotes, skippedLines).Shape;

    private static string?[]? FirstRecord(TextSource source, CsvShape shape, long skippedLines)
    {
        using StreamReader text = source.OpenText();
        var reader = new CsvReader(text, shape);
        reader.SkipLines(skippedLines);
        try
        {
            return reader.Read();
        }
        catch (FormatException)
        {
            return null;
        }
    }

    // If every separator is followed by a space, the space counts as part of the separator, so a quoted cell can start
    // after the space.
    private static Candidate Try(TextSource source, char separator, bool hasQuotes, long skippedLines)
    {
        Candidate spaced = Read(
            source,
            new CsvShape(separator, hasQuotes, SkipsSpace: true),
            skippedLines,
            out bool isSpaced
        );
        return isSpaced ? spaced : Read(source, new CsvShape(separator, hasQuotes), skippedLines, out _);
    }

    private static Candidate Read(TextSource source, CsvShape shape, long skippedLines, out bool isSpaced)
    {
        using StreamReader text = source.OpenText();
        var reader = new CsvReader(text, shape);
        reader.SkipLines(skippedLines);
        var widths = new Dictionary<int, int>();
        bool isWhole = true;
        int firstWidth = 0;
        try
        {
            for (int record = 0; record < RecordsMax && reader.Read() is { } cells; record++)
            {
                if (cells is not [{ } only] || !string.IsNullOrWhiteSpace(only))
                {
                    widths[cells.Length] = widths.GetValueOrDefault(cells.Length) + 1;
                    firstWidth = firstWidth == 0 ? cells.Length : firstWidth;
                }
            }
        }
        catch (FormatException)
        {
            // A misplaced quote usually means that this is the wrong separator. If the separator is right, the error is
            // reported later, when the whole file is read.
            isWhole = false;
        }

        (int width, int count) = widths
            .Where(static each => each.Key > 1)
            .OrderByDescending(static each => each.Value)
            .Select(static each => (each.Key, each.Value))
            .FirstOrDefault();
        isSpaced = count > 0 && reader.IsSpaced;
        return new Candidate(
            shape,
            width,
            count,
            isWhole && width > 1 && widths.Count == 1,
            isWhole && firstWidth > 1 && firstWidth == widths.Keys.Max()
        );
    }

    // HasWidestFirst is true for a header above rows that omit their last cells.
    private readonly record struct Candidate(
        CsvShape Shape,
        int Width,
        int Regular,
        bool IsRegular,
        bool HasWidestFirst
    );
}
