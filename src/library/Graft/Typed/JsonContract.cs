using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Graft;

/// <summary>
/// Describes which parts of a type's values must be checked to detect data loss in a JSON round trip. Depends only on
/// the type.
/// </summary>
internal sealed class JsonContract
{
    private static readonly Type[] Stacks =
    [
        typeof(Stack<>),
        typeof(ConcurrentStack<>),
        typeof(ImmutableStack<>),
        typeof(IImmutableStack<>),
    ];

    private JsonContract(JsonTypeInfo info) => Info = info;

    internal JsonTypeInfo Info { get; }

    /// <summary>How System.Text.Json changes the values of this type whatever they contain, or null.</summary>
    internal string? Defect { get; private init; }

    /// <summary>The object's members that may lose data. Other members are not checked.</summary>
    internal List<JsonMember> Members { get; } = [];

    /// <summary>
    /// For a list or dictionary, the contract of its declared element type. Null if the elements cannot lose data.
    /// </summary>
    internal JsonContract? Element { get; private set; }

    /// <summary>Whether a value of this type, or of a derived type, can lose data.</summary>
    internal bool MayLose { get; private set; }

    /// <summary>
    /// Whether values are serialized as objects using this type's contract, even if they are of a derived type.
    /// </summary>
    internal bool IsObject => Info.Kind == JsonTypeInfoKind.Object;

    /// <summary>
    /// Whether a value of the given runtime type keeps that type in a round trip when declared as this type.
    /// </summary>
    internal bool Keeps(Type actual)
    {
        if (!IsObject || actual == (Nullable.GetUnderlyingType(Info.Type) ?? Info.Type))
        {
            return true;
        }

        foreach (JsonDerivedType derived in Info.PolymorphismOptions?.DerivedTypes ?? [])
        {
            // Without a discriminator, the value is written as its runtime type but read as the declared type.
            if (derived.DerivedType == actual && derived.TypeDiscriminator is not null)
            {
                return true;
            }
        }

        return false;
    }

    /// <param name="info">
    /// The type's JSON metadata, which must have been used already, because parts are initialized on first use.
    /// </param>
    /// <param name="known">The contracts that exist or are being built.</param>
    internal static JsonContract Of(JsonTypeInfo info, Dictionary<Type, JsonContract> known)
    {
        if (known.TryGetValue(info.Type, out JsonContract? existing))
        {
            return existing;
        }

        // Assume loss until the analysis is complete, because a recursive type looks up the contract being built.
        var contract = new JsonContract(info) { MayLose = true, Defect = FindDefect(info) };
        known.Add(info.Type, contract);
        if (contract.Defect is not null)
        {
            return contract;
        }

        switch (info.Kind)
        {
            case JsonTypeInfoKind.Object:
                contract.AddMembers(known);
                contract.MayLose = contract.Members.Count > 0 || !info.Type.IsSealed;
                break;
            case JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary when info.ElementType is { } element:
                JsonContract elementContract = Of(info.Options.GetTypeInfo(element), known);
                contract.Element = elementContract.MayLose ? elementContract : null;
                contract.MayLose = elementContract.MayLose;
                break;
            default:
                // A number, a string, or a value with a custom converter, which we trust.
                contract.MayLose = false;
                break;
        }

        return contract;
    }

    private static string? FindDefect(JsonTypeInfo info)
    {
        Type? generic = info is { Kind: not JsonTypeInfoKind.None, Type.IsGenericType: true }
            ? info.Type.GetGenericTypeDefinition()
            : null;
        return generic == typeof(PriorityQueue<,>) ? "is a priority queue, whose elements are not deserialized"
            : Array.IndexOf(Stacks, generic) >= 0 ? "is a stack, which is deserialized in reverse order"
            : null;
    }

    private void AddMembers(Dictionary<Type, JsonContract> known)
    {
        foreach (JsonPropertyInfo property in Info.Properties)
        {
            if (property is not { Get: { } get, IsExtensionData: false })
            {
                continue;
            }

            JsonContract? child =
                property.CustomConverter is null
                && Of(Info.Options.GetTypeInfo(property.PropertyType), known) is { MayLose: true } lossy
                    ? lossy
                    : null;
            bool isNeeded =
                !property.PropertyType.IsValueType
                && !property.IsGetNullable
                && (
                    property.IsRequired
                    || property.AssociatedParameter is { IsMemberInitializer: false, HasDefaultValue: false }
                );
            bool isUnread =
                property is { Set: null, AssociatedParameter: null }
                && IsStored(property.AttributeProvider as PropertyInfo);
            if (child is not null || isNeeded || isUnread)
            {
                Members.Add(
                    new JsonMember(NameOf(property), get, property.PropertyType, child)
                    {
                        IsNeeded = isNeeded,
                        IsUnread = isUnread,
                        IsWritten = property.ShouldSerialize,
                    }
                );
            }
        }

        if (!Info.Options.IncludeFields)
        {
            AddFields(Info.Type);
        }
    }

    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2070",
        Justification = "Generated JSON contracts reference, and so keep, every public field."
    )]
    private void AddFields(Type type)
    {
        foreach (FieldInfo field in type.GetFields(BindingFlags.Instance | BindingFlags.Public))
        {
            if (!field.IsDefined(typeof(JsonIgnoreAttribute)) && !field.IsDefined(typeof(JsonIncludeAttribute)))
            {
                Members.Add(
                    new JsonMember(field.Name, field.GetValue, field.FieldType, null)
                    {
                        IsUnread = true,
                        IsField = true,
                    }
                );
            }
        }
    }

    private static string NameOf(JsonPropertyInfo property) =>
        (property.AttributeProvider as MemberInfo)?.Name ?? property.Name;

    // A computed property does not need to be deserialized. An auto-property has a compiler-generated getter, and a
    // property that uses the field keyword has a backing field with this name.
    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2075",
        Justification = "Auto-properties are also recognized without the backing field."
    )]
    internal static bool IsStored(PropertyInfo? property) =>
        property?.GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == true
        || property?.DeclaringType?.GetField(
            $"<{property.Name}>k__BackingField",
            BindingFlags.Instance | BindingFlags.NonPublic
        )
            is not null;
}
