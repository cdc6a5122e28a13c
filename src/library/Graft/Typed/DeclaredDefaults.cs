using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Graft;

/// <summary>Finds the JSON that a type's optional properties have if the application doesn't set them.</summary>
/// <remarks>
/// The metadata doesn't include property initializers, and source-generated metadata may overwrite those of init-only
/// properties. So we call the constructor, and serialize the new object.
/// </remarks>
internal static class DeclaredDefaults
{
    internal static bool IsOptional(JsonPropertyInfo property, JsonTypeInfo type) =>
        property is { Get: not null, IsRequired: false, IsExtensionData: false }
        && StrictJson.IsRead(property, type)
        && !StrictJson.IsWithoutDefault(property);

    /// <summary>Returns the default of each of the shape's properties, or null for one that has none.</summary>
    /// <remarks>A default that can't be serialized is empty.</remarks>
    /// <param name="shape">The type's shape.</param>
    /// <param name="type">The type.</param>
    /// <param name="sample">
    /// An instance, which supplies valid values for the constructor's other parameters, or null to use made-up values.
    /// </param>
    internal static byte[]?[] Of(JsonShape shape, JsonTypeInfo type, object? sample)
    {
        JsonPropertyInfo?[] properties =
        [
            .. shape.Properties.Select(member =>
                type.Properties.FirstOrDefault(each => each.Name == member.Name && IsOptional(each, type))
            ),
        ];
        byte[]?[] defaults = [.. properties.Select(static property => Try(() => FindParameterDefault(property)))];
        if (Array.TrueForAll(properties, static property => property is null))
        {
            return defaults;
        }

        object?[] given = ListArguments(type, (property, _) =>
            Try(() => sample is null ? MakeUp(property.PropertyType, type.Options) : property.Get?.Invoke(sample))
        );
        object?[] arguments = ListArguments(type, (_, parameter) =>
            parameter.HasDefaultValue ? parameter.DefaultValue : given[parameter.Position]
        );
        byte[]?[]? found = Observe(type, properties, arguments);
        bool acceptsDefaults = found is not null;
        found ??= Observe(type, properties, arguments = given);

        // The remaining defaults come from code: an initializer, or a constructor that replaces a parameter's default.
        for (int i = 0; i < properties.Length; i++)
        {
            bool isDeclared =
                properties[i]?.AssociatedParameter is { IsMemberInitializer: false } parameter
                && (!acceptsDefaults || !parameter.HasDefaultValue || AreEqual(found![i], defaults[i]));
            (properties[i], defaults[i]) = isDeclared ? (null, defaults[i]) : (properties[i], found?[i]);
        }

        if (found is not null && Array.Exists(properties, static property => property is not null))
        {
            ForgetVarying(type, properties, defaults, arguments, given);
        }

        return defaults;
    }

    /// <summary>Returns the JSON of an omitted parameter that declares no default, or null for any other.</summary>
    /// <remarks>Such a parameter isn't required if the serializer may omit it.</remarks>
    internal static byte[]? OfUndeclared(JsonPropertyInfo? property) =>
        property is { IsRequired: false, Get: not null } && StrictJson.IsWithoutDefault(property)
            ? OfType(property)
            : null;

    /// <summary>Returns the JSON of <c>default(T)</c> for a property, or null if it can't be serialized.</summary>
    internal static byte[]? OfType(JsonPropertyInfo property) =>
        Try(() => Serialize(ProbeValues.DefaultOf(property.PropertyType), property));

    /// <summary>Returns the names of the optional properties that get a new default each time, such as an ID.</summary>
    internal static string[] ListVarying(JsonTypeInfo type)
    {
        JsonPropertyInfo[] properties = [.. type.Properties.Where(property => IsOptional(property, type))];
        if (properties.Length == 0 || type.Type.IsAbstract)
        {
            return [];
        }

        object?[] arguments = ListArguments(type, (_, parameter) => parameter.HasDefaultValue ? parameter.DefaultValue
            : parameter.IsNullable ? null
            : Try(() => MakeUp(parameter.ParameterType, type.Options)));
        return Observe(type, properties, arguments) is { } first && Observe(type, properties, arguments) is { } second
            ? [.. properties.Where((_, i) => !AreEqual(first[i], second[i])).Select(static property => property.Name)]
            : [];
    }

    /// <summary>Returns the properties that lose their initializer's value if the JSON lacks them.</summary>
    /// <remarks>
    /// Metadata that was generated for a framework before .NET 11, such as that of a shared library, assigns
    /// <c>default(T)</c> to such init-only properties (dotnet/runtime issue 84484).
    /// </remarks>
    internal static IEnumerable<string> ListOverwritten(JsonTypeInfo type)
    {
        JsonPropertyInfo[] assigned =
        [
            .. type.Properties.Where(property =>
                property.AssociatedParameter is { IsMemberInitializer: true } && IsOptional(property, type)
            ),
        ];
        object?[] arguments = ListArguments(type, static (_, parameter) =>
            parameter.HasDefaultValue ? parameter.DefaultValue : ProbeValues.Of(parameter.ParameterType)[0]
        );
        return assigned.Length > 0 && Try(() => Create(type, arguments)) is { } blank
            ? assigned
                .Where(each => Try(() => !Equals(each.Get!(blank), ProbeValues.DefaultOf(each.PropertyType))))
                .Select(property => $"{type.Type.Name}.{property.Name}")
            : [];
    }

