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

    /// <summary>Whether to skip or keep the records that <see cref="ExtraLines"/> finds; null to refuse.</summary>
    internal bool? SkipsExtraLines { get; init; }

    /// <summary>Whether a quoted cell may contain lines that look like rows.</summary>
    internal bool AllowsMultiline { get; init; }

    /// <summary>Whether a record of empty cells is a row of NULLs, whatever the table.</summary>
    internal bool KeepsEmptyRows { get; init; }

    /// <summary>The path of the list of rows in a JSON object (see <see cref="JsonRowList"/>).</summary>
    internal string? RowsPath { get; init; }

    /// <summary>Whether numbers with more digits than a REAL holds may be rounded.</summary>
    internal bool AllowsRounding { get; init; }

    /// <summary>The columns and types of the target table, or empty for a new table.</summary>
    internal IReadOnlyList<TableColumn> ExistingColumns { get; init; } = [];

    /// <summary>Whether a text is one of <see cref="Nulls"/>.</summary>
    internal bool IsNull(string text) => Nulls.Count > 0 && Nulls.Contains(text, StringComparer.Ordinal);

    /// <summary>Whether each cell of a record is the name of a column of the target table.</summary>
    internal bool AreColumnNames(string?[] cells) => Array.TrueForAll(cells, cell => Find(cell) is not null);

    /// <summary>Returns the target table's column for each of a file's columns, or null where there is none.</summary>
    /// <param name="first">The file's first record.</param>
    /// <param name="isHeader">Whether to match by name. Otherwise the columns are matched by position.</param>
    internal TableColumn?[] ColumnsOf(string?[] first, bool isHeader)
    {
        TableColumn?[] ordered =
        [
            .. ExistingColumns.Where(column => first.Length == ExistingColumns.Count || !column.IsGenerated),
        ];
        return isHeader ? [.. first.Select(Find)]
            : ordered.Length == first.Length ? ordered
            : new TableColumn?[first.Length];
    }

    /// <summary>Returns the target table's column with this name, or null.</summary>
    internal TableColumn? Find(string? name) =>
        ExistingColumns
            .Where(column => column.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            .Select(static column => (TableColumn?)column)
            .FirstOrDefault();
}
