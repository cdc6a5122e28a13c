using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;

namespace Graft;

/// <summary>Encodes bytes in JSON: as a string if they are valid UTF-8, otherwise as base64.</summary>
internal static class ExternalText
{
    private const string Base64 = "base64";

    /// <summary>Writer options that omit HTML-safe escaping. The decoded strings are the same.</summary>
    internal static JsonWriterOptions Plain { get; } = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>
    /// Writes the bytes as the property <paramref name="name"/>, or as the property "base64" if they are not text.
    /// </summary>
    internal static void Write(Utf8JsonWriter json, string name, ReadOnlySpan<byte> bytes, bool isText = true)
    {
        if (isText && Utf8.IsValid(bytes))
        {
            json.WriteString(name, bytes);
        }
        else
        {
            json.WriteBase64String(Base64, bytes);
        }
    }

    /// <summary>
    /// Reads bytes from the string property <paramref name="name"/>, or else from the property "base64".
    /// </summary>
    internal static bool TryRead(JsonElement element, string name, out byte[] bytes, out bool isText)
    {
        isText = element.TryGetProperty(name, out JsonElement text) && text.ValueKind == JsonValueKind.String;
        if (isText)
        {
            bytes = Encoding.UTF8.GetBytes(text.GetString()!);
            return true;
        }

        bytes = [];
        return element.TryGetProperty(Base64, out JsonElement base64)
            && base64.ValueKind == JsonValueKind.String
            && base64.TryGetBytesFromBase64(out bytes!);
    }

    /// <summary>Returns the length of the longest prefix that fits the limit without splitting a character.</summary>
    internal static int LengthOfText(ReadOnlySpan<byte> text, int lengthMax)
    {
        int length = Math.Min(text.Length, lengthMax);
        while (length < text.Length && (text[length] & 0xC0) == 0x80)
        {
            length--;
        }

        return length;
    }
}
