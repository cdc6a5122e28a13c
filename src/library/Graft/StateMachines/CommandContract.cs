using System.Text;
using System.Text.Json;

namespace Graft;

/// <summary>
/// Describes the JSON commands that one release of an application can read, so that another release can tell without
/// the types (docs/internals/node.md, V4). Covers names, but not the types of values. Thread-safe.
/// </summary>
/// <remarks>
/// <code>
/// contract  format u8 (1) · number of shapes · shapes; the first is the command's
/// shape     kind u8 · options u8 · key · element · discriminator · properties · variants
/// list      count · for each: name · shape · required u8
/// </code>
/// Numbers and strings have <see cref="BinaryWriter"/>'s 7-bit encoding. A shape is referenced by its position plus
/// one, or by zero if it is null.
/// </remarks>
internal sealed class CommandContract
{
    private const byte Format = 1;

    /// <summary>Options that accept whatever an application's serializer options may accept.</summary>
    internal static readonly JsonReaderOptions ReaderOptions = new()
    {
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
        MaxDepth = 256,
    };

    private readonly JsonShape? _root;

    internal CommandContract(JsonShape? root) => (_root, Encoded) = (root, Encode(root));

    /// <summary>
    /// Precedes the value of a property that is <em>unset</em>: equal to the default that the writer declares. The
    /// value is still stored, so a later change of the default doesn't change the command. The mark is whitespace, so
    /// releases that don't know it read the same JSON as without it.
    /// </summary>
    internal static ReadOnlySpan<byte> UnsetMark => "\t\r"u8;

    internal byte[] Encoded { get; }

