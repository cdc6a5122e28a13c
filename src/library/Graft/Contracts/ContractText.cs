using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Graft;

/// <summary>Converts a <see cref="CommandContract"/> to and from JSON.</summary>
/// <remarks>
/// The JSON is an array of shapes that refer to each other by position. The first shape is the command's. Fields with
/// default values are omitted, and unknown fields are ignored.
/// </remarks>
internal static class ContractText
{
    /// <summary>Returns the text to store in a file. Equal types have equal texts on every platform.</summary>
    internal static string Write(CommandContract contract) =>
        $"{Encoding.UTF8.GetString(Encode(contract.Root.Shape, isIndented: true))}\n";

    /// <exception cref="FormatException">The text is not the output of <see cref="Write"/>.</exception>
    internal static CommandContract Read(string text) => new(Decode(Encoding.UTF8.GetBytes(text)));

    internal static byte[] Encode(JsonShape? root, bool isIndented)
    {
        List<JsonShape> shapes = root is null ? [] : [root];
        var buffer = new ArrayBufferWriter<byte>();
        var options = new JsonWriterOptions
        {
            Indented = isIndented,
            NewLine = "\n",
            Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        };
        using (var writer = new Utf8JsonWriter(buffer, options))
        {
            writer.WriteStartArray();
            for (int i = 0; i < shapes.Count; i++)
            {
                WriteShape(writer, shapes[i], shapes);
            }

            writer.WriteEndArray();
        }

        return buffer.WrittenSpan.ToArray();
    }

    /// <exception cref="FormatException">The JSON is not the output of <see cref="Encode"/>.</exception>
    internal static JsonShape? Decode(ReadOnlyMemory<byte> json)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(json);
            JsonElement[] written = [.. document.RootElement.EnumerateArray()];
            List<JsonShape> shapes = [.. written.Select(static _ => new JsonShape())];
            for (int i = 0; i < written.Length; i++)
            {
                ReadShape(written[i], shapes[i], shapes);
            }

            return shapes.FirstOrDefault();
        }
        catch (Exception invalid)
            when (invalid is JsonException or InvalidOperationException or KeyNotFoundException or ArgumentException)
        {
            throw new FormatException($"The text is not a command contract. {invalid.Message}", invalid);
        }
    }

    private static void WriteShape(Utf8JsonWriter writer, JsonShape shape, List<JsonShape> shapes)
    {
        writer.WriteStartObject();
        writer.WriteString("name", shape.Name);
        writer.WriteString("kind", shape.Kind.ToString());
        writer.WriteString("type", shape.Type.ToString());
        WriteText(writer, "options", shape.Options == ShapeOptions.None ? null : shape.Options.ToString());
        WriteText(writer, "discriminator", shape.Discriminator);
        WriteList<ShapeMember>(writer, "key", shape.Key.Shape is null ? [] : [shape.Key], WriteMember);
        WriteList<ShapeMember>(writer, "element", shape.Element.Shape is null ? [] : [shape.Element], WriteMember);
        WriteList(writer, "properties", shape.Properties, WriteMember);
        WriteList(writer, "variants", shape.Variants, WriteMember);
        WriteList(writer, "numbers", shape.Numbers, value =>
        {
            writer.WriteString("name", value.Name);
            writer.WriteNumber("number", value.Number);
        });
        WriteList(writer, "removed", shape.Removed, name => writer.WriteString("name", name));
        writer.WriteEndObject();

        void WriteMember(ShapeMember member)
        {
            WriteText(writer, "name", member.Name);
            if (member.Shape is { } value)
            {
                if (!shapes.Contains(value))
                {
                    shapes.Add(value);
                }

                writer.WriteNumber("shape", shapes.IndexOf(value));
            }

            WriteText(
                writer,
                "use",
                member.IsRequired ? "Required"
                    : member.IsIgnored ? "Ignored"
                    : member.HasUnknownDefault ? "UnknownDefault"
                    : null
            );
            WriteText(writer, "null", member.Nulls == NullHandling.Unknown ? null : member.Nulls.ToString());
            WriteText(writer, "default", member.Default);
        }
    }

    private static void WriteText(Utf8JsonWriter writer, string name, string? text)
    {
        if (!string.IsNullOrEmpty(text))
        {
            writer.WriteString(name, text);
        }
    }

    private static void WriteList<T>(Utf8JsonWriter writer, string name, List<T> items, Action<T> writeFields)
    {
        if (items.Count == 0)
        {
            return;
        }

        writer.WriteStartArray(name);
        foreach (T item in items)
        {
            writer.WriteStartObject();
            writeFields(item);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }

    private static void ReadShape(JsonElement json, JsonShape shape, List<JsonShape> shapes)
    {
        shape.Name = ReadText(json, "name");
        shape.Kind = Enum.Parse<ShapeKind>(ReadText(json, "kind"));
        shape.Type = Enum.Parse<JsonTypes>(ReadText(json, "type"));
        shape.Options = ReadText(json, "options") is { Length: > 0 } options ? Enum.Parse<ShapeOptions>(options) : 0;
        shape.Discriminator = ReadText(json, "discriminator");
        shape.Key = ReadList(json, "key").Select(ReadMember).FirstOrDefault(ShapeMember.Any);
        shape.Element = ReadList(json, "element").Select(ReadMember).FirstOrDefault(ShapeMember.Any);
        shape.Properties.AddRange(ReadList(json, "properties").Select(ReadMember));
        shape.Variants.AddRange(ReadList(json, "variants").Select(ReadMember));
        shape.Numbers.AddRange(
            ReadList(json, "numbers")
                .Select(static each => new EnumValue(each.GetProperty("number").GetInt64(), ReadText(each, "name")))
        );
        shape.Removed.AddRange(ReadList(json, "removed").Select(static each => ReadText(each, "name")));

        ShapeMember ReadMember(JsonElement member) =>
            new(
                ReadText(member, "name"),
                member.TryGetProperty("shape", out JsonElement position) ? shapes[position.GetInt32()] : null,
                ReadText(member, "use") == "Required"
            )
            {
                IsIgnored = ReadText(member, "use") == "Ignored",
                HasUnknownDefault = ReadText(member, "use") == "UnknownDefault",
                Nulls = ReadText(member, "null") is { Length: > 0 } nulls ? Enum.Parse<NullHandling>(nulls) : 0,
                Default = ReadText(member, "default") is { Length: > 0 } value ? value : null,
            };
    }

    private static string ReadText(JsonElement json, string name) =>
        json.TryGetProperty(name, out JsonElement text) ? text.GetString() ?? "" : "";

    private static JsonElement[] ReadList(JsonElement json, string name) =>
        json.TryGetProperty(name, out JsonElement list) ? [.. list.EnumerateArray()] : [];
}
