using System.Text;

namespace Graft.Network;

/// <summary>Strictly decodes a file that contains passwords, tokens or secrets.</summary>
/// <remarks>
/// The framework's readers replace invalid bytes with U+FFFD, so two passwords that differ only in invalid bytes would
/// compare as equal.
/// </remarks>
internal static class SecretBytes
{
    /// <summary>Decodes the bytes as UTF-8, or as UTF-16 or UTF-32 if a byte order mark indicates so.</summary>
    /// <exception cref="FormatException">
    /// The bytes are invalid in that encoding. The message does not reveal them.
    /// </exception>
    internal static string Read(ReadOnlySpan<byte> bytes)
    {
        (string name, int bomLength) = bytes switch
        {
            [0xEF, 0xBB, 0xBF, ..] => ("UTF-8", 3),
            [0xFF, 0xFE, 0, 0, ..] => ("UTF-32", 4),
            [0, 0, 0xFE, 0xFF, ..] => ("UTF-32BE", 4),
            [0xFF, 0xFE, ..] => ("UTF-16", 2),
            [0xFE, 0xFF, ..] => ("UTF-16BE", 2),
            _ => ("UTF-8", 0),
        };
        try
        {
            return Encoding
                .GetEncoding(name, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback)
                .GetString(bytes[bomLength..]);
        }
        catch (DecoderFallbackException exception)
        {
            throw new FormatException($"The file is not valid {name}. Save it as UTF-8.", exception);
        }
    }
}
