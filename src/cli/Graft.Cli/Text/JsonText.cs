using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Graft.Cli;

/// <summary>Formats JSON as newline-terminated text, which is a single line unless indented.</summary>
internal static class JsonText
{
    // The output goes to a terminal or file, not into HTML, so don't over-escape quotes and non-ASCII letters.
    private static readonly JsonWriterOptions Compact = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        NewLine = "\n",
    };

    internal static string Of(Action<Utf8JsonWriter> write, bool isIndented = false)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (
            var json = new Utf8JsonWriter(
                buffer,
                isIndented ? Compact with { Indented = true, IndentCharacter = '\t', IndentSize = 1 } : Compact
            )
        )
        {
            write(json);
        }

        return Encoding.UTF8.GetString(buffer.WrittenSpan) + "\n";
    }

    /// <summary>Formats a graft JSON document, which starts with the API version and kind.</summary>
    internal static string OfKind(string kind, Action<Utf8JsonWriter> write) =>
        Of(json =>
        {
            json.WriteStartObject();
            json.WriteString("apiVersion", "v1");
            json.WriteString("kind", kind);
            write(json);
            json.WriteEndObject();
        });

    /// <summary>Writes an object's members, none of which is null, into the current object.</summary>
    internal static void WriteMembers(Utf8JsonWriter json, JsonObject members)
    {
        foreach ((string name, JsonNode? value) in members)
        {
            json.WritePropertyName(name);
            value!.WriteTo(json);
        }
    }
}
