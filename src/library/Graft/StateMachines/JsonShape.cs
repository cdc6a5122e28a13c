using System.Text;
using System.Text.Json;

namespace Graft;

/// <summary>The JSON that one type of a <see cref="CommandContract"/> accepts. A null shape accepts anything.</summary>
internal sealed class JsonShape
{
    internal ShapeKind Kind { get; set; }

    internal ShapeOptions Options { get; set; }

    /// <summary>The shape of the values of an array or a dictionary.</summary>
    internal JsonShape? Element { get; set; }

    /// <summary>The shape of a dictionary's keys, if they are enum names.</summary>
    internal JsonShape? Key { get; set; }

    internal List<ShapeMember> Properties { get; } = [];

    /// <summary>The name of the property that selects one of an object's <see cref="Variants"/>.</summary>
    internal string Discriminator { get; set; } = "";

    /// <summary>An object's derived types by their discriminators, or the names of an enum's values.</summary>
    internal List<ShapeMember> Variants { get; } = [];

    /// <summary>Returns the position of the property whose name the reader is at, or -1.</summary>
    /// <param name="reader">The reader.</param>
    /// <param name="expected">The position to try first, because properties are normally written in order.</param>
    internal int FindProperty(in Utf8JsonReader reader, int expected)
    {
        if (expected < Properties.Count && reader.ValueTextEquals(Properties[expected].Utf8Name))
        {
            return expected;
        }

        for (int i = 0; i < Properties.Count; i++)
        {
            if (reader.ValueTextEquals(Properties[i].Utf8Name))
            {
                return i;
            }
        }

        return Options.HasFlag(ShapeOptions.IgnoresCase) ? FindIgnoringCase(Properties, reader.GetString()!) : -1;
    }

    /// <summary>Returns the shape of the values in the array or dictionary that begins with a token.</summary>
    /// <remarks><c>ReferenceHandler.Preserve</c> wraps an array in an object, as its <c>$values</c>.</remarks>
    internal JsonShape? FindElement(JsonTokenType start) =>
        Kind == ShapeKind.Array && start == JsonTokenType.StartObject ? this : Element;

    /// <summary>Whether an enum can read a string, which is a number or a list of names.</summary>
    internal bool HasValue(string text) =>
        long.TryParse(text, provider: null, out _)
        || Array.TrueForAll(text.Split(','), name => FindIgnoringCase(Variants, name.Trim()) >= 0);

    /// <summary>Returns the shape that has the properties of the object that the reader is at.</summary>
    /// <param name="reader">A copy of the reader.</param>
    /// <param name="unknown">The object's discriminator, if it selects none of the <see cref="Variants"/>.</param>
    internal JsonShape? SelectVariant(Utf8JsonReader reader, out string? unknown)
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
                    return variant.Shape;
                }
            }

            unknown = isText ? reader.GetString() : Encoding.UTF8.GetString(reader.ValueSpan);
            break;
        }

        return this;
    }

    private static int FindIgnoringCase(List<ShapeMember> members, string name) =>
        members.FindIndex(member => string.Equals(member.Name, name, StringComparison.OrdinalIgnoreCase));
}

/// <summary>A property or a variant of a <see cref="JsonShape"/>.</summary>
internal sealed class ShapeMember(string name, JsonShape? shape = null, bool isRequired = false)
{
    internal string Name => name;

    internal byte[] Utf8Name { get; } = Encoding.UTF8.GetBytes(name);

    internal JsonShape? Shape => shape;

    internal bool IsRequired => isRequired;
}

/// <summary>The kind of a <see cref="JsonShape"/>. The values are stored in the log.</summary>
internal enum ShapeKind : byte
{
    Object = 0,
    Array = 1,
    Dictionary = 2,
    Enum = 3,
}

/// <summary>How an object's shape treats names. The values are stored in the log.</summary>
[Flags]
internal enum ShapeOptions : byte
{
    None = 0,
    IgnoresCase = 1,
    AcceptsUnknownProperties = 2,
    AcceptsUnknownVariants = 4,
}
