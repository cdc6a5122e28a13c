using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Formats SQLite values for output.</summary>
internal static class ValueText
{
    private static readonly SearchValues<char> Digits = SearchValues.Create("-0123456789");

    internal static string ForPeople(SqlValue value) =>
        value.Kind switch
        {
            SqlValueKind.Null => "NULL",
            SqlValueKind.Text => value.Text,
            SqlValueKind.Real => Real(value.Real),
            _ => value.ToString(),
        };

    /// <summary>
    /// Formats a value as an RFC 4180 field. NULL is an empty field, and an empty string is a pair of quotes.
    /// </summary>
    internal static string ForCsv(SqlValue value, bool isForSheet) =>
        value.Kind switch
        {
            SqlValueKind.Null => "",
            SqlValueKind.Text => CsvField(value.Text, isForSheet),
            _ => ForPeople(value),
        };

    /// <summary>Formats a string as a CSV field.</summary>
    /// <param name="text">The string.</param>
    /// <param name="isForSheet">
    /// Whether the output is for a spreadsheet, which would evaluate a string such as <c>=1+1</c> as a formula. A
    /// leading apostrophe prevents that. Other consumers need the string unchanged.
    /// </param>
    internal static string CsvField(string text, bool isForSheet) =>
        CsvField(isForSheet && IsFormula(text) ? $"'{text}" : text);

    // See https://owasp.org/www-community/attacks/CSV_Injection. Includes the full-width forms of =, +, - and @.
    private static bool IsFormula(string text) =>
        text is ['=' or '+' or '-' or '@' or '\t' or '\r' or '\n' or '\uFF1D' or '\uFF0B' or '\uFF0D' or '\uFF20', ..]
        && !double.TryParse(
            text,
            NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint,
            CultureInfo.InvariantCulture,
            out _
        );

    private static string CsvField(string text) =>
        text.Length == 0 || text.AsSpan().IndexOfAny("\",\r\n") >= 0
            ? $"\"{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\""
            : text;

    /// <summary>
    /// Writes a value as JSON. A blob is wrapped in an object as base64. A non-finite real is wrapped in an object as a
    /// string.
    /// </summary>
    internal static void WriteJson(Utf8JsonWriter json, SqlValue value)
    {
        switch (value.Kind)
        {
            case SqlValueKind.Null:
                json.WriteNullValue();
                break;
            case SqlValueKind.Integer:
                json.WriteNumberValue(value.Integer);
                break;
            case SqlValueKind.Real when double.IsFinite(value.Real):
                json.WriteRawValue(Real(value.Real));
                break;
            case SqlValueKind.Real:
                WriteWrapped(json, "$real", Real(value.Real));
                break;
            case SqlValueKind.Text:
                json.WriteStringValue(value.Text);
                break;
            default:
                WriteWrapped(json, "$blob", Convert.ToBase64String(value.Bytes.Span));
                break;
        }
    }

    // As in SQLite, a real never looks like an integer.
    private static string Real(double value)
    {
        string text = value switch
        {
            double.PositiveInfinity => "Inf",
            double.NegativeInfinity => "-Inf",
            _ => value.ToString("R", CultureInfo.InvariantCulture),
        };
        return text.AsSpan().IndexOfAnyExcept(Digits) < 0 ? $"{text}.0" : text;
    }

    private static void WriteWrapped(Utf8JsonWriter json, string name, string value)
    {
        json.WriteStartObject();
        json.WriteString(name, value);
        json.WriteEndObject();
    }
}
