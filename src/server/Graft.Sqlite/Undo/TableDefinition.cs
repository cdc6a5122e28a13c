using System.Text;

namespace Graft.Sqlite;

/// <summary>The columns and constraints in a <c>CREATE TABLE</c> statement.</summary>
/// <remarks>The grammar is at https://sqlite.org/lang_createtable.html. All texts are raw.</remarks>
internal sealed class TableDefinition
{
    private static readonly string[] TableKeywords = ["constraint", "primary", "unique", "check", "foreign"];
    private static readonly string[] ColumnKeywords = ["references", "not", "collate", "default", "as"];

    private readonly string _sql;

    internal TableDefinition(string sql)
    {
        _sql = sql;
        byte[] bytes = Encoding.Latin1.GetBytes(sql);
        List<Token> element = [];
        for (int at = 0, depth = 0, end; at < bytes.Length; at = end)
        {
            end = SqlTokenReader.EndOf(bytes, at, out SqlTokenKind kind);
            depth -= kind == SqlTokenKind.Close ? 1 : 0;
            if ((kind, depth) is (SqlTokenKind.Comma, 1) or (SqlTokenKind.Close, 0))
            {
                Add(element);
                element.Clear();
            }
            else if (depth > 0 && kind != SqlTokenKind.Blank)
            {
                bool isName = kind == SqlTokenKind.Name || (kind == SqlTokenKind.Text && element.Count == 0);
                string text = isName
                    ? Encoding.Latin1.GetString(SqlTokenReader.NameOf(bytes.AsSpan(at, end - at)))
                    : sql[at..end];
                text = isName || kind != SqlTokenKind.Text ? RawText.Key(text) : text;
                element.Add(new(text, kind == SqlTokenKind.Word && depth == 1, at, end));
            }
            else if (Columns.Count > 0 && Ascii.EqualsIgnoreCase(bytes.AsSpan(at, end - at), "strict"))
            {
                Constraints["strict"] = (null, "STRICT");
            }

            depth += kind == SqlTokenKind.Open ? 1 : 0;
        }
    }

    /// <summary>The columns, named as by <see cref="TableVersion.Column"/>.</summary>
    internal List<string> Columns { get; } = [];

    /// <summary>
    /// The constraints, keyed by their text without differences in case, spacing and quotes. The column is null for a
    /// table constraint.
    /// </summary>
    internal Dictionary<string, (string? Column, string Sql)> Constraints { get; } = new(StringComparer.Ordinal);

    private static bool StartsConstraint(List<Token> element, int at) =>
        element[at].IsKeyword
        && (TableKeywords.Contains(element[at].Text) || ColumnKeywords.Contains(element[at].Text))
        && !(at > 0 && element[at - 1] is { IsKeyword: true, Text: "set" })
        && !(at + 1 < element.Count && element[at].Text == "not" && element[at + 1].Text == "deferrable");

    private void Add(List<Token> element)
    {
        if (element.Count == 0)
        {
            return;
        }

        string? column = null;
        if (!element[0].IsKeyword || !TableKeywords.Contains(element[0].Text))
        {
            Columns.Add(column = TableVersion.Column(element[0].Text));
        }

        int[] starts =
        [
            .. Enumerable
                .Range(0, element.Count)
                .Where(at => StartsConstraint(element, at) && (column is not null || element[at].Text != "references")),
        ];
        foreach ((int start, int end) in starts.Zip(starts.Skip(1).Append(element.Count)))
        {
            // CONSTRAINT only names the constraint that follows.
            if (element[start].Text != "constraint")
            {
                string key = string.Join(' ', element[start..end].Select(static token => token.Text).Prepend(column));
                Constraints[key] = (column, _sql[element[start].Start..element[end - 1].End]);
            }
        }
    }

    private readonly record struct Token(string Text, bool IsKeyword, int Start, int End);
}
