using System.Buffers.Text;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Graft;

/// <summary>Formats integer results as the serializer does, without the cost of setting up a writer.</summary>
internal static class JsonInteger
{
    private const int LengthMax = 20;

    /// <summary>Returns whether a type is <c>int</c> or <c>long</c>, and is serialized as plain digits.</summary>
    internal static bool IsPlain(JsonTypeInfo type) =>
        (
            type.Converter.GetType() == JsonMetadataServices.Int32Converter.GetType()
            || type.Converter.GetType() == JsonMetadataServices.Int64Converter.GetType()
        ) && !(type.NumberHandling ?? type.Options.NumberHandling).HasFlag(JsonNumberHandling.WriteAsString);

    internal static byte[] Format(long value)
    {
        Span<byte> digits = stackalloc byte[LengthMax];
        _ = Utf8Formatter.TryFormat(value, digits, out int length);
        return digits[..length].ToArray();
    }

    /// <summary>Parses plain digits. Returns false for anything else, which the serializer must then read.</summary>
    internal static bool TryParse<T>(ReadOnlySpan<byte> json, out T value)
    {
        bool isParsed =
            Utf8Parser.TryParse(json, out long number, out int length)
            && length == json.Length
            && (typeof(T) == typeof(long) || number is >= int.MinValue and <= int.MaxValue);
        value =
            !isParsed ? default!
            : typeof(T) == typeof(long) ? (T)(object)number
            : (T)(object)(int)number;
        return isParsed;
    }
}
