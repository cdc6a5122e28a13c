using System.Collections.Immutable;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Options for printing lists and rows: CSV or table, the columns, and the available space.</summary>
/// <param name="Format">
/// The output format. Formats other than CSV print a table here, because each command writes JSON separately.
/// </param>
/// <param name="HasHeader">Whether to print the column names first.</param>
/// <param name="Columns">The requested columns, in order, or empty for as many as fit.</param>
/// <param name="Screen">Returns the terminal size, or null if the output is not a terminal and need not fit.</param>
internal sealed record TableFormat(
    OutputFormat Format,
    bool HasHeader,
    ImmutableArray<string> Columns,
    Func<(int Width, int Height)?> Screen
)
{
    internal static readonly TableFormat Plain = new(OutputFormat.Table, HasHeader: true, [], static () => null);

    internal bool IsCsv => Format == OutputFormat.Csv || IsForSheet;

    internal bool IsForSheet => Format == OutputFormat.Sheet;

    /// <summary>Formats a list produced by a command.</summary>
    /// <param name="header">
    /// The column names. A <c>&gt;</c> prefix marks a numeric column. A <c>?</c> prefix marks a column that is dropped
    /// if the table doesn't fit, last column first. A <c>+</c> prefix marks a column shown only on request.
    /// In <c>lag|trails by</c>, the first name is the table heading and the second is the CSV header. Either name
    /// selects the column.
    /// </param>
    /// <param name="rows">The rows, each with one cell per column.</param>
    internal string Of(IReadOnlyList<string> header, IEnumerable<IReadOnlyList<string>> rows)
    {
        IReadOnlyList<string>[] all = [.. rows];
        string[] names = [.. header.Select(static name => name.TrimStart('>', '?', '+').Split('|')[0])];
        string[] csvNames = [.. header.Select(static name => name.TrimStart('>', '?', '+').Split('|')[^1])];
        List<int> shown =
        [
            .. Columns.Length > 0
                ? Columns.Select(column => IndexOf(column, csvNames) is var at and >= 0 ? at : Find(column, names))
                : Enumerable
                    .Range(0, names.Length)
                    .Where(at => Format == OutputFormat.Wide || !header[at].StartsWith('+')),
        ];
        if (IsCsv)
        {
            return CsvText.Of(
                shown.Select(at => csvNames[at].Replace(' ', '_')),
                all.Select(row =>
                    (IReadOnlyList<string>)
                        [
                            .. shown.Select(at =>
                                header[at].Contains('>', StringComparison.Ordinal)
                                    ? row[at].Replace(",", "", StringComparison.Ordinal)
                                    : row[at]
                            ),
                        ]
                ),
                HasHeader,
                IsForSheet
            );
        }

        int whole = shown.Count;
        string table = Table();
        while (
            Columns.Length == 0
            && Format != OutputFormat.Wide
            && Screen() is { } screen
            && WidestOf(table) > screen.Width
            && shown.FindLastIndex(at => header[at].StartsWith('?')) is var last and >= 0
        )
        {
            shown.RemoveAt(last);
            table = Table();
        }

        return shown.Count == whole
            ? table
            : $"{table}({Words.Count(whole - shown.Count, "column")} hidden, use -o wide)\n";

        string Table() =>
            TextTable.Of(
                [.. shown.Select(at => names[at])],
                [.. shown.Select(at => header[at].Contains('>', StringComparison.Ordinal))],
                all.Select(row => (IReadOnlyList<string>)[.. shown.Select(at => row[at])]),
                HasHeader
            );
    }

    /// <summary>Projects all result sets onto the requested columns.</summary>
    internal SqlAnswer Pick(SqlAnswer answer) =>
        Columns.Length == 0
            ? answer
            : answer with
            {
                Results = [.. answer.Results.Select(result => result is SqlRows rows ? Pick(rows) : result)],
            };

    /// <summary>Projects one statement's rows onto the requested columns.</summary>
    internal SqlRows Pick(SqlRows rows)
    {
        if (Columns.Length == 0)
        {
            return rows;
        }

        string[] names = [.. rows.Columns.Select(static column => column.Name)];
        int[] shown = [.. Columns.Select(column => Find(column, names))];
        var values = new SqlValue[rows.Count * shown.Length];
        for (int at = 0; at < values.Length; at++)
        {
            values[at] = rows[at / shown.Length][shown[at % shown.Length]];
        }

        return new SqlRows(
            rows.Item,
            [.. shown.Select(at => rows.Columns[at])],
            values,
            rows.RowsAffected,
            rows.LastRowId
        );
    }

    // Ignores case, and treats spaces, hyphens and underscores as equivalent.
    private static int IndexOf(string typed, string[] names) =>
        Array.FindIndex(names, name => Normalize(name) == Normalize(typed));

    private static int Find(string typed, string[] names)
    {
        int found = IndexOf(typed, names);
        return found >= 0
            ? found
            : throw new FailureException(
                new Failure(FailureCode.Usage, $"--columns: unknown column '{typed}'")
                {
                    Facts = [$"columns: {string.Join(", ", names.Select(static name => name.Replace(' ', '-')))}"],
                }
            );
    }

    private static string Normalize(string name) => name.Trim().Replace(' ', '-').Replace('_', '-').ToUpperInvariant();

    private static int WidestOf(string table) => table.Split('\n').Max(CellWidth.Of);
}
