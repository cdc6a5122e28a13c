using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Graft;

/// <summary>Inserts the <see cref="CommandContract.UnsetMark"/> into serialized commands. Thread-safe.</summary>
internal sealed class UnsetMarker(ShapeBuilder shapes)
{
    private readonly Dictionary<JsonShape, ObjectType> _types = shapes.Objects.ToDictionary(
        static each => each.Key,
        static each => new ObjectType(each.Value)
    );

    private readonly bool _hasOptional = shapes.Objects.Values.Any(HasOptional);

    /// <summary>Returns a command with its marks, followed by a suffix.</summary>
    /// <param name="command">JSON that can be deserialized as a command.</param>
    /// <param name="suffix">The bytes to append.</param>
    internal byte[] Mark(ReadOnlySpan<byte> command, ReadOnlySpan<byte> suffix)
    {
        List<int>? unset = null;
        if (_hasOptional && !Planted.UnsetCountsAsSet)
        {
            try
            {
                var reader = new Utf8JsonReader(command, CommandContract.ReaderOptions);
                reader.Read();
                VisitValue(ref reader, shapes.Root, command, ref unset);
            }
            catch (JsonException)
            {
                // The command is nested too deeply. Its remaining properties count as set.
            }
        }

        if (unset is null)
        {
            return [.. command, .. suffix];
        }

        // A property is found after those that are nested in its value.
        unset.Sort();
        ReadOnlySpan<byte> mark = CommandContract.UnsetMark;
        byte[] marked = new byte[command.Length + (unset.Count * mark.Length) + suffix.Length];
        Span<byte> rest = marked;
        int copied = 0;
        foreach (int offset in unset)
        {
            command[copied..offset].CopyTo(rest);
            mark.CopyTo(rest[(offset - copied)..]);
            rest = rest[(offset - copied + mark.Length)..];
            copied = offset;
        }

        command[copied..].CopyTo(rest);
        suffix.CopyTo(rest[^suffix.Length..]);
        return marked;
    }

    private static bool HasOptional(JsonTypeInfo type) =>
        type.Properties.Any(property => DeclaredDefaults.IsOptional(property, type));

    private static JsonShape? FindActual(in Utf8JsonReader reader, JsonShape declared) =>
        declared.SelectVariant(reader, out _) is { } variant ? variant.Shape : declared;

    private void VisitValue(ref Utf8JsonReader reader, JsonShape? shape, ReadOnlySpan<byte> json, ref List<int>? unset)
    {
        switch (shape?.Kind, reader.TokenType)
        {
            case (ShapeKind.Object, JsonTokenType.StartObject) when FindActual(reader, shape!) is { } actual:
                VisitObject(ref reader, actual, FindDefaults(reader, shape!, actual), json, ref unset);
                break;
            case (ShapeKind.Union, _):
                VisitValue(ref reader, shape!.FindVariant(JsonShape.CaseOf(reader.TokenType))?.Shape, json, ref unset);
                break;
            case (ShapeKind.Array or ShapeKind.Dictionary, JsonTokenType.StartArray or JsonTokenType.StartObject):
                JsonShape? element = shape!.FindElement(reader.TokenType);
                while (reader.Read() && reader.TokenType is not (JsonTokenType.EndArray or JsonTokenType.EndObject))
                {
                    if (reader.TokenType != JsonTokenType.PropertyName)
                    {
                        VisitValue(ref reader, element, json, ref unset);
                    }
                }

                break;
            default:
                reader.Skip();
                break;
        }
    }

    private void VisitObject(
        ref Utf8JsonReader reader,
        JsonShape shape,
        byte[]?[]? defaults,
        ReadOnlySpan<byte> json,
        ref List<int>? unset
    )
    {
        int position = -1;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            // Searching for the usual discriminator would allocate its name.
            position = reader.ValueTextEquals("$type"u8) ? -1 : shape.FindProperty(reader, position + 1);
            reader.Read();
            int start = (int)reader.TokenStartIndex;
            VisitValue(ref reader, position < 0 ? null : shape.Properties[position].Shape, json, ref unset);
            if (
                position >= 0
                && defaults?[position] is { } declared
                && json[start..(int)reader.BytesConsumed].SequenceEqual(declared)
            )
            {
                (unset ??= []).Add(start);
            }
        }
    }

    private byte[]?[]? FindDefaults(in Utf8JsonReader reader, JsonShape declared, JsonShape actual) =>
        _types.TryGetValue(actual, out ObjectType? type) && type.HasOptional
            ? type.Defaults ??= Learn(reader, declared, actual)
            : null;

    private byte[]?[]? Learn(Utf8JsonReader reader, JsonShape declared, JsonShape actual)
    {
        try
        {
            object sample = JsonSerializer.Deserialize(ref reader, _types[declared].Info)!;
            return DeclaredDefaults.Of(actual, _types[actual].Info, sample);
        }
#pragma warning disable CA1031 // The object may depend on the rest of the command. The next one is tried instead.
        catch (Exception)
#pragma warning restore CA1031
        {
            return null;
        }
    }

    private sealed class ObjectType(JsonTypeInfo info)
    {
        internal JsonTypeInfo Info => info;

        internal bool HasOptional { get; } = UnsetMarker.HasOptional(info);

        /// <summary>The result of <see cref="DeclaredDefaults.Of"/>, once a command has contained the type.</summary>
        internal byte[]?[]? Defaults { get; set; }
    }
}
