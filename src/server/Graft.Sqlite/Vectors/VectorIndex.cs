using System.Text;

namespace Graft.Sqlite;

/// <summary>A vector index as the schema stores it (docs/internals/sqlite-effects.md, <i>Vector indexes</i>).</summary>
/// <remarks>
/// The schema must work without libSQL's function, so the indexed expression is
/// <c>replace(NULL, 'libsql_vector_idx F32_BLOB(3) cosine', column)</c>, which is NULL in every SQLite. The string is
/// called the label. SQLite renames the column, drops the index with its table, and evaluates the expression for every
/// indexed row, which lets <see cref="VectorSearch.TryCheckIndexed"/> validate the vector.
/// </remarks>
/// <param name="Table">The table's name.</param>
/// <param name="Column">The column's name as an SQL token.</param>
/// <param name="Type">The column's type when the index was created.</param>
/// <param name="IsEuclidean">Whether the metric is the Euclidean distance instead of the cosine distance.</param>
/// <param name="Condition">The condition of a partial index; null if all rows are indexed.</param>
internal sealed record VectorIndex(string Table, string Column, VectorColumn Type, bool IsEuclidean, string? Condition)
{
    /// <summary>The name of libSQL's marker function, which also begins the label.</summary>
    internal static ReadOnlySpan<byte> Marker => "libsql_vector_idx"u8;

    /// <summary>Returns the indexed expression.</summary>
    /// <param name="column">The column's name as an SQL token.</param>
    /// <param name="type">The column's type.</param>
    /// <param name="isEuclidean">Whether the metric is the Euclidean distance.</param>
    internal static string Expression(string column, VectorColumn type, bool isEuclidean) =>
        $"replace(NULL, '{Encoding.UTF8.GetString(Marker)} {type} {(isEuclidean ? "l2" : "cosine")}', {column})";

    /// <summary>Parses a label; returns null for any other string.</summary>
    internal static (VectorColumn Type, bool IsEuclidean)? ParseLabel(ReadOnlySpan<byte> label) =>
        label.StartsWith(Marker)
        && Encoding.UTF8.GetString(label[Marker.Length..]).Split(' ') is ["", var declared, var metric]
        && metric is "l2" or "cosine"
        && VectorColumn.Parse(declared) is { } type
            ? (type, metric == "l2")
            : null;

    /// <summary>Finds a vector index by name, ignoring case; returns null if there is none.</summary>
    /// <exception cref="SqliteException">The schema can't be read.</exception>
    internal static VectorIndex? Find(SqliteConnection connection, ReadOnlySpan<byte> name)
    {
        using SqliteStatement find = connection.Prepare(
            "SELECT tbl_name, sql FROM main.sqlite_master WHERE type='index' AND name=?1 COLLATE NOCASE"
        );
        find.BindText(1, name);
        return find.StepOrThrow() ? Parse(NameText.Of(find.Bytes(0)), find.Bytes(1)) : null;
    }

    /// <summary>Parses the stored SQL of an index; returns null if that isn't a vector index.</summary>
    internal static VectorIndex? Parse(string table, ReadOnlySpan<byte> sql)
    {
        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);

        // The tokens after the parenthesis are: replace ( NULL , label , column )
        int open = VectorIndexSql.ColumnList(sql, tokens);
        if (
            open < 0
            || tokens[open].Partner < open + 9
            || !tokens.Is(sql, open + 1, "replace"u8)
            || tokens[open + 2].Partner != open + 8
            || !tokens.Is(sql, open + 3, "NULL"u8)
            || ParseLabel(SqlTokens.Name(sql, tokens[open + 5])) is not var (type, isEuclidean)
        )
        {
            return null;
        }

        int where = tokens[open].Partner + 1;
        return new VectorIndex(
            table,
            VectorIndexSql.TextOf(sql, tokens, open + 7, open + 7),
            type,
            isEuclidean,
            where + 1 < tokens.Count ? VectorIndexSql.TextOf(sql, tokens, where + 1, tokens.Count - 1) : null
        );
    }

    /// <summary>Returns the SQL for a row's key: the rowid, or else the only column of the primary key.</summary>
    /// <exception cref="SqliteException">The table has no such key.</exception>
    internal static string KeyOf(SqliteConnection connection, string table)
    {
        if (TableShape.RowIdOf(connection, table) is { } rowId)
        {
            return rowId;
        }

        return ColumnsOf(connection, "main.", table).FindAll(static column => column.IsKey) is [var key]
            ? TableShape.Quoted(key.Name)
            : throw VectorErrors.Of("vector index: the table needs a rowid, or a primary key with a single column");
    }

    /// <summary>Returns a table's columns with their declared types; empty if the table doesn't exist.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="schema">The schema's name and a dot; empty to search the temporary schema first.</param>
    /// <param name="table">The table's name.</param>
    internal static List<(string Name, string Type, bool IsKey)> ColumnsOf(
        SqliteConnection connection,
        string schema,
        string table
    )
    {
        var columns = new List<(string, string, bool)>();
        using SqliteStatement read = connection.Prepare($"PRAGMA {schema}table_xinfo({TableShape.Quoted(table)})");
        while (read.StepOrThrow())
        {
            columns.Add((NameText.Of(read.Bytes(1)), NameText.Of(read.Bytes(2)), read.Integer(5) > 0));
        }

        return columns;
    }
}
