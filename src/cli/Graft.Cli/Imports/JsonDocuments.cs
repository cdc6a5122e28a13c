using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Graft.Cli;

/// <summary>Reads the JSON values of a file: one per line, or any number of indented ones.</summary>
internal sealed partial class JsonDocuments(TextSource source)
{
    private bool _hasOneValuePerLine = true;

    /// <summary>Whether a <c>NaN</c> was read as null.</summary>
    internal bool HasNaN { get; private set; }

    /// <summary>Returns each value with its first line. A value is valid until the next one is read.</summary>
    /// <exception cref="FormatException">The text isn't JSON.</exception>
    internal IEnumerable<(long Line, JsonElement Root)> Read()
    {
        using StreamReader text = source.OpenText();
        bool isFirst = true;
        for (long line = 1; text.ReadLine() is { } each; line++)
        {
            if (string.IsNullOrWhiteSpace(each))
            {
                continue;
            }

            // JSON Lines are read one at a time, because such a file can be larger than the memory.
            bool continues = isFirst && each.AsSpan().Trim() is [.., '{' or '[' or ',' or ':'] or ['[', ..];
            byte[] json = Encoding.UTF8.GetBytes(ToStandard(continues ? $"{each}\n{text.ReadToEnd()}" : each));
            (long current, int counted) = (line, 0);
            for (int at = SkipSpace(json, 0); at < json.Length; at = SkipSpace(json, at))
            {
                (current, counted) = (current + json.AsSpan(counted..at).Count((byte)'\n'), at);
                using JsonDocument document = (continues ? null : TryParseLine(json, ref at))
                    ?? Parse(json, ref at, current);
                yield return (current, document.RootElement);
            }

            isFirst = false;
        }
    }

    private static int SkipSpace(byte[] json, int at) =>
        json.AsSpan(at).IndexOfAnyExcept(" \t\r\n"u8) is >= 0 and var length ? at + length : json.Length;

    // Parse reads a value twice, the first time to find its end.
    private JsonDocument? TryParseLine(byte[] json, ref int at)
    {
        if (!_hasOneValuePerLine)
        {
            return null;
        }

        try
        {
            var document = JsonDocument.Parse(json.AsMemory(at));
            at = json.Length;
            return document;
        }
        catch (JsonException)
        {
            _hasOneValuePerLine = false;
            return null;
        }
    }

    private static JsonDocument Parse(byte[] json, ref int at, long line)
    {
        try
        {
            var reader = new Utf8JsonReader(json.AsSpan(at));
            reader.Read();
            reader.Skip();
            int start = at;
            at += (int)reader.BytesConsumed;
            return JsonDocument.Parse(json.AsMemory(start..at));
        }
        catch (JsonException invalid)
        {
            const int ShownBytes = 20;
            ReadOnlySpan<byte> rest = json.AsSpan(at);
            for (long skipped = 0; skipped < invalid.LineNumber; skipped++)
            {
                rest = rest[(rest.IndexOf((byte)'\n') + 1)..];
            }

            rest = rest[(int)Math.Min(rest.Length, invalid.BytePositionInLine ?? 0)..];
            string shown = Encoding.UTF8.GetString(rest[..Math.Min(rest.Length, ShownBytes)]).Split('\r', '\n')[0];
            throw new FormatException(
                $"line {Words.Number(line + (invalid.LineNumber ?? 0))} is not valid JSON"
                    + (
                        rest.IsEmpty
                            ? ", because it ends inside a value; the file may be truncated"
                            : $" at '{TextTable.Clean(shown)}'; check for a comment, a single quote, a missing or "
                                + "surplus comma, or more than 64 levels of nesting"
                    ),
                invalid
            );
        }
    }

    // Python's json module writes NaN and Infinity (https://docs.python.org/3/library/json.html).
    private string ToStandard(string json) =>
        json.Contains("NaN", StringComparison.Ordinal) || json.Contains("Infinity", StringComparison.Ordinal)
            ? StringOrNonFinite()
                .Replace(json, match =>
                {
                    HasNaN |= match.Value == "NaN";
                    return match.Value switch
                    {
                        "NaN" => "null",
                        "Infinity" => "9e999",
                        var text => text,
                    };
                })
            : json;

    // The closing quote is optional, so an unterminated string is scanned only once.
    [GeneratedRegex(
        """
            "(?>[^"\\]+|\\.)*"?|NaN|Infinity
            """,
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: -1
    )]
    private static partial Regex StringOrNonFinite();
}
