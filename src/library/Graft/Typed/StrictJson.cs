using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Graft;

/// <summary>
/// Creates JSON contracts that detect when a type has changed since a value was written. By default, System.Text.Json
/// ignores members that the type lacks, and uses default values for members that the JSON lacks.
/// </summary>
internal static class StrictJson
{
    /// <summary>
    /// Returns a version of a contract that fails on mismatches that deserialization would otherwise ignore.
    /// </summary>
    /// <remarks>
    /// A <c>[JsonUnmappedMemberHandling]</c> attribute on the type takes precedence over
    /// <paramref name="refusesUnknown"/>. Computed members are not written, so that they can be removed from the type
    /// later.
    /// </remarks>
    /// <param name="declared">The original contract.</param>
    /// <param name="refusesUnknown">Whether to fail on members that the type lacks.</param>
    /// <param name="needed">The members that the JSON must contain.</param>
    /// <returns>
    /// The strict contract. A manually built contract cannot be recreated, and is returned unchanged.
    /// </returns>
    internal static JsonTypeInfo<T> Of<T>(JsonTypeInfo<T> declared, bool refusesUnknown, RequiredMembers needed)
    {
        JsonSerializerOptions options = declared.Options;
        if (
            options.TypeInfoResolver is not { } resolver
            || !options.TryGetTypeInfo(typeof(T), out JsonTypeInfo? known)
            || known != declared
        )
        {
            return declared;
        }

        // If the options omit members with certain values, valid JSON may lack some of the type's members.
        RequiredMembers written =
            options.DefaultIgnoreCondition == JsonIgnoreCondition.Never ? needed : RequiredMembers.Declared;
        var strict = new JsonSerializerOptions(options)
        {
            TypeInfoResolver = resolver.WithAddedModifier(type =>
            {
                Tighten(type, written);
                if (needed == RequiredMembers.WithoutDefault && type.Kind == JsonTypeInfoKind.Object)
                {
                    RequireVarying(type, options.GetTypeInfo(type.Type));
                }
            }),
        };
        strict.UnmappedMemberHandling = refusesUnknown
            ? JsonUnmappedMemberHandling.Disallow
            : strict.UnmappedMemberHandling;
        return strict.GetTypeInfo<T>();
    }

    /// <summary>Returns a version of a strict contract that ignores the conditions for omitting properties.</summary>
    internal static JsonTypeInfo<T> AlwaysWriting<T>(JsonTypeInfo<T> strict, HashSet<(Type, string)> properties) =>
        new JsonSerializerOptions(strict.Options)
        {
            TypeInfoResolver = strict.Options.TypeInfoResolver!.WithAddedModifier(type =>
            {
                foreach (JsonPropertyInfo each in type.Properties.Where(p => properties.Contains((type.Type, p.Name))))
                {
                    each.ShouldSerialize = static (_, _) => true;
                }
            }),
        }.GetTypeInfo<T>();

    private static void Tighten(JsonTypeInfo type, RequiredMembers needed)
    {
        if (type.Kind != JsonTypeInfoKind.Object)
        {
            return;
        }

        foreach (JsonPropertyInfo property in type.Properties)
        {
            if (property.IsExtensionData)
            {
                // Without a setter, System.Text.Json writes extension data but doesn't read the data back. With a
                // setter, extension data is added to the existing dictionary.
                property.Set ??= static (_, _) =>
                    throw new JsonException(
                        "The [JsonExtensionData] property is null and has no setter. "
                            + "Initialize it with an empty dictionary."
                    );
            }
            else if (property is { Set: null, AssociatedParameter: null })
            {
                property.ShouldSerialize = IsFilled(property, type) ? property.ShouldSerialize : static (_, _) => false;
            }
            else if (property is { Get: not null, ShouldSerialize: null })
            {
                // System.Text.Json rejects a required property without a setter. Here the value is passed to the
                // constructor instead.
                property.Set ??= static (_, _) => { };
                property.IsRequired |=
                    needed == RequiredMembers.All
                    || (needed == RequiredMembers.WithoutDefault && IsWithoutDefault(property));
            }
        }
    }

    // Each reader would invent its own value for such a property.
    private static void RequireVarying(JsonTypeInfo type, JsonTypeInfo declared)
    {
        string[] varying = DeclaredDefaults.ListVarying(declared);
        foreach (JsonPropertyInfo property in type.Properties)
        {
            if (property.Set is not null && varying.Contains(property.Name))
            {
                property.IsRequired = true;
            }
        }
    }

    /// <summary>Returns the metadata of a property's value, with the property's own converter if it has one.</summary>
    internal static JsonTypeInfo OfValue(JsonPropertyInfo property)
    {
        JsonSerializerOptions options = property.Options;
        if (property.CustomConverter is { } converter)
        {
            options = new JsonSerializerOptions(options);
            options.Converters.Insert(0, converter);
        }

        return options.GetTypeInfo(property.PropertyType);
    }

    /// <summary>Whether deserialization reads a property's value, instead of skipping it.</summary>
    internal static bool IsRead(JsonPropertyInfo property, JsonTypeInfo type) =>
        property is not { Get: null, Set: null }
        && (property is not { Set: null, AssociatedParameter: null } || IsFilled(property, type));

    // Whether a property without a setter is deserialized by populating the existing value.
    private static bool IsFilled(JsonPropertyInfo property, JsonTypeInfo type) =>
        (
            property.ObjectCreationHandling
            ?? type.PreferredPropertyObjectCreationHandling
            ?? type.Options.PreferredObjectCreationHandling
        ) == JsonObjectCreationHandling.Populate;

    internal static bool IsWithoutDefault(JsonPropertyInfo property) =>
        property.AssociatedParameter is { HasDefaultValue: false, IsMemberInitializer: false, IsNullable: false };
}

/// <summary>
/// Specifies which members the JSON must contain, in addition to those that the type declares as required.
/// </summary>
internal enum RequiredMembers
{
    /// <summary>No additional members.</summary>
    Declared,

    /// <summary>
    /// Constructor parameters that have no default value and are not nullable, and properties whose default varies.
    /// </summary>
    WithoutDefault,

    /// <summary>All members that are always written.</summary>
    All,
}
