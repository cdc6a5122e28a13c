using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>A file of JSON rows: one object per line, an array of objects, or a <see cref="JsonResult"/>.</summary>
internal sealed partial class JsonFile(TextSource source, ImportOptions options) : RowFile(source)
{
    private bool _isArray;
    private bool _isIndented;
    private bool _hasNaN;
    private string? _firstRounded;
    private JsonResult? _result;

    internal override string ReadAs =>
        (
            _isArray ? "a JSON array of objects"
            : _result is null ? "one JSON object per line"
            : "a query result in JSON"
        ) + $", {Source.EncodingName}";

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
            _isIndented = text.Read() == '{' && text.Peek() is '\r' or '\n';
        }

        try
        {
            foreach (ImportRow row in ReadRows())
            {
                Rows++;
                for (int column = 0; column < row.Values.Length; column++)
                {
                    Guesses[column].Add(row.Values[column], _isArray || _result is not null ? 0 : row.Line);
                }
            }
        }
        catch (InvalidOperationException invalid)
        {
            // JsonElement validates a key or a string only when it is decoded.
            throw new FormatException(
                $"row {Words.Number(Rows + 1)} has invalid Unicode (a lone surrogate): {invalid.Message}",
                invalid
            );
        }

        if (_hasNaN)
        {
            Notes.Add("NaN is not valid JSON, and is imported as NULL");
        }

        if (_firstRounded is not null)
        {
            Notes.Add($"a number such as {_firstRounded} is rounded to about 16 digits");
        }

        if (_result?.Finish() is { } note)
        {
            Notes.Add(note);
        }

        // An empty array or file is the export of an empty table.
        foreach (TableColumn column in _result is null && Rows == 0 ? options.ExistingColumns : [])
        {
            _ = IndexOf(column.Name);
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
        bool isFirst = true;
        while ((_isIndented && isFirst ? text.ReadToEnd() : text.ReadLine()) is { } each)
        {
            line++;
            if (string.IsNullOrWhiteSpace(each))
            {
                continue;
            }

            using JsonDocument document = Parse(WithoutNaN(each), line);
            JsonElement root = document.RootElement;
            _result = isFirst ? ReadResult(root) : _result;
            if (_result is null)
            {
                yield return new ImportRow(line, ValuesOf(root, $"line {Words.Number(line)}"));
            }
            else if (isFirst)
            {
                foreach ((int at, JsonElement row) in _result.Rows.Index())
                {
                    yield return new ImportRow(at + 1, ValuesOf(_result, row, $"row {Words.Number(at + 1L)}"));
                }
            }
            else if (_result.IsRow(root))
            {
                yield return new ImportRow(line, ValuesOf(_result, root, $"line {Words.Number(line)}"));
            }

            isFirst = false;
        }
    }

    private JsonResult? ReadResult(JsonElement root)
    {
        var result = JsonResult.Of(root);
        foreach ((int at, string name) in (result?.Columns ?? []).Index())
        {
            if (IndexOf(name) != at)
            {
                throw new FormatException($"the result has the duplicate column '{name}'; rename it with AS");
            }

            Guesses[at].IsFromGraft = true;
        }

        return result;
    }

    private SqlValue[] ValuesOf(JsonResult result, JsonElement row, string location) =>
        [.. result.CellsOf(row, location).Select(cell => Untag(cell, location) ?? ValueOf(cell))];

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
            string name = property.Name;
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

            SqlValue? tagged = Untag(property.Value, location);
            Guesses[column].IsFromGraft |= tagged is not null;
            values[column] = tagged ?? ValueOf(property.Value);
        }

        return values;
    }

    private int IndexOf(string name)
    {
        if (IndexOfColumn(name) is >= 0 and var column)
        {
            return column;
        }

        AddColumn(name, new ColumnGuess { AllowsRounding = options.AllowsRounding });
        return Columns.Count - 1;
    }

    // Reads a value such as {"$blob":"AP8="}, or returns null for any other JSON.
    private static SqlValue? Untag(JsonElement value, string location)
    {
        if (
            value.ValueKind != JsonValueKind.Object
            || value.GetPropertyCount() != 1
            || value.EnumerateObject().First() is not { Value.ValueKind: JsonValueKind.String } member
            || !TaggedValue.IsTag(member.Name)
        )
        {
            return null;
        }

        // Converters from XML use the key $text for ordinary text.
        string content = member.Value.GetString()!;
        return TaggedValue.TryRead(member.Name, content, out SqlValue tagged) ? tagged
            : member.Name == TaggedValue.Real && WrittenValue.Infinity(content) is { } real ? SqlValue.FromReal(real)
            : member.Name == TaggedValue.Text ? null
            : throw new FormatException($"{location}: {member.Name} must be {TaggedValue.Describe(member.Name)}");
    }

    // Objects and arrays stay JSON text, which SQLite's JSON functions can read. Numbers that would be
    // rounded also stay text.
    private SqlValue ValueOf(JsonElement value)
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
                string text = value.GetString()!;
                return options.Nulls.Contains(text, StringComparer.Ordinal) ? SqlValue.Null : SqlValue.FromText(text);
            case JsonValueKind.Number when value.TryGetInt64(out long integer):
                return SqlValue.FromInteger(integer);
            case JsonValueKind.Number when !NumberText.IsRounded(value.GetRawText(), isReal: true):
                return SqlValue.FromReal(double.Parse(value.GetRawText(), CultureInfo.InvariantCulture));
            case JsonValueKind.Number when options.AllowsRounding && value.GetRawText().AsSpan().ContainsAny(".eE"):
                _firstRounded ??= value.GetRawText();
                return SqlValue.FromReal(double.Parse(value.GetRawText(), CultureInfo.InvariantCulture));
            default:
                return SqlValue.FromText(Encoding.UTF8.GetBytes(value.GetRawText()));
        }
    }
}
