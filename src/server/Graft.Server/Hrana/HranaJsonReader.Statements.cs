using System.Text.Json;
using Graft.Sqlite;

namespace Graft.Server;

/// <content>Parses the body of <c>POST /</c>, whose values are plain JSON (<see cref="LibsqlApi"/>).</content>
internal sealed partial class HranaJsonReader
{
    /// <summary>Parses <c>{"statements": ["SQL", {"q": "SQL", "params": […] or {…}}]}</c>.</summary>
    /// <exception cref="HranaException">The body is malformed.</exception>
    internal static IReadOnlyList<HranaStatement> ReadStatements(ReadOnlyMemory<byte> body, RequestMemoryLease lease) =>
        Read(body, lease, ReadStatements);

    private static List<HranaStatement> ReadStatements(ref Utf8JsonReader json, Source source)
    {
        ExpectObject(json);
        List<HranaStatement>? statements = null;
        while (NextField(ref json, out string name))
        {
            if (name == "statements" && json.TokenType != JsonTokenType.Null)
            {
                statements = ReadList(ref json, source, ReadPlainStatement);
            }
            else
            {
                json.Skip();
            }
        }

        return statements ?? throw Malformed("the request body must contain the field 'statements'");
    }

    private static HranaStatement ReadPlainStatement(ref Utf8JsonReader json, Source source)
    {
        source.Room.CountValue();
        if (json.TokenType == JsonTokenType.String)
        {
            return new HranaStatement(new HranaText(ReadText(ref json, source), null), [], [], WantsRows: true);
        }

        ExpectObject(json);
        ReadOnlyMemory<byte>? sql = null;
        List<SqlValue> positional = [];
        List<(string, SqlValue)> named = [];
        while (NextField(ref json, out string name))
        {
            switch (name)
            {
                case "q":
                    sql = ReadText(ref json, source);
                    break;
                case "params" when json.TokenType == JsonTokenType.StartObject:
                    while (NextField(ref json, out string parameter))
                    {
                        named.Add((parameter, ReadPlainValue(ref json, source)));
                    }

                    break;
                case "params":
                    positional = ReadList(ref json, source, ReadPlainValue);
                    break;
                default:
                    throw Malformed($"unknown field '{name}'; a statement has the fields 'q' and 'params'");
            }
        }

        return sql is null
            ? throw Malformed("a statement must contain the field 'q'")
            : new HranaStatement(new HranaText(sql, null), positional, named, WantsRows: true);
    }

    private static SqlValue ReadPlainValue(ref Utf8JsonReader json, Source source)
    {
        source.Room.CountValue();
        switch (json.TokenType)
        {
            case JsonTokenType.Null:
                return SqlValue.Null;
            case JsonTokenType.True or JsonTokenType.False:
                return SqlValue.FromInteger(json.GetBoolean() ? 1 : 0);
            case JsonTokenType.String:
                return SqlValue.FromText(ReadText(ref json, source).GetValueOrDefault());
            case JsonTokenType.Number when json.ValueSpan.IndexOfAny(".eE"u8) < 0:
                return SqlValue.FromInteger(json.GetInt64());
            case JsonTokenType.Number:
                return SqlValue.FromReal(json.GetDouble());
            default:
                return
                    json.TokenType == JsonTokenType.StartObject
                    && NextField(ref json, out string name)
                    && name == "base64"
                    && ReadText(ref json, source) is { } base64
                    && !NextField(ref json, out _)
                    ? SqlValue.FromBlob(ReadBase64(base64.Span))
                    : throw Malformed("a parameter must be null, a Boolean, a number, a string or {\"base64\": …}");
        }
    }
}
