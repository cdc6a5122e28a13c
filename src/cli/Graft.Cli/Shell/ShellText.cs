using System.Text;
using System.Text.Json;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Formats rows in each of the shell's output modes.</summary>
internal static class ShellText
{
    internal static string Of(SqlRows rows, ShellSettings settings) =>
        settings.Mode switch
        {
            ShellMode.List => Separated(rows, settings, settings.Separator ?? "|", isQuoted: false),
            ShellMode.Csv when settings.Separator is { } separator => Separated(
                rows,
                settings,
                separator,
                isQuoted: true
            ),
            ShellMode.Csv or ShellMode.Sheet => RowsText.Csv(
                rows,
                settings.HasHeaders,
                isForSheet: settings.Mode == ShellMode.Sheet
            ),
            ShellMode.Json => Json(rows),
            ShellMode.Jsonl => string.Concat(
                Each(rows).Select(row => JsonText.Of(json => WriteObject(json, rows, row)))
            ),
            ShellMode.Line => Lines(rows, settings),
            ShellMode.Markdown => Grid(rows, settings, isMarkdown: true),

            // An import rejects an empty SQL file, because a failed export leaves one.
            ShellMode.Insert when rows.Count == 0 => "-- no rows\n",
            ShellMode.Insert => string.Concat(
                Each(rows)
                    .Select(row =>
                        $"INSERT INTO {Table(rows)} "
                        + $"VALUES({string.Join(',', row.Select(static value => SqlLiteral.ForScript(value)))});\n"
                    )
            ),
            ShellMode.Box => Grid(rows, settings, isMarkdown: false),
            _ => RowsText.Table(rows, settings.HasHeaders, settings.NullText),
        };

    /// <summary>Returns the table that INSERT statements name, or null if no column comes from a table.</summary>
    internal static string? SourceTable(SqlRows rows) =>
        rows.Columns.Select(column => column.Table).FirstOrDefault(name => name.Length > 0);

    /// <summary>Removes a table's generated columns, for which an INSERT can't have values.</summary>
    internal static SqlRows WithoutGenerated(SqlRows rows, TableColumn[] table)
    {
        bool[] isKept =
        [
            .. rows.Columns.Select(column =>
                !Array.Exists(table, each => each.IsGenerated && each.Name == column.Name)
            ),
        ];
        SqlValue[] values = [.. Each(rows).SelectMany(row => row.Where((_, at) => isKept[at]))];
        return values.Length == 0
            ? rows
            : new SqlRows(rows.Item, [.. rows.Columns.Where((_, at) => isKept[at])], values, 0, 0);
    }

    /// <summary>Formats the output of <c>EXPLAIN QUERY PLAN</c> as a tree.</summary>
    internal static string Plan(SqlRows rows) => Steps([.. Each(rows)], 0, "");

