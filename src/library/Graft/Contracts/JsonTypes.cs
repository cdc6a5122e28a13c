using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text.Json;

namespace Graft;

/// <summary>A set of types that JSON values are read as. The names and values are stored.</summary>
[Flags]
internal enum JsonTypes : ulong
{
    None = 0,
    Object = 1UL << 0,
    Union = 1UL << 1,
    Enum = 1UL << 2,
    List = 1UL << 3,
    Set = 1UL << 4,
    SortedSet = 1UL << 5,
    Stack = 1UL << 6,
    Dictionary = 1UL << 7,
    SortedDictionary = 1UL << 8,
    Boolean = 1UL << 9,
    SByte = 1UL << 10,
    Byte = 1UL << 11,
    Int16 = 1UL << 12,
    UInt16 = 1UL << 13,
    Int32 = 1UL << 14,
    UInt32 = 1UL << 15,
    Int64 = 1UL << 16,
    UInt64 = 1UL << 17,
    Int128 = 1UL << 18,
    UInt128 = 1UL << 19,
    Half = 1UL << 20,
    Single = 1UL << 21,
    Double = 1UL << 22,
    Decimal = 1UL << 23,
    Char = 1UL << 24,
    String = 1UL << 25,
    Guid = 1UL << 26,
    DateTime = 1UL << 27,
    DateTimeOffset = 1UL << 28,
    DateOnly = 1UL << 29,
    TimeOnly = 1UL << 30,
    TimeSpan = 1UL << 31,
    Uri = 1UL << 32,
    Version = 1UL << 33,
    Bytes = 1UL << 34,
}

/// <summary>Determines which types give a JSON value the same meaning.</summary>
/// <remarks>
/// Being able to read a value is not enough. A <c>float</c> and a <c>double</c> round 0.1 differently, and a set drops
/// the duplicates of a list.
/// </remarks>
internal static class EquivalentTypes
{
    internal const JsonTypes All = (JsonTypes)ulong.MaxValue;
    internal const JsonTypes Arrays = JsonTypes.List | JsonTypes.Set | JsonTypes.SortedSet | JsonTypes.Stack;
    internal const JsonTypes Dictionaries = JsonTypes.Dictionary | JsonTypes.SortedDictionary;

    private const JsonTypes Fractions = JsonTypes.Half | JsonTypes.Single | JsonTypes.Double | JsonTypes.Decimal;

    private static readonly SearchValues<byte> GuidDigits = SearchValues.Create("0123456789abcdef-"u8);

    // The integers that each type represents exactly.
    private static readonly (JsonTypes Type, Int128 Min, Int128 Max)[] Ranges =
    [
        (JsonTypes.SByte, sbyte.MinValue, sbyte.MaxValue),
        (JsonTypes.Byte, 0, byte.MaxValue),
        (JsonTypes.Int16, short.MinValue, short.MaxValue),
        (JsonTypes.UInt16, 0, ushort.MaxValue),
        (JsonTypes.Int32, int.MinValue, int.MaxValue),
        (JsonTypes.UInt32, 0, uint.MaxValue),
        (JsonTypes.Int64, long.MinValue, long.MaxValue),
        (JsonTypes.UInt64, 0, ulong.MaxValue),
        (JsonTypes.Int128, Int128.MinValue, Int128.MaxValue),
        (JsonTypes.UInt128, 0, Int128.MaxValue),
        (JsonTypes.Enum, long.MinValue, ulong.MaxValue),
        (JsonTypes.Half, -(1 << 11), 1 << 11),
        (JsonTypes.Single, -(1 << 24), 1 << 24),
        (JsonTypes.Double, -(1L << 53), 1L << 53),
        (JsonTypes.Decimal, (Int128)decimal.MinValue, (Int128)decimal.MaxValue),
    ];

    internal static bool IsNumber(JsonTypes type) => type is >= JsonTypes.SByte and <= JsonTypes.Decimal;

    /// <summary>Returns the types that read a scalar as its shape does, or none if the shape can't read it.</summary>
    internal static JsonTypes Of(JsonTokenType token, ReadOnlySpan<byte> text, JsonShape shape)
    {
        JsonTypes type = shape.Type;
        bool isKey = token == JsonTokenType.PropertyName;
        if (IsNumber(type))
        {
            bool isQuoted = token == JsonTokenType.String && shape.Has(ShapeOptions.ReadsQuotedNumbers);
            return token == JsonTokenType.Number || isQuoted || isKey ? OfNumber(text, type) : JsonTypes.None;
        }

        if (type == JsonTypes.Boolean)
        {
            return token is JsonTokenType.True or JsonTokenType.False || isKey ? type : JsonTypes.None;
        }

        return token != JsonTokenType.String && !isKey ? JsonTypes.None
            : type == JsonTypes.Char || (type == JsonTypes.String && text.Length == 1)
                ? JsonTypes.Char | JsonTypes.String
            : type is JsonTypes.Guid or JsonTypes.String && IsGuid(text) ? JsonTypes.Guid | JsonTypes.String
            : type;
    }

    /// <summary>Returns the types that represent an integer exactly.</summary>
    internal static JsonTypes OfInteger(Int128 value)
    {
        JsonTypes types = JsonTypes.None;
        foreach ((JsonTypes type, Int128 min, Int128 max) in Ranges)
        {
            types |= value >= min && value <= max ? type : JsonTypes.None;
        }

        return types;
    }

    /// <summary>Returns the types that can replace a type, whatever values it had.</summary>
    internal static JsonTypes OfAllValues(JsonTypes type)
    {
        if (!IsNumber(type) || (type & Fractions) != 0 || type == JsonTypes.UInt128)
        {
            return type is JsonTypes.Char or JsonTypes.Guid ? type | JsonTypes.String : type;
        }

        (_, Int128 min, Int128 max) = Array.Find(Ranges, range => range.Type == type);
        return OfInteger(min) & OfInteger(max);
    }

    internal static bool TryParseInteger(ReadOnlySpan<byte> text, out Int128 value)
    {
        // Parsing 128 bits is much slower.
        if (Utf8Parser.TryParse(text, out long small, out int length) && length == text.Length)
        {
            value = small;
            return true;
        }

        return Int128.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out value);
    }

    private static JsonTypes OfNumber(ReadOnlySpan<byte> text, JsonTypes type)
    {
        if (TryParseInteger(text, out Int128 value) && OfInteger(value) is var exact && (exact & type) != 0)
        {
            return exact;
        }

        bool isLarge = type == JsonTypes.UInt128 && UInt128.TryParse(text, CultureInfo.InvariantCulture, out _);
        return isLarge ? type : type & Fractions;
    }

    // Only the form that a Guid is written in, because another form would be normalized.
    private static bool IsGuid(ReadOnlySpan<byte> text) =>
        text.Length == 36 && !text.ContainsAnyExcept(GuidDigits) && Utf8Parser.TryParse(text, out Guid _, out _);
}
