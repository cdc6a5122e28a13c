using System.Text;
using System.Text.Json;

namespace Graft;

/// <summary>The JSON that one type of a <see cref="CommandContract"/> accepts. A null shape accepts anything.</summary>
internal sealed class JsonShape
{
    internal ShapeKind Kind { get; set; }

    /// <summary>The type that values are read as, or none in a contract of release 0.6.0.</summary>
    internal JsonTypes Type { get; set; }

    /// <summary>The name of the type in code, for messages.</summary>
    internal string Name { get; set; } = "";

    internal ShapeOptions Options { get; set; }

    /// <summary>The values of an array or a dictionary.</summary>
    internal ShapeMember Element { get; set; } = ShapeMember.Any;

    /// <summary>The keys of a dictionary.</summary>
    internal ShapeMember Key { get; set; } = ShapeMember.Any;

    internal List<ShapeMember> Properties { get; } = [];

    /// <summary>The name of the property that selects one of an object's <see cref="Variants"/>.</summary>
    internal string Discriminator { get; set; } = "";

    /// <summary>
    /// An object's derived types by their discriminators, a union's cases by <see cref="CaseOf"/>, or the strings that
    /// an enum can read.
    /// </summary>
    internal List<ShapeMember> Variants { get; } = [];

    /// <summary>An enum's members. Flags that only combine other members are omitted.</summary>
    internal List<EnumValue> Numbers { get; } = [];

    /// <summary>The properties, kinds and enum members that the type declares as removed.</summary>
    internal List<string> Removed { get; } = [];

    /// <summary>Returns the name of the union case that begins with a token.</summary>
    internal static string CaseOf(JsonTokenType token) =>
        token switch
        {
            JsonTokenType.StartObject => "object",
            JsonTokenType.StartArray => "array",
            JsonTokenType.String => "string",
            JsonTokenType.Number => "number",
            _ => "boolean",
        };

    internal bool Has(ShapeOptions option) => (Options & option) != 0;

    internal bool IsRemoved(string name) => Removed.Contains(name, StringComparer.OrdinalIgnoreCase);

    /// <summary>Returns the position of the property whose name the reader is at, or -1.</summary>
    /// <param name="reader">The reader.</param>
    /// <param name="expected">The position to try first, because properties are normally written in order.</param>
    internal int FindProperty(in Utf8JsonReader reader, int expected)
    {
        if (expected < Properties.Count && reader.ValueTextEquals(Properties[expected].Utf8Name))
        {
            return expected;
        }

        int position = IndexOf(Properties, reader);
        return position < 0 && Has(ShapeOptions.IgnoresCase) ? FindProperty(reader.GetString()!) : position;
    }

    /// <summary>Returns the position of a property, or -1.</summary>
    internal int FindProperty(string name) => IndexOf(Properties, name, Has(ShapeOptions.IgnoresCase));

    internal ShapeMember? FindVariant(string name) =>
        IndexOf(Variants, name, ignoresCase: Kind == ShapeKind.Enum) is >= 0 and int at ? Variants[at] : null;

    /// <summary>Returns the variant that is named exactly like the string that the reader is at.</summary>
    internal ShapeMember? FindVariant(in Utf8JsonReader reader) =>
        IndexOf(Variants, reader) is >= 0 and int at ? Variants[at] : null;

    /// <summary>Returns the shape of the values in the array or dictionary that begins with a token.</summary>
    /// <remarks><c>ReferenceHandler.Preserve</c> wraps an array in an object, as its <c>$values</c>.</remarks>
    internal JsonShape? FindElement(JsonTokenType start) =>
        Kind == ShapeKind.Array && start == JsonTokenType.StartObject ? this : Element.Shape;

