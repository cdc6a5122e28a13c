using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Graft;

/// <summary>Derives the shapes of a <see cref="CommandContract"/> from System.Text.Json's metadata.</summary>
internal sealed class ShapeBuilder
{
    private readonly JsonSerializerOptions _options;
    private readonly Dictionary<Type, JsonShape> _known = [];

    /// <param name="command">The metadata with which commands are read.</param>
    internal ShapeBuilder(JsonTypeInfo command)
    {
        _options = command.Options;
        Root = Build(command);
    }

    internal JsonShape? Root { get; }

    /// <summary>The metadata from which each object's shape was derived.</summary>
    internal Dictionary<JsonShape, JsonTypeInfo> Objects { get; } = [];

    private JsonShape? Find(Type type)
    {
        try
        {
            return _known.GetValueOrDefault(type)
                ?? (_options.TryGetTypeInfo(type, out JsonTypeInfo? info) ? Build(info) : null);
        }
        catch (Exception invalid) when (invalid is InvalidOperationException or NotSupportedException)
        {
            // The first command reports a type that can't be serialized.
            return null;
        }
    }

    private JsonShape? Build(JsonTypeInfo info)
    {
        if (Nullable.GetUnderlyingType(info.Type) is { } underlying)
        {
            return HasBuiltInConverter(info) ? Find(underlying) : null;
        }

        // We can't tell what an application's converter accepts.
        if (info.Kind == JsonTypeInfoKind.None && !(info.Type.IsEnum && HasBuiltInConverter(info)))
        {
            return null;
        }

        // A recursive type finds its own shape before the shape is complete.
        JsonShape shape = _known[info.Type] = new JsonShape();
        switch (info.Kind)
        {
            case JsonTypeInfoKind.Object:
                Objects[shape] = info;
                AddProperties(shape, info);
                AddDerivedTypes(shape, info.PolymorphismOptions);
                break;
            case JsonTypeInfoKind.None:
                shape.Kind = ShapeKind.Enum;
                AddEnumNames(shape, info.Type, info);
                break;
            default:
                shape.Kind = info.Kind == JsonTypeInfoKind.Dictionary ? ShapeKind.Dictionary : ShapeKind.Array;
                shape.Element = Find(info.ElementType!);
                shape.Key = info.KeyType is { IsEnum: true } key ? BuildKey(key) : null;
                break;
        }

        return shape;
    }

    // An enum is written by name as a key, even if it is written as a number as a value.
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "Trimming keeps all fields of an enum.")]
    private JsonShape? BuildKey(Type type)
    {
        if (Find(type) is not { } value)
        {
            return null;
        }

        var key = new JsonShape { Kind = ShapeKind.Enum };
        key.Variants.AddRange(
            type.GetFields(BindingFlags.Public | BindingFlags.Static)
                .Select(static each => each.GetCustomAttribute<JsonStringEnumMemberNameAttribute>()?.Name ?? each.Name)
                .Order(StringComparer.Ordinal)
                .Select(static name => new ShapeMember(name))
        );
        return value.Variants.Count > 0 ? value : key;
    }

    // Of the converters that a property can have, we know only what the built-in one for enums accepts.
    private static JsonShape? BuildConverted(JsonPropertyInfo property)
    {
        Type type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
        if (!type.IsEnum || (type != property.PropertyType && !NamesStringEnumConverter(property)))
        {
            return null;
        }

        JsonTypeInfo info = StrictJson.OfValue(property);
        if (!HasBuiltInConverter(info))
        {
            return null;
        }

        var shape = new JsonShape { Kind = ShapeKind.Enum };
        AddEnumNames(shape, type, info);
        return shape;
    }

    // The built-in converter for nullable values hides the one that it wraps.
    private static bool NamesStringEnumConverter(JsonPropertyInfo property) =>
        property.AttributeProvider?.GetCustomAttributes(typeof(JsonConverterAttribute), inherit: false)
            is [JsonConverterAttribute { ConverterType: { } converter }]
        && (IsStringEnumConverter(converter) || IsStringEnumConverter(converter.BaseType));

    private static bool IsStringEnumConverter(Type? type) =>
        type is { IsGenericType: true }
            ? type.GetGenericTypeDefinition() == typeof(JsonStringEnumConverter<>)
            : type == typeof(JsonStringEnumConverter);

    private void AddProperties(JsonShape shape, JsonTypeInfo info)
    {
        if (_options.PropertyNameCaseInsensitive)
        {
            shape.Options |= ShapeOptions.IgnoresCase;
        }

        if ((info.UnmappedMemberHandling ?? _options.UnmappedMemberHandling) == JsonUnmappedMemberHandling.Skip)
        {
            shape.Options |= ShapeOptions.AcceptsUnknownProperties;
        }

        foreach (JsonPropertyInfo property in info.Properties)
        {
            if (property.IsExtensionData)
            {
                shape.Options |= ShapeOptions.AcceptsUnknownProperties;
                shape.Properties.Add(new ShapeMember("$type"));
                continue;
            }

            JsonShape? value =
                !StrictJson.IsRead(property, info) ? null
                : property.CustomConverter is null ? Find(property.PropertyType)
                : BuildConverted(property);
            shape.Properties.Add(new ShapeMember(property.Name, value, property.IsRequired));
        }

        if (_options.ReferenceHandler is not null)
        {
            shape.Properties.Add(new ShapeMember("$id"));
            shape.Properties.Add(new ShapeMember("$ref"));
        }
    }

    private void AddDerivedTypes(JsonShape shape, JsonPolymorphismOptions? polymorphism)
    {
        if (polymorphism is null)
        {
            return;
        }

        shape.Discriminator = polymorphism.TypeDiscriminatorPropertyName;
        if (polymorphism.IgnoreUnrecognizedTypeDiscriminators)
        {
            shape.Options |= ShapeOptions.AcceptsUnknownVariants;
        }

        foreach (JsonDerivedType derived in polymorphism.DerivedTypes)
        {
            if (Convert.ToString(derived.TypeDiscriminator, CultureInfo.InvariantCulture) is { Length: > 0 } name)
            {
                shape.Variants.Add(new ShapeMember(name, Find(derived.DerivedType)));
            }
        }
    }

    // An enum that is written as a number has no names, and accepts any number.
    private static void AddEnumNames(JsonShape shape, Type type, JsonTypeInfo info)
    {
        foreach (object number in Enum.GetValuesAsUnderlyingType(type))
        {
            object value = Enum.ToObject(type, number);
            if (JsonSerializer.SerializeToElement(value, info) is { ValueKind: JsonValueKind.String } written)
            {
                string[] names = [written.GetString()!, value.ToString()!];
                shape.Variants.AddRange(
                    names.Distinct(StringComparer.OrdinalIgnoreCase).Select(static name => new ShapeMember(name))
                );
            }
        }
    }

    private static bool HasBuiltInConverter(JsonTypeInfo info) =>
        info.Converter.GetType().Assembly == typeof(JsonSerializer).Assembly;
}
