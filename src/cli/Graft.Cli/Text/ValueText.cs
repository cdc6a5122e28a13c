using System.Buffers;
using System.Globalization;
using System.Text.Json;
using System.Text.Unicode;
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
            // A reader may take a leading space for part of the separator, and U+FEFF for a byte order mark.
            SqlValueKind.Text when value.Bytes.Span is [(byte)' ', ..] or [0xEF, 0xBB, 0xBF, ..] => Quoted(value.Text),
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
        text.Length == 0 || text.AsSpan().IndexOfAny("\",\r\n") >= 0 ? Quoted(text) : text;

    private static string Quoted(string text) => $"\"{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    /// <summary>
    /// Writes a value as JSON. A blob, or text that isn't valid UTF-8, is wrapped in an object as base64. A non-finite
    /// real is wrapped in an object as a string.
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
                WriteWrapped(json, TaggedValue.Real, Real(value.Real));
                break;
            case SqlValueKind.Text when Utf8.IsValid(value.Bytes.Span):
                json.WriteStringValue(value.Text);
                break;
            default:
                WriteBytes(json, value);
                break;
        }
    }

    /// <summary>Writes text or a blob as base64, wrapped in an object that names the type.</summary>
    internal static void WriteBytes(Utf8JsonWriter json, SqlValue value) =>
        WriteWrapped(
            json,
            value.Kind == SqlValueKind.Text ? TaggedValue.Text : TaggedValue.Blob,
            Convert.ToBase64String(value.Bytes.Span)
        );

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
