using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// A value that a column's new type affinity would change irreversibly (https://sqlite.org/datatype3.html, section 3).
/// </summary>
/// <param name="RowId">The rowid of the value's row.</param>
/// <param name="Before">The value, formatted for a message.</param>
/// <param name="After">The converted value, formatted for a message.</param>
internal sealed record LossyConversion(long RowId, string Before, string After)
{
    // The exact decimal form of a REAL has at most 767 significant digits.
    private const int NumberBytesMax = 1024;
    private const int ShownBytesMax = 60;

    /// <summary>
    /// Returns the type to which a column converts values: <c>TEXT</c>, <c>REAL</c>, <c>NUMERIC</c> (also for the
    /// affinity <c>INTEGER</c>, which stores the same values), or null if the column converts nothing.
    /// </summary>
    internal static string? TargetOf(string declaredType, bool isStrict)
    {
        string type = NameText.Fold(declaredType);
        return Has("int") ? "NUMERIC"
            : Has("char") || Has("clob") || Has("text") ? "TEXT"
            : Has("blob") || type.Length == 0 || (isStrict && type is "any") ? null
            : Has("real") || Has("floa") || Has("doub") ? "REAL"
            : "NUMERIC";

        bool Has(string part) => type.Contains(part, StringComparison.Ordinal);
    }

    /// <summary>Returns the SQL condition for the values that a conversion to the target can change.</summary>
    /// <remarks>
    /// A comparison with a numeric <c>CAST</c> applies numeric affinity to the column. The comparison is therefore
    /// false for text that isn't a number, which the <c>CAST</c> alone would turn into 0.
    /// </remarks>
    internal static string ConditionOf(string column, string target) =>
        target is "TEXT" ? $"typeof({column})='real'" : $"{column}=CAST({column} AS NUMERIC)";

    /// <summary>Returns the first lossy conversion in a column without a type; null if there is none.</summary>
    internal static LossyConversion? Find(SqliteConnection connection, string table, string column, string target)
    {
        string converted = $"CAST({column} AS {target})";
        string suspects = target switch
        {
            "TEXT" => $"{column}<>CAST({converted} AS REAL)",
            "REAL" => $"typeof({column})='text' OR {column}<>{converted}",
            _ => $"typeof({column})='text'",
        };
        using SqliteStatement rows = connection.Prepare(
            $"SELECT rowid, {column}, {converted} FROM {table} WHERE {ConditionOf(column, target)} AND ({suspects})"
        );
        while (rows.StepOrThrow())
        {
            if (rows.Type(1) != SqlValueKind.Text || !KeepsDigits(rows.Bytes(1), rows.Value(2), target))
            {
                return new LossyConversion(rows.Integer(0), Show(rows, 1), Show(rows, 2));
            }
        }

        return null;
    }

    /// <summary>Formats a column of the current row for a message. Long values are truncated.</summary>
    internal static string Show(SqliteStatement row, int column)
    {
        SqlValueKind kind = row.Type(column);
        if (kind == SqlValueKind.Real)
        {
            return row.Real(column).ToString("R", CultureInfo.InvariantCulture);
        }

        ReadOnlySpan<byte> bytes = row.Bytes(column);
        string more = bytes.Length > ShownBytesMax ? "…" : "";
        bytes = bytes[..Math.Min(bytes.Length, ShownBytesMax)];
        return kind switch
        {
            SqlValueKind.Text => TableShape.Literal(Encoding.UTF8.GetString(bytes) + more),
            SqlValueKind.Blob => $"x'{Convert.ToHexString(bytes)}{more}'",
            _ => Encoding.UTF8.GetString(bytes),
        };
    }

    // Whitespace, trailing zeros of a fraction and scientific notation are formatting. In contrast, 007, +49 and 12E3
    // are usually identifiers.
    private static bool KeepsDigits(ReadOnlySpan<byte> written, SqlValue number, string target)
    {
        if (written.Length > NumberBytesMax || (number.Kind == SqlValueKind.Real && !double.IsFinite(number.Real)))
        {
            return false;
        }

        string text = Encoding.UTF8.GetString(written).Trim().TrimStart('-');
        int wholeDigits = text.AsSpan().IndexOfAny(".eE") is >= 0 and var end ? end : text.Length;
        if (text is ['+', ..] || (wholeDigits > 1 && (text[0] == '0' || text.AsSpan().ContainsAny('e', 'E'))))
        {
            return false;
        }

        // SQLite's error is far less than a factor of ten, so equal digits imply an equal exponent.
        string digits = DigitsOf(text);
        if (number.Kind == SqlValueKind.Integer)
        {
            return Matches(number.Integer.ToString(CultureInfo.InvariantCulture));
        }

        // Unlike CAST, numeric affinity stores such a REAL as an integer (sqlite3VdbeIntegerAffinity in vdbemem.c).
        if (
            target is not "REAL"
            && Math.Abs(number.Real) is >= 1L << 53 and < long.MaxValue
            && !text.AsSpan().ContainsAny('e', 'E')
        )
        {
            return Matches(((long)number.Real).ToString(CultureInfo.InvariantCulture));
        }

        // A REAL may have been printed with more digits than necessary, such as 0.10000000000000001 for 0.1.
        string format = string.Create(CultureInfo.InvariantCulture, $"E{Math.Max(0, digits.Length - 1)}");
        return Matches(number.Real.ToString("R", CultureInfo.InvariantCulture))
            || (wholeDigits < text.Length && Matches(number.Real.ToString(format, CultureInfo.InvariantCulture)));

        bool Matches(string stored) => string.Equals(digits, DigitsOf(stored), StringComparison.Ordinal);
    }

    // Returns the significant digits, such as 199 for 19.90 and for -1.99E+5.
    private static string DigitsOf(string number) =>
        number.Split('e', 'E')[0].Replace(".", "", StringComparison.Ordinal).TrimStart('-').Trim('0');
}
