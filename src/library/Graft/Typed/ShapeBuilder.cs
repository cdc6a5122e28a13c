using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Graft;

/// <summary>Derives the shapes of a <see cref="CommandContract"/> from System.Text.Json's metadata.</summary>
internal sealed class ShapeBuilder
{
    private readonly JsonSerializerOptions _options;
    private readonly Dictionary<(Type Type, bool ReadsQuotedNumbers), JsonShape> _known = [];

    /// <param name="command">The metadata with which commands are read.</param>
    internal ShapeBuilder(JsonTypeInfo command)
    {
        _options = command.Options;
        Root = Build(command, command.NumberHandling ?? _options.NumberHandling);
        foreach ((JsonShape shape, JsonTypeInfo info) in Objects)
        {
            byte[]?[] defaults = info.Type.IsAbstract ? [] : DeclaredDefaults.Of(shape, info, sample: null);
            for (int i = 0; i < defaults.Length; i++)
            {
                ShapeMember member = shape.Properties[i];
                JsonPropertyInfo? property = info.Properties.FirstOrDefault(each => each.Name == member.Name);
                byte[]? json = defaults[i] ?? DeclaredDefaults.OfUndeclared(property);
                member.Default = json is null or [] ? null : Encoding.UTF8.GetString(json);
                if (
                    json is null
                    && property is { AssociatedParameter: null or { IsMemberInitializer: true } }
                    && DeclaredDefaults.IsOptional(property, info)
                )
                {
                    member.HasUnknownDefault = true;
                    if (DeclaredDefaults.OfType(property) is not null)
                    {
                        AlwaysWritten.Add((info.Type, property.Name));
                    }
                }
            }
        }
    }

    internal JsonShape? Root { get; }

    /// <summary>The metadata from which each object's shape was derived.</summary>
    internal Dictionary<JsonShape, JsonTypeInfo> Objects { get; } = [];

    /// <summary>The properties with an unknown default, except those whose values can't all be serialized.</summary>
    internal HashSet<(Type Owner, string Name)> AlwaysWritten { get; } = [];

    /// <summary>Whether the serializer discards unknown properties or kinds, unlike the contract.</summary>
    internal bool IsLenient { get; private set; }

    /// <summary>Whether any type has a <see cref="GraftRemovedAttribute"/>.</summary>
    internal bool HasRemovals { get; private set; }

    private JsonShape? Find(Type type, JsonNumberHandling? numbers = null)
    {
        try
        {
            return _options.TryGetTypeInfo(type, out JsonTypeInfo? info)
                ? Build(info, numbers ?? info.NumberHandling ?? _options.NumberHandling)
                : null;
        }
        catch (Exception invalid) when (invalid is InvalidOperationException or NotSupportedException)
        {
            // The first command reports a type that can't be serialized.
            return null;
        }
    }

    private JsonShape? Build(JsonTypeInfo info, JsonNumberHandling numbers)
    {
        if (Nullable.GetUnderlyingType(info.Type) is { } underlying)
        {
            return HasBuiltInConverter(info) ? Find(underlying, numbers) : null;
        }

        // The metadata doesn't describe what an application's converter or classifier accepts.
        JsonTypes type = Classify(info);
        if (type == JsonTypes.None || info.TypeClassifier is not null)
        {
            return null;
        }

        // A property's number handling extends to the elements of a collection, but not into objects.
        bool isQuoted =
            (EquivalentTypes.IsNumber(type) || info.ElementType is not null)
            && (numbers & ~JsonNumberHandling.WriteAsString) != JsonNumberHandling.Strict;
        if (_known.TryGetValue((info.Type, isQuoted), out JsonShape? shape))
        {
            return shape;
        }

        // A recursive type finds its own shape before the shape is complete.
        shape = _known[(info.Type, isQuoted)] = Create(info.Type, type);
        switch (info.Kind)
        {
            case JsonTypeInfoKind.Object:
                Objects[shape] = info;
                AddProperties(shape, info);
                AddDerivedTypes(shape, info.PolymorphismOptions);
                break;
            case JsonTypeInfoKind.Union:
                shape.Kind = ShapeKind.Union;
                AddCases(shape, info);
                break;
            case JsonTypeInfoKind.None when info.Type.IsEnum:
                AddEnumNames(shape, info.Type, info);
                break;
            case JsonTypeInfoKind.None:
                shape.Kind = ShapeKind.Scalar;
                shape.Options = isQuoted ? ShapeOptions.ReadsQuotedNumbers : ShapeOptions.None;
                break;
            default:
                shape.Kind = info.Kind == JsonTypeInfoKind.Dictionary ? ShapeKind.Dictionary : ShapeKind.Array;
                shape.Options = _options.ReferenceHandler is null ? 0 : ShapeOptions.PreservesReferences;
                shape.Key = info.KeyType is { } key ? new ShapeMember("", BuildKey(key)) : ShapeMember.Any;
                JsonShape? element = Find(info.ElementType!, numbers);
                shape.Element = new ShapeMember("", element) { Nulls = NullsOf(info.ElementType!, element, null) };
                break;
        }

        return shape;
    }

