using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Helpers for reading, navigating and writing JSON trees, such as status reports.</summary>
internal static class JsonTree
{
    // A document has 12 bytes of metadata for each token, in a buffer that doubles, and the caller may clone it.
    private const int BytesPerByte = 32;

    /// <summary>Parses a small request body within the node's memory budget.</summary>
    internal static JsonDocument Parse(ReadOnlyMemory<byte> body)
    {
        using HeapLimit.Reservation reservation = HeapLimit.ForNewRequest(
            (long)BytesPerByte * body.Length,
            body.Length
        );
        return JsonDocument.Parse(body);
    }

    /// <summary>Parses an object whose only member is a string.</summary>
    /// <param name="body">The untrusted request body.</param>
    /// <param name="name">The member's name.</param>
    /// <returns>The string, or null if the body has any other shape.</returns>
    internal static string? ReadOnlyText(ReadOnlyMemory<byte> body, string name)
    {
        try
        {
            using JsonDocument document = Parse(body);
            return
                document.RootElement is { ValueKind: JsonValueKind.Object } root
                && root.EnumerateObject().Count() == 1
                && root.TryGetProperty(name, out JsonElement value)
                && value.ValueKind == JsonValueKind.String
                ? value.GetString()
                : null;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>Parses an object and checks that all its strings can be decoded.</summary>
    /// <returns>
    /// Null if the body is anything else. An unpaired surrogate, for example, is valid JSON but not a valid string.
    /// </returns>
    internal static JsonElement? ReadObject(ReadOnlyMemory<byte> body)
    {
        try
        {
            using JsonDocument document = Parse(body);
            var reader = new Utf8JsonReader(body.Span);
            while (reader.Read())
            {
                _ = reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName ? reader.GetString() : null;
            }

            return document.RootElement.ValueKind == JsonValueKind.Object ? document.RootElement.Clone() : null;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    internal static void Write(GoJson json, JsonNode? node)
    {
        switch (node)
        {
            case JsonObject members:
                json.BeginObject();
                foreach ((string name, JsonNode? member) in members)
                {
                    json.Name(name);
                    Write(json, member);
                }

                json.EndObject();
                break;
            case JsonArray elements:
                json.BeginArray();
                foreach (JsonNode? element in elements)
                {
                    Write(json, element);
                }

                json.EndArray();
                break;
            case JsonValue value:
                Write(json, value);
                break;
            default:
                json.Null();
                break;
        }
    }

    /// <summary>Returns the node at a dotted path, or an empty object if there is none, as rqlite does.</summary>
    internal static JsonNode Find(JsonNode root, string? path)
    {
        JsonNode? found = root;
        foreach (string part in (path ?? "").Split('.', StringSplitOptions.RemoveEmptyEntries))
        {
            found = found is JsonObject members ? members[part] : null;
        }

        return found ?? new JsonObject();
    }

    private static void Write(GoJson json, JsonValue value)
    {
        if (value.TryGetValue(out string? text))
        {
            json.Text(text);
        }
        else if (value.TryGetValue(out bool truth))
        {
            json.Boolean(truth);
        }
        else if (value.TryGetValue(out ulong natural))
        {
            json.Number(natural);
        }
        else if (value.TryGetValue(out long integer))
        {
            json.Number(integer);
        }
        else if (value.TryGetValue(out int small))
        {
            json.Number((long)small);
        }
        else
        {
            json.Number(value.GetValue<double>());
        }
    }
}
