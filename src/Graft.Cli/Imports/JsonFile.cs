using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>A file of JSON rows: one object per line, or an array of objects.</summary>
internal sealed partial class JsonFile(TextSource source, ImportOptions options) : RowFile(source)
{
    private bool _isArray;
    private bool _hasNaN;

    internal override string ReadAs =>
        $"{(_isArray ? "a JSON array of objects" : "one JSON object per line")}, {Source.EncodingName}";

    internal override IEnumerable<ImportRow> ReadRows() => _isArray ? ReadArray() : ReadLines();

    private protected override void Survey()
    {
        HasNames = true;
        using (StreamReader text = Source.OpenText())
        {
            while (text.Peek() is ' ' or '\t' or '\r' or '\n')
            {
                _ = text.Read();
            }

            _isArray = text.Peek() == '[';
        }

        foreach (ImportRow row in ReadRows())
        {
            Rows++;
            for (int column = 0; column < row.Values.Length; column++)
            {
                Guesses[column].Add(row.Values[column], _isArray ? 0 : row.Line);
            }
        }

        if (_hasNaN)
        {
            Notes.Add("NaN is not valid JSON, and is imported as NULL");
        }

        if (Columns.Count == 0)
        {
            throw new FormatException(EmptyFileMessage);
        }
    }

    private IEnumerable<ImportRow> ReadLines()
    {
        using StreamReader text = Source.OpenText();
        long line = 0;
        while (text.ReadLine() is { } each)
        {
            line++;
            if (!string.IsNullOrWhiteSpace(each))
            {
                using JsonDocument document = Parse(WithoutNaN(each), line);
                yield return new ImportRow(line, ValuesOf(document.RootElement, $"line {Words.Number(line)}"));
            }
        }
    }

    private IEnumerable<ImportRow> ReadArray()
    {
        using StreamReader text = Source.OpenText();
        using JsonDocument document = JsonDocument.Parse(WithoutNaN(text.ReadToEnd()));
        long row = 0;
        foreach (JsonElement element in document.RootElement.EnumerateArray())
        {
            row++;
            yield return new ImportRow(row, ValuesOf(element, $"element {Words.Number(row)}"));
        }
    }

    // Python's json module writes a missing float as NaN (https://docs.python.org/3/library/json.html).
    private string WithoutNaN(string json) =>
        json.Contains("NaN", StringComparison.Ordinal)
            ? StringOrNaN()
                .Replace(json, match =>
                {
                    _hasNaN |= match.Value == "NaN";
                    return match.Value == "NaN" ? "null" : match.Value;
                })
            : json;

    // The closing quote is optional, so an unterminated string is scanned only once.
    [GeneratedRegex(
        """
            "(?>[^"\\]+|\\.)*"?|NaN
            """,
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: -1
    )]
    private static partial Regex StringOrNaN();

    private static JsonDocument Parse(string text, long line)
    {
        try
        {
            return JsonDocument.Parse(text);
        }
        catch (JsonException exception)
        {
            throw new FormatException($"line {Words.Number(line)} is not valid JSON: {exception.Message}", exception);
        }
    }

    private SqlValue[] ValuesOf(JsonElement element, string location)
    {
        if (element.ValueKind != JsonValueKind.Object)
        {
            throw new FormatException($"{location} must be a JSON object, such as {{\"name\": \"ada\"}}");
        }

        var values = new SqlValue[Columns.Count];
        var seen = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach (JsonProperty property in element.EnumerateObject())
        {
            string name = NameOf(property, location);
            if (!seen.Add(name))
            {
                throw new FormatException(
                    $"{location} has the duplicate key '{name}'; column names are case-insensitive"
                );
            }

            int column = IndexOf(name);
            if (column >= values.Length)
            {
                Array.Resize(ref values, column + 1);
            }

            values[column] = ValueOf(property.Value, location);
        }

        return values;
    }

    private static string NameOf(JsonProperty property, string location)
    {
        try
        {
            return property.Name;
        }
        catch (InvalidOperationException invalid)
        {
            throw new FormatException(
                $"{location} has a key with invalid Unicode (a lone surrogate): {invalid.Message}",
                invalid
            );
        }
    }

    private int IndexOf(string name)
    {
        if (IndexOfColumn(name) is >= 0 and var column)
        {
            return column;
        }

        AddColumn(name, new ColumnGuess());
        return Columns.Count - 1;
    }

    // Objects and arrays stay JSON text, which SQLite's JSON functions can read. Numbers that would be
    // rounded also stay text.
    private SqlValue ValueOf(JsonElement value, string location)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Null:
                return SqlValue.Null;
            case JsonValueKind.True:
                return SqlValue.FromInteger(1);
            case JsonValueKind.False:
                return SqlValue.FromInteger(0);
            case JsonValueKind.String:
                try
                {
                    string text = value.GetString()!;
                    return options.Nulls.Contains(text, StringComparer.Ordinal)
                        ? SqlValue.Null
                        : SqlValue.FromText(text);
                }
                catch (InvalidOperationException exception)
                {
                    throw new FormatException(
                        $"{location} has a string with invalid Unicode (a lone surrogate): {exception.Message}",
                        exception
                    );
                }

            case JsonValueKind.Number when value.TryGetInt64(out long integer):
                return SqlValue.FromInteger(integer);
            case JsonValueKind.Number
                when !NumberText.IsRounded(value.GetRawText(), isReal: true)
                    || (options.AllowsRounding && value.GetRawText().AsSpan().ContainsAny(".eE")):
                return SqlValue.FromReal(double.Parse(value.GetRawText(), CultureInfo.InvariantCulture));
            default:
                return SqlValue.FromText(Encoding.UTF8.GetBytes(value.GetRawText()));
        }
    }
}
