namespace Graft.Cli;

/// <summary>Computes the completions for a partial word.</summary>
internal static class ShellCompletion
{
    private static readonly string[] Keywords =
    [
        "ALTER",
        "AND",
        "AS",
        "ASC",
        "BEGIN",
        "BETWEEN",
        "BY",
        "CASE",
        "CHECK",
        "COLUMN",
        "COMMIT",
        "CREATE",
        "CROSS",
        "DEFAULT",
        "DELETE",
        "DESC",
        "DISTINCT",
        "DROP",
        "ELSE",
        "END",
        "EXISTS",
        "EXPLAIN",
        "FOREIGN",
        "FROM",
        "GROUP",
        "HAVING",
        "IN",
        "INDEX",
        "INNER",
        "INSERT",
        "INTEGER",
        "INTO",
        "IS",
        "JOIN",
        "KEY",
        "LEFT",
        "LIKE",
        "LIMIT",
        "NOT",
        "NULL",
        "OFFSET",
        "ON",
        "OR",
        "ORDER",
        "PRIMARY",
        "REFERENCES",
        "RETURNING",
        "ROLLBACK",
        "SELECT",
        "SET",
        "TABLE",
        "TEXT",
        "THEN",
        "TRIGGER",
        "UNION",
        "UNIQUE",
        "UPDATE",
        "USING",
        "VALUES",
        "VIEW",
        "WHEN",
        "WHERE",
        "WITH",
    ];

    private static readonly string[] Functions =
    [
        "abs",
        "avg",
        "changes",
        "coalesce",
        "count",
        "date",
        "datetime",
        "group_concat",
        "hex",
        "ifnull",
        "iif",
        "instr",
        "json_extract",
        "julianday",
        "length",
        "lower",
        "ltrim",
        "max",
        "min",
        "nullif",
        "printf",
        "quote",
        "random",
        "replace",
        "round",
        "row_number",
        "rtrim",
        "strftime",
        "substr",
        "sum",
        "time",
        "total",
        "trim",
        "typeof",
        "upper",
    ];

    /// <param name="statement">The statement typed so far, from its first line.</param>
    /// <param name="word">The partial word.</param>
    /// <param name="names">The known tables and columns.</param>
    /// <returns>The sorted completions. Keywords follow the case of the partial word.</returns>
    internal static string[] For(string statement, string word, ShellNames names)
    {
        string text = statement.TrimStart();
        if (text.StartsWith('.'))
        {
            return text == word
                ? WithPrefix(word, DotCommands.Names)
                : WithPrefix(word, DotCommands.ChoicesOf(text.Split(' ')[0], names));
        }

        if (word.Length == 0)
        {
            return [];
        }

        // A column qualified by a table name or alias.
        if (word.LastIndexOf('.') is var dot and > 0)
        {
            string table = word[..dot];
            IEnumerable<string> columns = names
                .Tables.FirstOrDefault(each => each.Key.Equals(table, StringComparison.OrdinalIgnoreCase))
                .Value
                ?? names.ColumnsFor(statement);
            return WithPrefix(word, columns.Select(column => $"{table}.{column}"));
        }

        bool isLower = word.Any(char.IsLower);
        return WithPrefix(
            word,
            names
                .Tables.Keys.Concat(names.ColumnsFor(statement))
                .Concat(Keywords.Select(keyword => isLower ? keyword.ToLowerInvariant() : keyword))
                .Concat(Functions)
        );
    }

    private static string[] WithPrefix(string word, IEnumerable<string> known) =>
        [
            .. known
                .Where(name => name.StartsWith(word, StringComparison.OrdinalIgnoreCase))
                .Distinct(StringComparer.OrdinalIgnoreCase)
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>Returns the longest common prefix, ignoring case.</summary>
    internal static string Common(IReadOnlyList<string> all)
    {
        if (all.Count == 0)
        {
            return "";
        }

        int length = all[0].Length;
        foreach (string other in all)
        {
            int at = 0;
            while (
                at < length
                && at < other.Length
                && char.ToUpperInvariant(other[at]) == char.ToUpperInvariant(all[0][at])
            )
            {
                at++;
            }

            length = at;
        }

        return all[0][..length];
    }
}