    private static string Steps(SqlValue[][] all, long parent, string margin)
    {
        SqlValue[][] steps = [.. all.Where(step => step[1].Integer == parent)];
        return string.Concat(
            steps.Select(
                (step, at) =>
                    $"{margin}{(at < steps.Length - 1 ? "|" : "`")}-- {step[3].Text}\n"
                    + $"{Steps(all, step[0].Integer, $"{margin}{(at < steps.Length - 1 ? "|" : " ")}   ")}"
            )
        );
    }

    private static string Separated(SqlRows rows, ShellSettings settings, string separator, bool isQuoted)
    {
        IEnumerable<SqlValue[]> lines = settings.HasHeaders
            ? Each(rows).Prepend([.. rows.Columns.Select(static column => SqlValue.FromText(column.Name))])
            : Each(rows);
        return string.Concat(
            lines.Select(row => string.Join(separator, row.Select(Field)) + (isQuoted ? "\r\n" : "\n"))
        );

        string Field(SqlValue value)
        {
            string field = isQuoted ? ValueText.ForCsv(value, isForSheet: false) : Text(value, settings);
            return isQuoted && field.Contains(separator, StringComparison.Ordinal) && !field.StartsWith('"')
                ? $"\"{field}\""
                : field;
        }
    }

    private static string Grid(SqlRows rows, ShellSettings settings, bool isMarkdown)
    {
        string[] header = [.. rows.Columns.Select(column => Cell(column.Name, isMarkdown))];
        string[][] cells =
        [
            .. Each(rows).Select(row => row.Select(value => Cell(Text(value, settings), isMarkdown)).ToArray()),
        ];
        bool[] isNumber =
        [
            .. header.Select(
                (_, at) =>
                    cells.Length > 0
                    && Each(rows)
                        .All(row => row[at].Kind is SqlValueKind.Integer or SqlValueKind.Real or SqlValueKind.Null)
            ),
        ];
        int[] widths =
        [
            .. header.Select(
                (name, at) => cells.Select(row => CellWidth.Of(row[at])).Append(CellWidth.Of(name)).Append(3).Max()
            ),
        ];
        foreach (
            (int width, int at) in settings
                .Widths.Take(widths.Length)
                .Select(static (width, at) => (width, at))
                .Where(static each => each.width > 0)
        )
        {
            widths[at] = Math.Min(widths[at], width);
        }

        var text = new StringBuilder();
        string rule = $"+{string.Concat(widths.Select(width => $"{new string('-', width + 2)}+"))}\n";
        text.Append(isMarkdown ? "" : rule);
        if (settings.HasHeaders || isMarkdown)
        {
            Row(text, header, widths, new bool[widths.Length]);
            text.Append(
                isMarkdown
                    ? "|"
                        + string.Concat(
                            widths.Select((width, at) => $" {new string('-', width - 1)}{(isNumber[at] ? ':' : '-')} |")
                        )
                        + "\n"
                    : rule
            );
        }

        foreach (string[] row in cells)
        {
            Row(text, row, widths, isNumber);
        }

        return text.Append(isMarkdown ? "" : rule).ToString();
    }

    private static void Row(StringBuilder text, string[] cells, int[] widths, bool[] isNumber)
    {
        for (int at = 0; at < cells.Length; at++)
        {
            string cell = CellWidth.Cut(cells[at], widths[at]);
            string pad = new(' ', widths[at] - CellWidth.Of(cell));
            text.Append("| ").Append(isNumber[at] ? pad : "").Append(cell).Append(isNumber[at] ? "" : pad).Append(' ');
        }

        text.Append("|\n");
    }

    private static string Lines(SqlRows rows, ShellSettings settings)
    {
        int width = rows.Columns.Max(column => CellWidth.Of(column.Name));
        IEnumerable<string> blocks = Each(rows)
            .Select(row =>
                string.Concat(
                    row.Select(
                        (value, at) =>
                            new string(' ', width - CellWidth.Of(rows.Columns[at].Name))
                            + $"{TextTable.Clean(rows.Columns[at].Name)} = "
                            + $"{TextTable.Clean(Text(value, settings))}\n"
                    )
                )
            );
        return string.Join('\n', blocks);
    }

    private static string Json(SqlRows rows) =>
        JsonText.Of(json =>
        {
            json.WriteStartArray();
            foreach (SqlValue[] row in Each(rows))
            {
                WriteObject(json, rows, row);
            }

            json.WriteEndArray();
        });

    private static void WriteObject(Utf8JsonWriter json, SqlRows rows, SqlValue[] row)
    {
        json.WriteStartObject();
        for (int at = 0; at < row.Length; at++)
        {
            json.WritePropertyName(rows.Columns[at].Name);
            if (
                row[at].Kind == SqlValueKind.Text
                && WrittenValue.IsAmbiguousInJson(row[at].Text, new TableColumn("", rows.Columns[at].DeclaredType))
            )
            {
                // As a string, this text would be imported as one of PostgreSQL's blobs or numbers.
                ValueText.WriteBytes(json, row[at]);
            }
            else
            {
                ValueText.WriteJson(json, row[at]);
            }
        }

        json.WriteEndObject();
    }

    private static string Cell(string text, bool isMarkdown) =>
        isMarkdown ? TextTable.Clean(text).Replace("|", "\\|", StringComparison.Ordinal) : TextTable.Clean(text);

    private static string Text(SqlValue value, ShellSettings settings) =>
        value.IsNull ? settings.NullText : ValueText.ForPeople(value);

    private static string Table(SqlRows rows) =>
        SourceTable(rows) is { } name ? $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"" : "\"table\"";

    private static IEnumerable<SqlValue[]> Each(SqlRows rows) =>
        Enumerable.Range(0, rows.Count).Select(row => rows[row].ToArray());
}
