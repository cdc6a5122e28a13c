using System.Net.Http.Headers;
using System.Text;
using System.Text.Unicode;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Decodes SQL text that isn't in UTF-8. The encoding is detected from a byte order mark or from zero bytes between
/// characters, and otherwise taken from the charset in <c>Content-Type</c>.
/// </summary>
/// <remarks>
/// The charset is used only if the text isn't valid UTF-8, because some clients declare a charset that they don't use.
/// For loads without a declared charset, the encoding is detected as in <c>graft import</c>. Ordinary application
/// requests get no such detection.
/// </remarks>
internal static class SqlEncoding
{
    private const int HeadBytes = 4;

    /// <summary>Like <see cref="Read"/>, but doesn't copy plain UTF-8. A string would be twice as large.</summary>
    internal static SqlStatement ReadStatement(ReadOnlyMemory<byte> body, string? contentType) =>
        Utf8.IsValid(body.Span) && !body.Span.Contains((byte)0) && !body.Span.StartsWith(Encoding.UTF8.Preamble)
            ? SqlStatement.FromUtf8(body)
            : new SqlStatement(Read(body, contentType));

    /// <summary>Decodes SQL text that is entirely in memory.</summary>
    /// <param name="body">The encoded text.</param>
    /// <param name="contentType">The request's Content-Type.</param>
    /// <param name="isLoaded">
    /// Whether the text may be a user's file. If so, the code page is detected from the content when unambiguous.
    /// </param>
    /// <exception cref="RequestRefusedException">
    /// The text can't be decoded. The message gives the line and a remedy.
    /// </exception>
    internal static string Read(ReadOnlyMemory<byte> body, string? contentType, bool isLoaded = false)
    {
        ReadOnlySpan<byte> bytes = body.Span;
        Encoding? encoding = OfText(bytes);
        if (encoding is null && !Utf8.IsValid(bytes))
        {
            using var stream = new MemoryStream(body.ToArray());
            encoding = OfHeader(contentType) ?? (isLoaded ? DetectFromContent(stream) : null);
        }

        if (encoding is null)
        {
            return SqlTextCheck.Read(bytes);
        }

        try
        {
            return SqlTextCheck.WithoutZeros(encoding.GetString(bytes[BomLengthOf(bytes, encoding)..]));
        }
        catch (DecoderFallbackException exception)
        {
            throw Refused(encoding, exception);
        }
    }

    /// <summary>Transcodes a file from another encoding to UTF-8.</summary>
    /// <param name="text">The file.</param>
    /// <param name="contentType">The request's Content-Type.</param>
    /// <param name="newFile">Returns a path for the converted file.</param>
    /// <param name="cancellation">Cancels the conversion.</param>
    /// <returns>
    /// A temporary file that is deleted when the stream closes, or null if the text is already UTF-8.
    /// </returns>
    /// <exception cref="RequestRefusedException">
    /// The encoding can't be determined, or the text isn't valid in that encoding.
    /// </exception>
    internal static async Task<FileStream?> ConvertAsync(
        Stream text,
        string? contentType,
        Func<string> newFile,
        CancellationToken cancellation
    )
    {
        byte[] head = new byte[HeadBytes];
        text.Position = 0;
        int count = await text.ReadAtLeastAsync(head, head.Length, throwOnEndOfStream: false, cancellation);
        Encoding? encoding = OfText(head.AsSpan(0, count))
            ?? (await IsUtf8Async(text, cancellation) ? null : OfHeader(contentType) ?? DetectFromContent(text));
        if (encoding is null)
        {
            return null;
        }

        var converted = new FileStream(
            newFile(),
            FileMode.CreateNew,
            FileAccess.ReadWrite,
            FileShare.None,
            bufferSize: 0,
            FileOptions.DeleteOnClose
        );
        try
        {
            text.Position = BomLengthOf(head.AsSpan(0, count), encoding);
            await using Stream read = Encoding.CreateTranscodingStream(
                text,
                encoding,
                new UTF8Encoding(encoderShouldEmitUTF8Identifier: false),
                leaveOpen: true
            );
            await read.CopyToAsync(converted, cancellation);
            return converted;
        }
        catch (Exception failed)
        {
            await converted.DisposeAsync();
            if (failed is DecoderFallbackException decodingError)
            {
                throw Refused(encoding, decodingError);
            }

            throw;
        }
    }

    private static async Task<bool> IsUtf8Async(Stream text, CancellationToken cancellation)
    {
        try
        {
            await SqlTextCheck.MeasureAsync(text, cancellation);
            return true;
        }
        catch (RequestRefusedException)
        {
            return false;
        }
    }

    private static Encoding? OfText(ReadOnlySpan<byte> start) =>
        start switch
        {
            [0xFF, 0xFE, 0, 0, ..] => Strict("utf-32"),
            [0, 0, 0xFE, 0xFF, ..] => Strict("utf-32BE"),
            [0xFF, 0xFE, ..] or [not 0, 0, not 0, 0, ..] => Strict("utf-16"),
            [0xFE, 0xFF, ..] or [0, not 0, 0, not 0, ..] => Strict("utf-16BE"),
            _ => null,
        };

    private static Encoding? OfHeader(string? contentType) =>
        MediaTypeHeaderValue.TryParse(contentType, out MediaTypeHeaderValue? type)
        && type.CharSet?.Trim('"') is { Length: > 0 } name
        && !name.Equals("utf-8", StringComparison.OrdinalIgnoreCase)
            ? Strict(name)
            : null;

    private static Encoding DetectFromContent(Stream text)
    {
        try
        {
            return TextEncoding
                .Find(text, "specify the encoding, for example Content-Type: text/plain; charset=windows-1252")
                .Encoding;
        }
        catch (FormatException exception)
        {
            throw new RequestRefusedException(exception.Message);
        }
    }

    // Returns an encoding that throws on invalid bytes.
    private static Encoding Strict(string name)
    {
        try
        {
            return TextEncoding.Named(name).Encoding;
        }
        catch (FormatException unknown)
        {
            throw new RequestRefusedException($"Content-Type: {unknown.Message}");
        }
    }

    private static int BomLengthOf(ReadOnlySpan<byte> start, Encoding encoding) =>
        encoding.GetPreamble() is { Length: > 0 } mark && start.StartsWith(mark) ? mark.Length : 0;

    private static RequestRefusedException Refused(Encoding encoding, DecoderFallbackException exception) =>
        new($"the SQL text is not valid {encoding.WebName}: {exception.Message}");
}
