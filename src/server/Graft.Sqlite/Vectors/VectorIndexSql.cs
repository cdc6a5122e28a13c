using System.Globalization;

namespace Graft.Sqlite;

/// <summary>
/// Translates libSQL's <c>CREATE INDEX … (libsql_vector_idx(column, 'option=value', …))</c> to a
/// <see cref="VectorIndex"/>. The accepted forms are those of <c>vectorIndexCreate</c> in libSQL's vectorIndex.c.
/// </summary>
internal static class VectorIndexSql
{
    private const string Usage = "CREATE INDEX name ON table (libsql_vector_idx(column, 'metric=cosine'))";

    /// <summary>
    /// Returns the statement to run instead of the given one; null unless that creates a vector index.
    /// </summary>
    /// <param name="connection">The database, which provides the column's type.</param>
    /// <param name="sql">One statement.</param>
    /// <exception cref="SqliteException">The definition is invalid, or the schema can't be read.</exception>
    internal static byte[]? Translate(SqliteConnection connection, ReadOnlySpan<byte> sql)
    {
        if (!SqlText.Contains(sql, VectorIndex.Marker))
        {
            return null;
        }

        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);
        int list = ColumnList(sql, tokens);
        int call = list < 0 ? -1 : FindMarker(sql, tokens, list);
        if (call < 0)
        {
            return null;
        }

        // Only parentheses and a sort order may surround the call.
        int end = tokens[call + 1].Partner;
        int last = tokens[list].Partner - 1;
        last -= tokens.Is(sql, last, "ASC"u8) || tokens.Is(sql, last, "DESC"u8) ? 1 : 0;
        int first = list + 1;
        while (first < call && tokens[first].Partner == last)
        {
            (first, last) = (first + 1, last - 1);
        }

        if (
            (first, last) != (call, end)
            || tokens[call + 2].Kind is not (SqlTokenKind.Word or SqlTokenKind.Name)
            || tokens[call + 3].Kind is not (SqlTokenKind.Comma or SqlTokenKind.Close)
        )
        {
            throw VectorErrors.Of($"vector index: must contain exactly one column, without a collation: {Usage}");
        }

        string table = NameOf(sql, tokens[list - 1]);

        // The tokens before the list are: [schema .] index ON table
        string schema = tokens.Is(sql, list - 4, "."u8) ? $"{TextOf(sql, tokens, list - 5, list - 5)}." : "";
        VectorColumn type = TypeOf(connection, schema, table, NameOf(sql, tokens[call + 2]));
        bool isEuclidean = false;
        for (int at = call + 4; at < end; at += 2)
        {
            if (tokens[at].Kind != SqlTokenKind.Text || (at + 1 < end && tokens[at + 1].Kind != SqlTokenKind.Comma))
            {
                throw VectorErrors.Of($"vector index: all arguments after the column must be strings: {Usage}");
            }

            ReadOption(NameOf(sql, tokens[at]), ref isEuclidean);
        }

        if (isEuclidean && type.Type == VectorType.Bit)
        {
            throw VectorErrors.Of("vector index: l2 distance is not supported for 1-bit vectors");
        }

        _ = VectorIndex.KeyOf(connection, table);