    private JsonShape Create(Type type, JsonTypes readAs)
    {
        GraftRemovedAttribute[] removals = [.. type.GetCustomAttributes<GraftRemovedAttribute>(inherit: true)];
        var shape = new JsonShape { Name = type.Name.Split('`')[0], Type = readAs };
        shape.Removed.AddRange(removals.Select(static each => each.Name).Order(StringComparer.Ordinal));
        HasRemovals |= removals.Length > 0;
        if (type.IsEnum)
        {
            shape.Kind = ShapeKind.Enum;
            AddEnumNumbers(shape, type, removals);
        }

        return shape;
    }

    private static JsonTypes Classify(JsonTypeInfo info)
    {
        Type type = info.Type;
        return info.Kind switch
        {
            JsonTypeInfoKind.Object => JsonTypes.Object,
            JsonTypeInfoKind.Union => JsonTypes.Union,
            _ when info.PolymorphismOptions is not null => JsonTypes.None,
            JsonTypeInfoKind.Dictionary => IsCollection("Sorted") ? JsonTypes.SortedDictionary : JsonTypes.Dictionary,
            JsonTypeInfoKind.Enumerable when IsCollection("Sorted") => JsonTypes.SortedSet,
            JsonTypeInfoKind.Enumerable when IsCollection("Set") => JsonTypes.Set,
            JsonTypeInfoKind.Enumerable => IsCollection("Stack") ? JsonTypes.Stack : JsonTypes.List,
            _ when !HasBuiltInConverter(info) => JsonTypes.None,
            _ when type.IsEnum => JsonTypes.Enum,
            _ when type == typeof(byte[]) || type == typeof(Memory<byte>) || type == typeof(ReadOnlyMemory<byte>) =>
                JsonTypes.Bytes,
            _ => type.Namespace == "System"
            && Enum.TryParse(type.Name, out JsonTypes named)
            && named >= JsonTypes.Boolean
                ? named
                : JsonTypes.None,
        };

        // The serializer has no metadata for the order of a collection, or for whether it keeps duplicates.
        bool IsCollection(string word)
        {
            Type? known = type.IsArray ? null : type;
            while (
                known is not null && known.Namespace?.StartsWith("System.Collections", StringComparison.Ordinal) != true
            )
            {
                known = known.BaseType;
            }

            return known?.Name.Contains(word, StringComparison.Ordinal) == true;
        }
    }

    private static NullHandling NullsOf(Type type, JsonShape? shape, bool? isNullable) =>
        shape is null or { Kind: ShapeKind.Union } ? NullHandling.Unknown
        : Nullable.GetUnderlyingType(type) is not null ? NullHandling.Allowed
        : type.IsValueType ? (shape.Type == JsonTypes.Bytes ? NullHandling.Unknown : NullHandling.Unreadable)
        : isNullable is null ? NullHandling.Unknown
        : isNullable.Value ? NullHandling.Allowed
        : NullHandling.Unexpected;