    // Returns an argument that a constructor is likely to accept. The depth is limited, because types may be recursive.
    private static object? MakeUp(Type type, JsonSerializerOptions options, int depth = 0) =>
        ProbeValues.Of(type)[0]
        ?? options.GetTypeInfo(type) switch
        {
            { Kind: JsonTypeInfoKind.Enumerable } list => JsonSerializer.Deserialize("[]"u8, list),
            { Kind: JsonTypeInfoKind.Dictionary } map => JsonSerializer.Deserialize("{}"u8, map),
            { Kind: JsonTypeInfoKind.Object, Type.IsAbstract: false } nested when depth < 3 => Create(
                nested,
                ListArguments(nested, (_, each) => MakeUp(each.ParameterType, options, depth + 1))
            ),
            _ => null,
        };

    private static byte[]? FindParameterDefault(JsonPropertyInfo? property)
    {
        if (property?.AssociatedParameter is not { IsMemberInitializer: false } parameter)
        {
            return null;
        }

        // A parameter without a default is optional because it is nullable.
        return parameter.HasDefaultValue
            ? Serialize(parameter.DefaultValue ?? ProbeValues.DefaultOf(property.PropertyType), property)
            : [.. "null"u8];
    }

    // A value that depends on an argument is no default: a command that equals it may still have set the property.
    private static void ForgetVarying(
        JsonTypeInfo type,
        JsonPropertyInfo?[] properties,
        byte[]?[] defaults,
        object?[] arguments,
        object?[] given
    )
    {
        foreach (JsonPropertyInfo varied in type.Properties)
        {
            if (varied.AssociatedParameter is not { IsMemberInitializer: false, Position: int position } parameter)
            {
                continue;
            }

            byte[]?[]?[] observed =
            [
                .. ProbeValues
                    .Of(parameter.ParameterType)
                    .Append(given[position])
                    .Where(value => !Try(() => Equals(value, arguments[position])))
                    .Select(value =>
                        Observe(type, properties, [.. arguments[..position], value, .. arguments[(position + 1)..]])
                    ),
            ];

            // If the constructor rejects all other values, an initializer that uses the argument may be the cause.
            bool isUnknown = observed.Length > 0 && Array.TrueForAll(observed, static values => values is null);
            for (int i = 0; i < properties.Length; i++)
            {
                bool varies = Array.Exists(observed, values => values is not null && !AreEqual(values[i], defaults[i]));
                if (properties[i] is not null && properties[i] != varied && (isUnknown || varies))
                {
                    defaults[i] = null;
                }
            }
        }
    }

    // Returns the JSON of the properties of a new object, or null if the constructor rejects the arguments.
    private static byte[]?[]? Observe(JsonTypeInfo type, JsonPropertyInfo?[] properties, object?[] arguments)
    {
        if (Try(() => Create(type, arguments)) is not { } blank)
        {
            return null;
        }

        JsonElement? whole = Try<JsonElement?>(() => ToJson(blank, type));
        return [.. properties.Select(each => each is null ? null : Try(() => Find(each, blank, whole)) ?? [])];
    }

    // The serializer may omit the property, or fail on the default of another one, such as that of a JsonElement.
    private static byte[] Find(JsonPropertyInfo property, object blank, JsonElement? whole) =>
        whole is { } json && json.TryGetProperty(property.Name, out JsonElement value)
            ? ToBytes(value)
            : Serialize(property.Get!(blank), property);

    private static object?[] ListArguments(JsonTypeInfo type, Func<JsonPropertyInfo, JsonParameterInfo, object?> choose)
    {
        int count = (type.ConstructorAttributeProvider as ConstructorInfo)?.GetParameters().Length ?? 0;
        object?[] arguments = new object?[count];
        foreach (JsonPropertyInfo property in type.Properties)
        {
            if (property.AssociatedParameter is { IsMemberInitializer: false } parameter && parameter.Position < count)
            {
                arguments[parameter.Position] = choose(property, parameter);
            }
        }

        return arguments;
    }

    // The constructor of a struct may be implicit.
    private static object? Create(JsonTypeInfo type, object?[] arguments) =>
        type.ConstructorAttributeProvider is ConstructorInfo constructor
            ? constructor.Invoke(arguments)
            : type.CreateObject?.Invoke() ?? ProbeValues.DefaultOf(type.Type);

    private static bool AreEqual(byte[]? left, byte[]? right) => left.AsSpan().SequenceEqual(right);

    private static byte[] Serialize(object? value, JsonPropertyInfo property) =>
        ToBytes(ToJson(value, StrictJson.OfValue(property)));

    private static JsonElement ToJson(object? value, JsonTypeInfo type) =>
        JsonSerializer.SerializeToElement(value, type);

    private static byte[] ToBytes(JsonElement value) => JsonMarshal.GetRawUtf8Value(value).ToArray();

    // A property whose default is unknown counts as set, which can cause a rejection but no data loss.
    private static T? Try<T>(Func<T> find)
    {
        try
        {
            return find();
        }
#pragma warning disable CA1031 // The application's converters and constructors may throw anything.
        catch (Exception)
#pragma warning restore CA1031
        {
            return default;
        }
    }
}
