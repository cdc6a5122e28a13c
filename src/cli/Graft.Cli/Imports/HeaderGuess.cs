using System.Globalization;

namespace Graft.Cli;

/// <summary>Detects whether a file's first record is a header.</summary>
internal static class HeaderGuess
{
    /// <param name="first">The first record.</param>
    /// <param name="rest">The column types inferred from the records after the first.</param>
    /// <param name="existingColumns">The columns of the target table, or empty for a new table.</param>
    /// <param name="isBelowOthers">
    /// Whether the user skipped lines before this record. The skipped lines may be the header, which an existing table
    /// doesn't need.
    /// </param>
    /// <exception cref="FormatException">The record looks like both a header and data.</exception>
    internal static bool HasNames(
        string?[] first,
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

            bool isNumber = NumberText.LooksLikeNumber(cell);
            bool isAboveNumbers = rest[column].HasValues && rest[column].IsNumeric;
            looksLikeNames |= !isNumber && isAboveNumbers;
            value ??=
                isNumber
                && (isAboveNumbers || !rest[column].HasValues)
                && !(IsYear(cell) && !(rest[column].HasValues && rest[column].HasYearsOnly))
                    ? cell
                    : null;
        }

        return looksLikeNames && value is not null
            ? throw new FormatException(
                $"can't determine whether the first row is a header: '{value}' looks like data, but other cells "
                    + "look like column names; specify --header or --no-header"
            )
            : value is null;
    }

    /// <summary>Whether a cell looks like a year. Years such as 2024 are common column names.</summary>
    internal static bool IsYear(string cell) =>
        cell.Length == 4
        && int.TryParse(cell, NumberStyles.None, CultureInfo.InvariantCulture, out int year)
        && year is >= 1500 and < 2200;
}
