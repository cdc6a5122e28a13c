using System.Globalization;

namespace Graft.Cli;

/// <summary>Detects whether a file's first record is a header.</summary>
internal static class HeaderGuess
{
    /// <param name="line">The line of the first record.</param>
    /// <param name="first">The first record.</param>
    /// <param name="second">The second record, or empty if there is none.</param>
    /// <param name="rest">The column types inferred from the records after the first.</param>
    /// <param name="existingColumns">The columns of the target table, or empty for a new table.</param>
    /// <param name="isBelowOthers">
    /// Whether the user skipped lines before this record. The skipped lines may be the header, which an existing table
    /// doesn't need.
    /// </param>
    /// <exception cref="FormatException">The record looks like both a header and data.</exception>
    internal static bool HasNames(
        long line,
        string?[] first,
        string?[] second,
        IReadOnlyList<ColumnGuess> rest,
        IReadOnlyList<string> existingColumns,
        bool isBelowOthers
    )
    {
        if (
            first.Any(cell =>
                cell is not null && existingColumns.Contains(cell.Trim(), StringComparer.OrdinalIgnoreCase)
            )
        )
        {
            return true;
        }

        if (isBelowOthers && existingColumns.Count > 0)
        {
            return false;
        }

        bool looksLikeNames = false;
        string? value = null;
        List<int> numbers = [];
        for (int column = 0; column < first.Length; column++)
        {
            if (
                first[column] is not { Length: > 0 } cell
                || MissingValue.IsMarker(cell)
                || WrittenValue.Infinity(cell) is not null
            )
            {
                continue;
            }

            ColumnGuess below = rest[column];
            bool isNumber = NumberText.LooksLikeNumber(cell);

            // A label such as 2024-01 or 18-25 looks like a number, but not like the plain numbers below it.
            looksLikeNames |= below.IsNumeric && (!isNumber || (below.Stats.Others == 0 && !IsQuantity(cell)));
            if (isNumber && (below.IsNumeric || !below.HasValues))
            {
                numbers.Add(column);
                value ??= IsYear(cell) && !(below.HasValues && below.HasYearsOnly) ? null : cell;
            }
        }

        // A single number in the range of years may just as well be a price.
        string? doubt =
            looksLikeNames && value is not null ? $"'{value}' looks like data, but other cells look like column names"
            : existingColumns.Count > 0 ? null
            : value is not null && IsSeries(first, second, rest) ? "its numbers form a series"
            : value is null && !looksLikeNames && numbers is [var year] && rest[year].HasValues && first[0] is not null
                ? $"'{first[year]}' may be a year or a value"
            : null;
        return doubt is null
            ? value is null
            : throw new FormatException(
                $"can't determine whether line {Words.Number(line)} is a header: {doubt}; specify --header or "
                    + "--no-header"
            );
    }

    /// <summary>Whether a cell looks like a year. Years such as 2024 are common column names.</summary>
    internal static bool IsYear(string cell) =>
        cell.Length == 4
        && int.TryParse(cell, NumberStyles.None, CultureInfo.InvariantCulture, out int year)
        && year is >= 1500 and < 2200;

    private static bool IsQuantity(string cell) =>
        (WrittenNumber.Parse(cell, hasDecimalComma: false) ?? WrittenNumber.Parse(cell, hasDecimalComma: true))
            is not null;

    // Whether the first record counts like a header, as in 0, 1, 2 or 10, 20, 30, and the second one doesn't. Two
    // numbers count by chance, unless they are years or stand above fractions, or one stands above text.
    private static bool IsSeries(string?[] first, string?[] second, IReadOnlyList<ColumnGuess> rest)
    {
        List<int> columns =
        [
            .. Enumerable.Range(0, first.Length).Where(at => first[at] is { } cell && NumberText.LooksLikeNumber(cell)),
        ];
        return second.Length > 0
            && StepOf(first) is { } step
            && (columns.Count > 2 ? StepOf(second) is null : step == 1 && StepOf(second) != 1 && HasOtherKind());

        bool HasOtherKind() =>
            columns.Exists(at => rest[at] is { HasValues: true, IsNumeric: false })
            || columns.TrueForAll(at =>
                IsYear(first[at]!) || rest[at].Stats.Type != "INTEGER" || rest[at].Stats.Others > 0
            );

        long? StepOf(string?[] cells)
        {
            long?[] values =
            [
                .. columns.Select(at =>
                    int.TryParse(cells.ElementAtOrDefault(at), CultureInfo.InvariantCulture, out int value)
                        ? value
                        : (long?)null
                ),
            ];
            return
                values.Zip(values.Skip(1), static (one, next) => next - one).Distinct().ToArray() is [> 0 and var only]
                ? only
                : null;
        }
    }
}
