using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>A file of JSON rows: a sequence of objects, an array of objects, or a <see cref="JsonResult"/>.</summary>
internal sealed class JsonFile(TextSource source, ImportOptions options) : RowFile(source)
{
    private readonly JsonDocuments _documents = new(source);
    private readonly List<(byte[] Key, int Column)> _keys = [];

    // For each column, the number of the last object that had a value for it.
    private readonly long[] _lastObjects = new long[ColumnsMax];
    private long _objects;
    private bool _hasList;
    private bool _hasPrintedReal;
    private bool _hasLongDecimal;
    private bool _keepsAllDigits;
    private string? _firstRounded;
    private string? _doubt;
    private JsonResult? _result;

    internal override string ReadAs =>
        (
            _hasList ? "a JSON array of objects"
            : _result is null ? "one JSON object per line"
            : "a query result in JSON"
        ) + $", {Source.EncodingName}";

    internal override IEnumerable<ImportRow> ReadRows()
    {
        bool isFirst = true;
        long elements = 0;
        foreach ((long line, JsonElement root) in _documents.Read())
        {
            _result = isFirst && options.RowsPath is null ? ReadResult(root) : _result;
            if (_result is null)
            {
                foreach (ImportRow row in RowsOf(line, root))
                {
                    yield return row;
                }
            }
            else if (isFirst)
            {
                foreach ((int at, JsonElement row) in _result.Rows.Index())
                {
                    yield return new ImportRow(at + 1, ValuesOf(_result, row, new("row", at + 1)));
                }
            }
            else if (_result.IsRow(root))
            {
                yield return new ImportRow(line, ValuesOf(_result, root, new("line", line)));
            }

            isFirst = false;
        }

        IEnumerable<ImportRow> RowsOf(long line, JsonElement root)
        {
            var location = new JsonLocation("line", line);
            bool isArray = root.ValueKind == JsonValueKind.Array;
            IEnumerable<JsonElement> items = isArray ? root.EnumerateArray() : [root];
            if (options.RowsPath is { } path and not JsonRowList.Self)
            {
                (items, isArray) = (items.SelectMany(each => JsonRowList.Select(each, path, $"{location}")), true);
            }

            _hasList |= isArray;
            foreach (JsonElement item in items)
            {
                elements++;
                SqlValue[] values = ValuesOf(item, isArray ? new("element", elements) : location);
                _doubt =
                    elements == 1 && options.RowsPath is null ? JsonRowList.FindDoubt(item, $"on {location}") : null;
                yield return new ImportRow(isArray ? elements : line, values);
            }
        }
    }

    private protected override void Survey()
    {
        HasNames = true;
        GuessTypes();

        // Among numbers that really have this many digits, a few are close to a REAL by chance.
        if (_hasPrintedReal && _hasLongDecimal)
        {
            _keepsAllDigits = true;
            Clear();
            _keys.Clear();
            GuessTypes();
        }

        // An existing table with the object's keys shows that the object is a row.
        if (_doubt is not null && !options.AreColumnNames([.. Columns]))
        {
            throw new FormatException(_doubt);
        }

        if (_documents.HasNaN)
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

    private void GuessTypes()
    {
        try
        {
            foreach (ImportRow row in ReadRows())
            {
                Rows++;
                for (int column = 0; column < row.Values.Length; column++)
                {
                    Guesses[column].Add(row.Values[column], _hasList || _result is not null ? 0 : row.Line);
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

    private SqlValue[] ValuesOf(JsonResult result, JsonElement row, JsonLocation location) =>
        [.. result.CellsOf(row, location).Select(cell => Untag(cell, location) ?? ValueOf(cell))];

    private SqlValue[] ValuesOf(JsonElement element, JsonLocation location)
    {
        if (element.ValueKind != JsonValueKind.Object)
        {
            throw new FormatException($"{location} must be a JSON object, such as {{\"name\": \"ada\"}}");
        }

        var values = new SqlValue[Columns.Count];
        int position = 0;
        _objects++;
        foreach (JsonProperty property in element.EnumerateObject())
        {
            int column = IndexOf(property, position++);
            if (_lastObjects[column] == _objects)
            {
                throw new FormatException(
                    $"{location} has the duplicate key '{property.Name}'; column names are case-insensitive"
                );
            }

            _lastObjects[column] = _objects;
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

    // Objects usually have the same keys in the same order, so most keys needn't be decoded and looked up.
    private int IndexOf(JsonProperty property, int position)
    {
        ReadOnlySpan<byte> key = JsonMarshal.GetRawUtf8PropertyName(property);
        if (position == _keys.Count)
        {
            _keys.Add((key.ToArray(), IndexOf(property.Name)));
        }
        else if (!key.SequenceEqual(_keys[position].Key))
        {
            _keys[position] = (key.ToArray(), IndexOf(property.Name));
        }

        return _keys[position].Column;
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
    private static SqlValue? Untag(JsonElement value, JsonLocation location)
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
                return TextOf(value);
            case JsonValueKind.Number when value.TryGetInt64(out long integer):
                return SqlValue.FromInteger(integer);
            case JsonValueKind.Number:
                return NumberOf(value.GetRawText());
            default:
                return SqlValue.FromText(value.GetRawText());
        }
    }

    private SqlValue TextOf(JsonElement value)
    {
        ReadOnlySpan<byte> raw = JsonMarshal.GetRawUtf8Value(value)[1..^1];
        SqlValue text = raw.Contains((byte)'\\') ? SqlValue.FromText(value.GetString()!) : Texts.Add(raw);
        return options.Nulls.Count > 0 && options.IsNull(text.Text) ? SqlValue.Null : text;
    }

    private SqlValue NumberOf(string text)
    {
        // SQLite writes an infinity as a number that overflows.
        bool isReal =
            text.AsSpan().TrimStart('-') is "9e999" or "1e999" or "9.0e+999"
            || !NumberText.IsRounded(text, isReal: true);
        if (!isReal && text.AsSpan().ContainsAny(".eE"))
        {
            bool isPrinted = !_keepsAllDigits && NumberText.IsPrintedReal(text);
            _hasPrintedReal |= isPrinted;
            _hasLongDecimal |= !isPrinted;
            _firstRounded ??= !isPrinted && options.AllowsRounding ? text : null;
            isReal = isPrinted || options.AllowsRounding;
        }

        return isReal ? SqlValue.FromReal(double.Parse(text, CultureInfo.InvariantCulture)) : SqlValue.FromText(text);
    }
}