    // An enum is written by name as a key, even if it is written as a number as a value.
    private JsonShape? BuildKey(Type type)
    {
        JsonShape? value = Find(type);
        if (value is not { Kind: ShapeKind.Enum, Variants.Count: 0 })
        {
            return value is { Kind: ShapeKind.Enum or ShapeKind.Scalar } ? value : null;
        }

        JsonShape key = Create(type, JsonTypes.Enum);
        key.Variants.AddRange(
            ListFields(type)
                .Select(JsonNameOf)
                .Order(StringComparer.Ordinal)
                .Select(static name => new ShapeMember(name))
        );
        return key;
    }

    // Of the converters that a property can have, we know only what the built-in one for enums accepts.
    private JsonShape? BuildConverted(JsonPropertyInfo property)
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

        JsonShape shape = Create(type, JsonTypes.Enum);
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
        shape.Options |= _options.PropertyNameCaseInsensitive ? ShapeOptions.IgnoresCase : ShapeOptions.None;
        shape.Options |= info.Type.IsAbstract && info.CreateObject is null ? ShapeOptions.IsAbstract : 0;
        IsLenient |=
            (info.UnmappedMemberHandling ?? _options.UnmappedMemberHandling) == JsonUnmappedMemberHandling.Skip;
        foreach (JsonPropertyInfo property in info.Properties)
        {
            if (property.IsExtensionData)
            {
                shape.Options |= ShapeOptions.AcceptsUnknownProperties;
                shape.Properties.Add(new ShapeMember("$type"));
            }
            else
            {
                shape.Properties.Add(
                    StrictJson.IsRead(property, info)
                        ? BuildProperty(property, info)
                        : new(property.Name) { IsIgnored = true }
                );
            }
        }

        foreach (string name in shape.Removed.Where(name => shape.FindProperty(name) < 0))
        {
            shape.Properties.Add(new ShapeMember(name) { IsIgnored = true });
        }

