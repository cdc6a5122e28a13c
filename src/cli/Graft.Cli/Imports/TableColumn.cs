using System.Globalization;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>A column of a table.</summary>
/// <param name="Name">The column name.</param>
/// <param name="Type">The declared type.</param>
internal readonly record struct TableColumn(string Name, string Type)
{
    /// <summary>Whether the column is generated (<c>GENERATED ALWAYS AS</c>), and so accepts no values.</summary>
    internal bool IsGenerated { get; init; }

    /// <summary>Whether the column is <c>NOT NULL</c> or part of the primary key.</summary>
    internal bool IsRequired { get; init; }

    /// <summary>Whether SQLite doesn't know the <see cref="Type"/>, so the import must convert values.</summary>
    internal bool LacksAffinity { get; init; }

    /// <summary>The SQL that passes a parameter to a vector column; null for other columns.</summary>
    internal string? VectorParameter { get; init; }

    /// <summary>Whether the declared type names binary data.</summary>
    internal bool IsBlob => Has("BLOB") || Has("BYTEA") || (Has("BINARY") && IsNumeric && !IsForNumbers);

    internal bool IsBoolean => IsNumeric && Has("BOOL");

    internal bool IsInteger => Has("INT");

    /// <summary>
    /// Whether the column's affinity makes SQLite convert numeric-looking text to numbers:
    /// https://sqlite.org/datatype3.html#determination_of_column_affinity.
    /// </summary>
    internal bool IsNumeric =>
        Has("INT") || !(Has("CHAR") || Has("CLOB") || Has("TEXT") || Has("BLOB") || Type.Length == 0);

    /// <summary>Whether the column has REAL affinity.</summary>
    internal bool IsReal =>
        !Has("INT")
        && !Has("CHAR")
        && !Has("CLOB")
        && !Has("TEXT")
        && !Has("BLOB")
        && (Has("REAL") || Has("FLOA") || Has("DOUB"));

    /// <summary>
    /// Whether the declared type names a kind of number. Types such as DATE and STRING have numeric affinity too.
    /// </summary>
    internal bool IsForNumbers => IsNumeric && (Has("INT") || IsReal || Has("NUM") || Has("DEC") || Has("MONEY"));

    /// <summary>Returns the query for a table's columns, whose rows <see cref="ReadAll"/> reads.</summary>
    /// <remarks><c>hidden</c> is 1 for columns that <c>SELECT *</c> omits, and 2 or 3 for generated columns.</remarks>
    internal static string Query(string table) =>
        "SELECT name, type, hidden, \"notnull\" OR pk " + $"FROM temp.pragma_table_xinfo({SqlValue.FromText(table)})";

    internal static TableColumn[] ReadAll(SqlAnswer response) =>
        response.Results is [SqlRows rows]
            ? [.. Enumerable.Range(0, rows.Count).Where(row => !IsHidden(rows[row])).Select(row => Of(rows[row]))]
            : [];

    /// <summary>Whether the table has hidden columns, which only a virtual table can have.</summary>
    internal static bool HasHidden(SqlAnswer response) =>
        response.Results is [SqlRows rows] && Enumerable.Range(0, rows.Count).Any(row => IsHidden(rows[row]));

    /// <summary>Converts a value as SQLite would if the column were declared with its <see cref="Type"/>.</summary>
    internal SqlValue ApplyAffinity(SqlValue value)
    {
        CultureInfo culture = CultureInfo.InvariantCulture;
        if (!IsNumeric)
        {
            return !IsBlob && value.Kind is SqlValueKind.Integer or SqlValueKind.Real
                ? SqlValue.FromText($"{value}")
                : value;
        }

        if (value.Kind == SqlValueKind.Text)
        {
            value =
                long.TryParse(value.Text, NumberStyles.Integer, culture, out long integer)
                    ? SqlValue.FromInteger(integer)
                : double.TryParse(value.Text, NumberStyles.Float, culture, out double real) && double.IsFinite(real)
                    ? SqlValue.FromReal(real)
                : value;
        }

        return value.Kind switch
        {
            SqlValueKind.Integer when IsReal => SqlValue.FromReal(value.Integer),
            SqlValueKind.Real when !IsReal && double.IsInteger(value.Real) && Math.Abs(value.Real) < long.MaxValue =>
                SqlValue.FromInteger((long)value.Real),
            _ => value,
        };
    }

    private static bool IsHidden(ReadOnlySpan<SqlValue> row) => row[2].Integer == 1;

    private static TableColumn Of(ReadOnlySpan<SqlValue> row) =>
        new(row[0].Text, row[1].Text) { IsGenerated = row[2].Integer > 1, IsRequired = row[3].Integer != 0 };

    private bool Has(string word) => Type.Contains(word, StringComparison.OrdinalIgnoreCase);
}
