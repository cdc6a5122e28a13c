using System.Buffers.Text;
using System.Text.Json;

namespace Graft.Cli;

/// <summary>
/// A query result in the JSON of <c>graft query --json</c> or of the HTTP API, which wrap the rows in a document.
/// </summary>
internal sealed class JsonResult
{
    private const string Advice = "repeat the request with typing=lossless";

    private readonly string[] _types;
    private readonly bool _isStreamed;
    private bool _isExact;
    private bool _hasEnded;
    private string? _ambiguousColumn;

    private JsonResult(JsonElement root, JsonElement result)
    {
        JsonElement types = Member(result, "types");
        bool isAssociative = types.ValueKind == JsonValueKind.Object;
        Columns = isAssociative
            ? [.. types.EnumerateObject().Select(static type => type.Name)]
            : [.. Items(result, "columns").Select(static name => name.ToString())];
        _types = isAssociative
            ? [.. types.EnumerateObject().Select(static type => type.Value.ToString())]
            : [.. Items(result, "types").Select(static type => type.ToString())];
        Rows = Items(result, "rows").Concat(Items(result, "values"));
        _isExact = Has(root, "apiVersion") || Member(result, "typing").ToString() == "lossless";
        _isStreamed = Has(root, "item");
    }

    internal string[] Columns { get; }

    /// <summary>The rows inside the document, which are valid until the document is disposed.</summary>
    internal IEnumerable<JsonElement> Rows { get; }

    /// <summary>Returns the result that a file's first document describes, or null if the document is a row.</summary>
    /// <exception cref="FormatException">The document has several results.</exception>
    internal static JsonResult? Of(JsonElement root)
    {
        JsonElement[] results = Items(root, "results");
        return (Has(root, "apiVersion") || Has(root, "item")) && HasColumns(root) ? new JsonResult(root, root)
            : !Array.Exists(results, HasColumns) ? null
            : results is [var only] ? new JsonResult(root, only)
            : throw SeveralResults();
    }

    /// <summary>Whether a later line of the file is a row, and not the last line of a streamed result.</summary>
    /// <exception cref="FormatException">The line is neither, or reports an error.</exception>
    internal bool IsRow(JsonElement line)
    {
        if (Has(line, "error"))
        {
            throw new FormatException($"the exported query failed: {Member(line, "error")}");
        }

        if (!_isStreamed || _hasEnded || !(line.ValueKind == JsonValueKind.Array || Has(line, "end")))
        {
            throw SeveralResults();
        }

        _hasEnded = Has(line, "end");
        return !_hasEnded;
    }

    /// <summary>Returns a row's values in the order of <see cref="Columns"/>.</summary>
    internal JsonElement[] CellsOf(JsonElement row, JsonLocation location)
    {
        JsonElement[] cells =
            row.ValueKind == JsonValueKind.Array
                ? [.. row.EnumerateArray()]
                : [.. Columns.Where(name => Has(row, name)).Select(name => Member(row, name))];
        if (cells.Length != Columns.Length)
        {
            throw new FormatException($"{location} must have {Words.Count(Columns.Length, "value")}");
        }

        foreach ((JsonElement cell, string name, string type) in cells.Zip(Columns, _types))
        {
            _isExact |= cell.ValueKind == JsonValueKind.Object;
            _ambiguousColumn ??= !_isExact && IsAmbiguous(cell, new TableColumn(name, type)) ? name : null;
        }

        return cells;
    }

    /// <summary>Checks the result after its last row, and returns a note for the user or null.</summary>
    /// <exception cref="FormatException">The result is incomplete, or has lost the types of its values.</exception>
    internal string? Finish() =>
        _isStreamed && !_hasEnded ? throw new FormatException("the result has no end line, and may be truncated")
        : _isExact ? null
        : _ambiguousColumn is { } column
            ? throw new FormatException($"blobs or infinities in column {column} look like text; {Advice}")
        : "an HTTP response keeps booleans, blobs and whole reals exactly only if requested with typing=lossless";

    // By default, the HTTP API writes a blob as a base64 string or an array, and an infinity as a string.
    private static bool IsAmbiguous(JsonElement cell, TableColumn column) =>
        cell.ValueKind == JsonValueKind.Array
        || (
            cell.ValueKind == JsonValueKind.String
            && (
                column.IsBlob
                    ? Base64.IsValid(cell.ToString())
                    : column.IsNumeric && cell.ToString() is "Infinity" or "-Infinity"
            )
        );

    private static bool HasColumns(JsonElement result) =>
        (Items(result, "columns").Length > 0 && Items(result, "types").Length > 0)
        || (Member(result, "types").ValueKind == JsonValueKind.Object && Has(result, "rows"));

    private static FormatException SeveralResults() =>
        new("the file contains more than one result; export each query to its own file");

    private static bool Has(JsonElement parent, string name) =>
        Member(parent, name).ValueKind != JsonValueKind.Undefined;

    private static JsonElement Member(JsonElement parent, string name) =>
        parent.ValueKind == JsonValueKind.Object && parent.TryGetProperty(name, out JsonElement value)
            ? value
            : default;

    private static JsonElement[] Items(JsonElement parent, string name) =>
        Member(parent, name) is { ValueKind: JsonValueKind.Array } items ? [.. items.EnumerateArray()] : [];
}