        // The comment serves readers of the schema, and tools that search for libSQL's syntax.
        string original = TextOf(sql, tokens, call, end).Replace("*/", "* /", StringComparison.Ordinal);
        string expression = VectorIndex.Expression(TextOf(sql, tokens, call + 2, call + 2), type, isEuclidean);
        return
        [
            .. sql[..(tokens[list].Start + 1)],
            .. NameText.Bytes($"/* {original} */ {expression}"),
            .. sql[tokens[tokens[list].Partner].Start..],
        ];
    }

    /// <summary>
    /// Rejects vector functions in a <c>CHECK</c> constraint, a generated column or an index. Without the function,
    /// SQLite could neither check nor vacuum a backup.
    /// </summary>
    /// <param name="sql">A statement that changes the schema, after <see cref="Translate"/>.</param>
    /// <exception cref="SqliteException">The statement contains such a call.</exception>
    internal static void EnsurePortable(ReadOnlySpan<byte> sql)
    {
        if (!SqlText.Contains(sql, "vector"u8))
        {
            return;
        }

        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);
        int list = ColumnList(sql, tokens);
        bool isTable = tokens.Is(sql, 1, "TABLE"u8) || tokens.Is(sql, 2, "TABLE"u8);
        int expressionEnd = list < 0 ? 0 : tokens.Count;
        for (int at = Math.Max(1, list); (isTable || list >= 0) && at + 1 < tokens.Count; at++)
        {
            if (tokens[at + 1].Kind != SqlTokenKind.Open)
            {
                // The query of CREATE TABLE … AS SELECT isn't stored.
                isTable &= at < expressionEnd || !tokens.Is(sql, at, "AS"u8);
            }
            else if (tokens.Is(sql, at, "CHECK"u8) || tokens.Is(sql, at, "AS"u8))
            {
                expressionEnd = Math.Max(expressionEnd, tokens[at + 1].Partner);
            }
            else if (
                at < expressionEnd
                && !tokens.Is(sql, at - 1, "AS"u8)
                && NameOf(sql, tokens[at]) is var name
                && VectorSearch.IsFunction(name)
            )
            {
                throw VectorErrors.Of(
                    $"{name}() isn't allowed in a CHECK constraint, a generated column or an index, because SQLite "
                        + "lacks the function and couldn't check a backup; store the result in an ordinary column, or "
                        + "create a vector index to validate vectors"
                );
            }
        }
    }

    /// <summary>
    /// Returns the position of the parenthesis after the table's name; −1 unless this creates an index.
    /// </summary>
    internal static int ColumnList(ReadOnlySpan<byte> sql, SqlTokens tokens)
    {
        bool isIndex =
            tokens.Is(sql, 0, "CREATE"u8) && tokens.Is(sql, tokens.Is(sql, 1, "UNIQUE"u8) ? 2 : 1, "INDEX"u8);
        for (int at = 2; isIndex && at < tokens.Count; at++)
        {
            if (tokens[at].Kind == SqlTokenKind.Open)
            {
                return tokens[at].Partner > at ? at : -1;
            }
        }

        return -1;
    }

    /// <summary>Returns the SQL from one token through another.</summary>
    internal static string TextOf(ReadOnlySpan<byte> sql, SqlTokens tokens, int first, int last) =>
        NameText.Of(sql[tokens[first].Start..(tokens[last].Start + tokens[last].Length)]);

    private static int FindMarker(ReadOnlySpan<byte> sql, SqlTokens tokens, int list)
    {
        for (int at = list + 1; at < tokens[list].Partner; at++)
        {
            if (
                tokens[at + 1].Kind == SqlTokenKind.Open
                && OwnNames.Is(SqlTokens.Name(sql, tokens[at]), VectorIndex.Marker)
            )
            {
                return at;
            }
        }

        return -1;
    }

    private static string NameOf(ReadOnlySpan<byte> sql, in SqlToken token)
    {
        string name = NameText.Of(SqlTokens.Name(sql, token));
        char quote = (char)sql[token.Start];
        return quote is '"' or '`' or '\''
            ? name.Replace(new string(quote, 2), quote.ToString(), StringComparison.Ordinal)
            : name;
    }

    private static VectorColumn TypeOf(SqliteConnection connection, string schema, string table, string column)
    {
        string declared = VectorIndex
            .ColumnsOf(connection, schema, table)
            .Find(each => NameText.Fold(each.Name) == NameText.Fold(column))
            .Type
            ?? throw VectorErrors.Of($"vector index: the table {table} has no column named {column}");
        return VectorColumn.Parse(declared)
            ?? throw VectorErrors.Of(
                $"vector index: unexpected vector column type: '{declared}'; declare {column} with a type such as "
                    + "F32_BLOB(768), with 1 to 65536 dimensions"
            );
    }

    // All options but the metric tune libSQL's approximate index, and don't affect an exact search. libSQL accepts any
    // prefix of a value's name.
    private static void ReadOption(string option, ref bool isEuclidean)
    {
        string[] parts = NameText.Fold(option).Split('=', 2);
        bool isValid = parts switch
        {
            ["metric", var value] => IsAny(value, "cosine", "l2"),
            ["type", var value] => IsAny(value, "diskann"),
            ["compress_neighbors", var value] => IsAny(value, "float1bit", "float8", "float16", "floatb16", "float32"),
            ["alpha", var value] => double.TryParse(value, NumberStyles.Float, CultureInfo.InvariantCulture, out _),
            ["search_l" or "insert_l" or "max_neighbors", var value] => double.TryParse(
                value,
                NumberStyles.Float,
                CultureInfo.InvariantCulture,
                out double number
            )
                && number >= 1,
            _ => false,
        };
        if (!isValid)
        {
            throw VectorErrors.Of(
                $"vector index: invalid vector index parameter '{option}'; use metric=cosine or metric=l2, or a valid "
                    + "value for type, compress_neighbors, alpha, search_l, insert_l or max_neighbors"
            );
        }

        isEuclidean = parts[0] == "metric" ? parts[1].StartsWith('l') : isEuclidean;

        static bool IsAny(string value, params string[] names) =>
            Array.Exists(names, name => name.StartsWith(value, StringComparison.Ordinal));
    }
}
