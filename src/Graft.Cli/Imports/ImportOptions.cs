namespace Graft.Cli;

/// <summary>The user's options for an import. Null values are detected from the file.</summary>
internal sealed record ImportOptions
{
    /// <summary>The cell separator.</summary>
    internal char? Separator { get; init; }

    /// <summary>
    /// The conventional separator for the file's extension, preferred when detection is inconclusive.
    /// </summary>
    internal char UsualSeparator { get; init; } = ',';

    internal bool HasQuotes { get; init; } = true;

    /// <summary>The number of lines before the table.</summary>
    internal long SkippedLines { get; init; }

    /// <summary>Whether the first record is a header.</summary>
    internal bool? HasNames { get; init; }

    /// <summary>Column names that override those in the file.</summary>
    internal IReadOnlyList<string> Names { get; init; } = [];

    /// <summary>Values that are imported as NULL in every column.</summary>
    internal IReadOnlyList<string> Nulls { get; init; } = [];

    /// <summary>Whether the decimal separator is a comma, in columns where either one is possible.</summary>
    internal bool? HasDecimalComma { get; init; }

    /// <summary>Whether to accept even those short rows that look like a footer or a truncated line.</summary>
    internal bool AllowsShortRows { get; init; }

    /// <summary>Whether numbers with more digits than a REAL holds may be rounded.</summary>
    internal bool AllowsRounding { get; init; }

    /// <summary>The columns and types of the target table, or empty for a new table.</summary>
    internal IReadOnlyList<TableColumn> ExistingColumns { get; init; } = [];
}