        if (_options.ReferenceHandler is not null)
        {
            shape.Properties.Add(new ShapeMember("$id"));
            shape.Properties.Add(new ShapeMember("$ref"));
        }
    }

    private ShapeMember BuildProperty(JsonPropertyInfo property, JsonTypeInfo owner)
    {
        JsonShape? value = property.CustomConverter is null
            ? Find(property.PropertyType, property.NumberHandling ?? owner.NumberHandling)
            : BuildConverted(property);
        bool isNullable = property.AssociatedParameter is { IsMemberInitializer: false } parameter
            ? parameter.IsNullable
            : property.IsSetNullable;
        return new ShapeMember(property.Name, value, property.IsRequired)
        {
            Nulls = NullsOf(property.PropertyType, value, isNullable),
        };
    }

    private void AddDerivedTypes(JsonShape shape, JsonPolymorphismOptions? polymorphism)
    {
        if (polymorphism is null)
        {
            return;
        }

        shape.Discriminator = polymorphism.TypeDiscriminatorPropertyName;
        IsLenient |= polymorphism.IgnoreUnrecognizedTypeDiscriminators;
        foreach (JsonDerivedType derived in polymorphism.DerivedTypes)
        {
            if (Convert.ToString(derived.TypeDiscriminator, CultureInfo.InvariantCulture) is { Length: > 0 } name)
            {
                shape.Variants.Add(new ShapeMember(name, Find(derived.DerivedType)));
            }
        }
    }

    // Without a classifier, the first token selects the case. A case of unknown shape may begin with any token.
    private void AddCases(JsonShape shape, JsonTypeInfo info)
    {
        JsonShape?[] cases = [.. info.UnionCases.Select(each => Find(each.CaseType))];
        foreach (
            JsonTokenType token in (JsonTokenType[])
                [
                    JsonTokenType.StartObject,
                    JsonTokenType.StartArray,
                    JsonTokenType.String,
                    JsonTokenType.Number,
                    JsonTokenType.True,
                ]
        )
        {
            if (Array.FindAll(cases, each => each is null || BeginsWith(each, token)) is { Length: > 0 } matches)
            {
                shape.Variants.Add(new ShapeMember(JsonShape.CaseOf(token), matches is [{ } only] ? only : null));
            }
        }
    }

    private static bool BeginsWith(JsonShape shape, JsonTokenType token) =>
        shape.Kind switch
        {
            ShapeKind.Object or ShapeKind.Dictionary => token == JsonTokenType.StartObject,
            ShapeKind.Array => token == JsonTokenType.StartArray,
            ShapeKind.Enum => token == (shape.Variants.Count > 0 ? JsonTokenType.String : JsonTokenType.Number),
            ShapeKind.Union => true,
            _ when shape.Type == JsonTypes.Boolean => token == JsonTokenType.True,
            _ => token == (EquivalentTypes.IsNumber(shape.Type) ? JsonTokenType.Number : JsonTokenType.String),
        };

    // An enum that is written as a number has no names.
    private static void AddEnumNames(JsonShape shape, Type type, JsonTypeInfo info)
    {
        foreach (object number in Enum.GetValuesAsUnderlyingType(type))
        {
            object value = Enum.ToObject(type, number);
            if (JsonSerializer.SerializeToElement(value, info) is { ValueKind: JsonValueKind.String } written)
            {
                // A naming policy leaves the name in code readable, but [JsonStringEnumMemberName] doesn't.
                string[] names = [written.GetString()!, value.ToString()!];
                shape.Variants.AddRange(
                    names
                        .Where((name, i) => shape.FindVariant(name) is null && (i == 0 || CanRead($"\"{name}\"", info)))
                        .Select(static name => new ShapeMember(name))
                );
            }
        }

        shape.Options |= shape.Variants.Count > 0 && !CanRead("0", info) ? ShapeOptions.RejectsNumbers : 0;
    }

    private static void AddEnumNumbers(JsonShape shape, Type type, GraftRemovedAttribute[] removals)
    {
        EnumValue[] values = [.. ListFields(type).Select(field => new EnumValue(NumberOf(field), OriginalName(field)))];
        bool isFlags = type.IsDefined(typeof(FlagsAttribute), inherit: false);
        shape.Options |= isFlags ? ShapeOptions.IsFlags : ShapeOptions.None;

        // A member such as 'All' changes its number whenever a flag is added.
        shape.Numbers.AddRange(
            values
                .Where(value => !isFlags || CombineParts(value.Number) != value.Number)
                .OrderBy(static value => value.Number)
                .ThenBy(static value => value.Name, StringComparer.Ordinal)
        );

        string OriginalName(FieldInfo field) =>
            Array.Find(removals, each => each.RenamedTo == field.Name)?.Name ?? JsonNameOf(field);

        long CombineParts(long number) =>
            values
                .Where(part => part.Number != number && (part.Number & number) == part.Number)
                .Aggregate(0L, static (all, part) => all | part.Number);
    }

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "Trimming keeps all fields of an enum.")]
    private static FieldInfo[] ListFields(Type type) => type.GetFields(BindingFlags.Public | BindingFlags.Static);

    private static string JsonNameOf(FieldInfo field) =>
        field.GetCustomAttribute<JsonStringEnumMemberNameAttribute>()?.Name ?? field.Name;

    private static long NumberOf(FieldInfo field) =>
        field.GetValue(null) is IConvertible value && value.GetTypeCode() == TypeCode.UInt64
            ? unchecked((long)value.ToUInt64(CultureInfo.InvariantCulture))
            : Convert.ToInt64(field.GetValue(null), CultureInfo.InvariantCulture);

    private static bool CanRead(string json, JsonTypeInfo info)
    {
        try
        {
            JsonSerializer.Deserialize(json, info);
            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static bool HasBuiltInConverter(JsonTypeInfo info) =>
        info.Converter.GetType().Assembly == typeof(JsonSerializer).Assembly;
}