    /// <summary>Returns the derived type of the object that the reader is at, or null if it selects none.</summary>
    /// <param name="reader">A copy of the reader.</param>
    /// <param name="unknown">The object's discriminator, if it selects none of the <see cref="Variants"/>.</param>
    internal ShapeMember? SelectVariant(Utf8JsonReader reader, out string? unknown)
    {
        unknown = null;
        while (Variants.Count > 0 && reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (!reader.ValueTextEquals(Discriminator))
            {
                reader.Skip();
                continue;
            }

            reader.Read();
            bool isText = reader.TokenType == JsonTokenType.String;
            foreach (ShapeMember variant in Variants)
            {
                if (
                    isText ? reader.ValueTextEquals(variant.Utf8Name) : reader.ValueSpan.SequenceEqual(variant.Utf8Name)
                )
                {
                    return variant;
                }
            }

            unknown = isText ? reader.GetString() : Encoding.UTF8.GetString(reader.ValueSpan);
            break;
        }

        return null;
    }

    /// <summary>Names a member of this type in a message.</summary>
    internal string Describe(string noun, string name) =>
        Name.Length == 0 ? $"the {noun} '{name}'" : $"the {noun} '{name}' of {Name}";

    private static int IndexOf(List<ShapeMember> members, in Utf8JsonReader reader)
    {
        for (int i = 0; i < members.Count; i++)
        {
            if (reader.ValueTextEquals(members[i].Utf8Name))
            {
                return i;
            }
        }

        return -1;
    }

    private static int IndexOf(List<ShapeMember> members, string name, bool ignoresCase)
    {
        StringComparison comparison = ignoresCase ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        for (int i = 0; i < members.Count; i++)
        {
            if (string.Equals(members[i].Name, name, comparison))
            {
                return i;
            }
        }

        return -1;
    }
}

/// <summary>A property, a variant, or the keys or elements of a <see cref="JsonShape"/>.</summary>
internal sealed class ShapeMember(string name, JsonShape? shape = null, bool isRequired = false)
{
    /// <summary>Keys or elements of unknown shape.</summary>
    internal static readonly ShapeMember Any = new("");

    internal string Name => name;

    internal byte[] Utf8Name { get; } = Encoding.UTF8.GetBytes(name);

    internal JsonShape? Shape => shape;

    /// <summary>Whether a command must contain the property, because it has no constant default.</summary>
    internal bool IsRequired => isRequired;

    internal NullHandling Nulls { get; init; }

    /// <summary>Whether the property's value is discarded, as that of a computed or a removed property is.</summary>
    internal bool IsIgnored { get; init; }

    /// <summary>The JSON of the value that the property has if a command omits it, or null.</summary>
    internal string? Default { get; set; }

    /// <summary>Whether an initializer may give the property any value, so that commands must contain it.</summary>
    internal bool HasUnknownDefault { get; set; }
}

/// <summary>A member of an enum.</summary>
/// <param name="Number">The number. That of an unsigned enum is reinterpreted as signed.</param>
/// <param name="Name">The name, which for a renamed member is the original one.</param>
internal readonly record struct EnumValue(long Number, string Name);

/// <summary>The kind of a <see cref="JsonShape"/>. The values are stored in the log.</summary>
internal enum ShapeKind : byte
{
    Object = 0,
    Array = 1,
    Dictionary = 2,
    Enum = 3,
    Scalar = 4,
    Union = 5,
}

/// <summary>The options of a <see cref="JsonShape"/>. The values are stored in the log.</summary>
[Flags]
internal enum ShapeOptions : byte
{
    None = 0,
    IgnoresCase = 1,
    AcceptsUnknownProperties = 2,
    AcceptsUnknownVariants = 4,
    IsAbstract = 8,
    ReadsQuotedNumbers = 16,
    IsFlags = 32,
    RejectsNumbers = 64,
    PreservesReferences = 128,
}

/// <summary>Whether a <see cref="ShapeMember"/> may be null.</summary>
internal enum NullHandling
{
    Unknown,
    Allowed,

    /// <summary>A reference that is declared non-nullable. The serializer reads null anyway.</summary>
    Unexpected,

    Unreadable,
}