    /// <summary>Parses <see cref="Encoded"/>. Returns null if the input is malformed or has a later format.</summary>
    internal static CommandContract? TryRead(byte[] bytes)
    {
        using var reader = new BinaryReader(new MemoryStream(bytes));
        try
        {
            if (reader.ReadByte() != Format)
            {
                return null;
            }

            int count = Math.Min(reader.Read7BitEncodedInt(), bytes.Length);
            List<JsonShape?> shapes = [null, .. Enumerable.Range(0, count).Select(static _ => new JsonShape())];
            foreach (JsonShape shape in shapes.OfType<JsonShape>())
            {
                (shape.Kind, shape.Options) = ((ShapeKind)reader.ReadByte(), (ShapeOptions)reader.ReadByte());
                shape.Key = shapes[reader.Read7BitEncodedInt()];
                (shape.Element, shape.Discriminator) = (shapes[reader.Read7BitEncodedInt()], reader.ReadString());
                foreach (List<ShapeMember> members in (List<ShapeMember>[])[shape.Properties, shape.Variants])
                {
                    for (int left = reader.Read7BitEncodedInt(); left > 0; left--)
                    {
                        members.Add(
                            new(reader.ReadString(), shapes[reader.Read7BitEncodedInt()], reader.ReadBoolean())
                        );
                    }
                }
            }

            return new CommandContract(shapes.ElementAtOrDefault(1));
        }
        catch (Exception malformed) when (malformed is IOException or FormatException or ArgumentOutOfRangeException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns why the release can't read a command, as a phrase whose subject is the release, or null if it can.
    /// </summary>
    internal string? FindUnreadable(ReadOnlySpan<byte> command) => Check(command, stripped: default);

    /// <summary>Returns a copy of a command without the unset properties that the release doesn't know.</summary>
    internal byte[] Strip(ReadOnlySpan<byte> command)
    {
        byte[] stripped = command.ToArray();
        Check(command, stripped);
        return stripped;
    }

    private string? Check(ReadOnlySpan<byte> command, Span<byte> stripped)
    {
        try
        {
            var reader = new Utf8JsonReader(command, ReaderOptions);
            return reader.Read() ? CheckValue(ref reader, _root, command, stripped) : null;
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            // Invalid JSON or UTF-8 is the same to all releases, and is left to the deserializer.
            return null;
        }
    }

    private static string? CheckValue(
        ref Utf8JsonReader reader,
        JsonShape? shape,
        ReadOnlySpan<byte> json,
        Span<byte> stripped
    )
    {
        switch (shape?.Kind, reader.TokenType)
        {
            case (ShapeKind.Object, JsonTokenType.StartObject):
                return CheckObject(ref reader, shape!, json, stripped);
            case (ShapeKind.Array or ShapeKind.Dictionary, JsonTokenType.StartArray or JsonTokenType.StartObject):
                JsonShape? element = shape!.FindElement(reader.TokenType);
                while (reader.Read() && reader.TokenType is not (JsonTokenType.EndArray or JsonTokenType.EndObject))
                {
                    JsonShape? next = reader.TokenType == JsonTokenType.PropertyName ? shape.Key : element;
                    if (next is null && reader.TokenType == JsonTokenType.PropertyName)
                    {
                        continue;
                    }

                    if (CheckValue(ref reader, next, json, stripped) is { } reason)
                    {
                        return reason;
                    }
                }

                return null;
            case (ShapeKind.Enum, JsonTokenType.String):
            case (ShapeKind.Enum, JsonTokenType.PropertyName) when !reader.ValueSpan.StartsWith("$"u8):
                string value = reader.GetString()!;
                return shape!.HasValue(value) ? null : $"doesn't know the enum value '{value}'";
            default:
                reader.Skip();
                return null;
        }
    }

    private static string? CheckObject(
        ref Utf8JsonReader reader,
        JsonShape declared,
        ReadOnlySpan<byte> json,
        Span<byte> stripped
    )
    {
        JsonShape? shape = declared.SelectVariant(reader, out string? unknown);
        if (unknown is not null && !declared.Options.HasFlag(ShapeOptions.AcceptsUnknownVariants))
        {
            return $"doesn't know the kind '{unknown}'";
        }

        if (shape is null)
        {
            reader.Skip();
            return null;
        }

        Span<bool> isPresent = shape.Properties.Count <= 64 ? stackalloc bool[64] : new bool[shape.Properties.Count];
        int position = -1;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            string? reason = null;
            if (declared.Variants.Count > 0 && reader.ValueTextEquals(declared.Discriminator))
            {
                reader.Skip();
            }
            else if ((position = shape.FindProperty(reader, position + 1)) >= 0)
            {
                isPresent[position] = true;
                reader.Read();
                reason = CheckValue(ref reader, shape.Properties[position].Shape, json, stripped);
            }
            else
            {
                reason = CheckUnknown(ref reader, shape, json, stripped);
            }

            if (reason is not null)
            {
                return reason;
            }
        }

        // With ReferenceHandler.Preserve, a repeated object has no other property.
        bool isReference = position >= 0 && shape.Properties[position].Name == "$ref";
        for (int i = 0; i < shape.Properties.Count && !isReference; i++)
        {
            if (shape.Properties[i].IsRequired && !isPresent[i])
            {
                return $"requires the property '{shape.Properties[i].Name}'";
            }
        }

        return null;
    }

    private static string? CheckUnknown(
        ref Utf8JsonReader reader,
        JsonShape shape,
        ReadOnlySpan<byte> json,
        Span<byte> stripped
    )
    {
        Utf8JsonReader name = reader;
        reader.Read();
        if (name.CurrentDepth == 1 && name.ValueTextEquals("$type"u8))
        {
            // An unknown discriminator matters even if the type ignores unknown properties.
            return $"doesn't know the kind '{Encoding.UTF8.GetString(reader.ValueSpan)}'";
        }

        bool isUnset = json[..(int)reader.TokenStartIndex].EndsWith(UnsetMark);
        reader.Skip();
        if (shape.Options.HasFlag(ShapeOptions.AcceptsUnknownProperties))
        {
            return null;
        }

        if (isUnset && !stripped.IsEmpty)
        {
            Erase(stripped, (int)name.TokenStartIndex, (int)reader.BytesConsumed);
        }

        return isUnset ? null : $"doesn't know the property '{name.GetString()}'";
    }

    // Overwrites a property and one adjacent comma with spaces.
    private static void Erase(Span<byte> json, int start, int end)
    {
        ReadOnlySpan<byte> whitespace = " \t\r\n"u8;
        int before = json[..start].LastIndexOfAnyExcept(whitespace);
        int after = end + json[end..].IndexOfAnyExcept(whitespace);
        if (json[before] == ',')
        {
            start = before;
        }
        else if (json[after] == ',')
        {
            end = after + 1;
        }

        json[start..end].Fill((byte)' ');
    }

    private static byte[] Encode(JsonShape? root)
    {
        List<JsonShape> shapes = [];
        Dictionary<JsonShape, int> references = [];
        using var body = new MemoryStream();
        using var writer = new BinaryWriter(body);
        ReferenceTo(root);
        for (int i = 0; i < shapes.Count; i++)
        {
            JsonShape shape = shapes[i];
            writer.Write((byte)shape.Kind);
            writer.Write((byte)shape.Options);
            writer.Write7BitEncodedInt(ReferenceTo(shape.Key));
            writer.Write7BitEncodedInt(ReferenceTo(shape.Element));
            writer.Write(shape.Discriminator);
            foreach (List<ShapeMember> members in (List<ShapeMember>[])[shape.Properties, shape.Variants])
            {
                writer.Write7BitEncodedInt(members.Count);
                foreach (ShapeMember member in members)
                {
                    writer.Write(member.Name);
                    writer.Write7BitEncodedInt(ReferenceTo(member.Shape));
                    writer.Write(member.IsRequired);
                }
            }
        }

        // The number of shapes is known only now.
        byte[] encodedShapes = body.ToArray();
        body.SetLength(0);
        writer.Write(Format);
        writer.Write7BitEncodedInt(shapes.Count);
        writer.Write(encodedShapes);
        return body.ToArray();

        int ReferenceTo(JsonShape? shape)
        {
            if (shape is not null && references.TryAdd(shape, shapes.Count + 1))
            {
                shapes.Add(shape);
            }

            return shape is null ? 0 : references[shape];
        }
    }
}
