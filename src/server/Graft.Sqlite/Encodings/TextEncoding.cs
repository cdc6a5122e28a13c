using System.Buffers;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// The character encoding of a text file that a user imports. The encoding is detected from the whole file, in the same
/// way for every import path into a cluster.
/// </summary>
/// <param name="Encoding">The encoding, which throws on invalid bytes.</param>
/// <param name="Name">The display name.</param>
internal sealed record TextEncoding(Encoding Encoding, string Name)
{
    private const int BlockBytes = 1 << 18;

    /// <summary>Gets UTF-8, the default unless another encoding is specified or detected.</summary>
    public static TextEncoding Utf8 { get; } =
        new(new UTF8Encoding(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true), "UTF-8");

    /// <summary>Returns the encoding with the given name.</summary>
    /// <param name="name">An encoding name, such as <c>windows-1252</c>.</param>
    /// <exception cref="FormatException">The encoding is unknown. The message lists some valid names.</exception>
    public static TextEncoding Named(string name)
    {
        try
        {
            return new TextEncoding(Strict(name), name);
        }
        catch (ArgumentException unknown)
        {
            throw new FormatException(
                $"unknown encoding '{name}'; supported encodings include utf-8, utf-16, windows-1252, windows-1250, "
                    + "windows-1251, shift_jis and gb18030",
                unknown
            );
        }
    }

    /// <summary>
    /// Detects the encoding of a file. A file does not record its code page, so one is chosen only if the other likely
    /// code pages give the same characters.
    /// </summary>
    /// <param name="stream">The whole file, which is read from its start.</param>
    /// <param name="advice">A suggestion to include in the error message if the encoding cannot be determined.</param>
    /// <exception cref="FormatException">
    /// The encoding cannot be determined. The message gives the line number, and the text as decoded by different
    /// encodings.
    /// </exception>
    public static TextEncoding Find(Stream stream, string advice)
    {
        ArgumentNullException.ThrowIfNull(stream);
        byte[] head = new byte[BlockBytes];
        stream.Position = 0;
        int count = stream.ReadAtLeast(head, head.Length, throwOnEndOfStream: false);
        if (FromByteOrderMark(head.AsSpan(0, count)) is { } marked)
        {
            return marked;
        }

        stream.Position = 0;
        long invalidOffset = FirstNotUtf8(stream);
        if (invalidOffset < 0)
        {
            return Utf8;
        }

        stream.Position = 0;
        long line = LineOf(stream, invalidOffset);
        stream.Position = 0;
        return CodePageGuess.Find(stream, line, advice);
    }

    internal static Encoding Strict(string name)
    {
        Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
        return Encoding.GetEncoding(name, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
    }

    // Detects a byte order mark, or zeros in every other byte, as UTF-16 has for Latin letters.
    internal static TextEncoding? FromByteOrderMark(ReadOnlySpan<byte> head)
    {
        if (head.StartsWith((ReadOnlySpan<byte>)[0xFF, 0xFE, 0, 0]))
        {
            return new TextEncoding(Strict("utf-32"), "UTF-32");
        }

        if (head.StartsWith((ReadOnlySpan<byte>)[0xFF, 0xFE]))
        {
            return new TextEncoding(Strict("utf-16"), "UTF-16");
        }

        if (head.StartsWith((ReadOnlySpan<byte>)[0xFE, 0xFF]))
        {
            return new TextEncoding(Strict("utf-16BE"), "UTF-16");
        }

        int pairs = Math.Min(head.Length, 4096) / 2;
        int low = 0;
        int high = 0;
        for (int pair = 0; pair < pairs; pair++)
        {
            low += head[pair * 2] == 0 ? 1 : 0;
            high += head[(pair * 2) + 1] == 0 ? 1 : 0;
        }

        return pairs == 0 || head[0] == head[1] ? null
            : high * 2 > pairs && low == 0 ? new TextEncoding(Strict("utf-16"), "UTF-16")
            : low * 2 > pairs && high == 0 ? new TextEncoding(Strict("utf-16BE"), "UTF-16")
            : null;
    }

    // Returns the offset of the first byte that is invalid in UTF-8; -1 if the whole stream is valid.
    private static long FirstNotUtf8(Stream stream)
    {
        byte[] block = new byte[BlockBytes];
        int kept = 0;
        long before = 0;
        while (true)
        {
            int read = stream.Read(block, kept, block.Length - kept);
            int count = kept + read;
            int whole = read == 0 ? count : CompleteLength(block.AsSpan(0, count));
            if (!System.Text.Unicode.Utf8.IsValid(block.AsSpan(0, whole)))
            {
                return before + ValidUtf8Length(block.AsSpan(0, whole));
            }

            if (read == 0)
            {
                return -1;
            }

            before += whole;
            kept = count - whole;
            block.AsSpan(whole, kept).CopyTo(block);
        }
    }

    /// <summary>Returns the length of the longest valid UTF-8 prefix.</summary>
    internal static int ValidUtf8Length(ReadOnlySpan<byte> block)
    {
        int at = 0;
        while (Rune.DecodeFromUtf8(block[at..], out _, out int length) == OperationStatus.Done)
        {
            at += length;
        }

        return at;
    }

    // Returns the length without an incomplete last character. A character has at most four bytes, and its first byte
    // gives the count.
    internal static int CompleteLength(ReadOnlySpan<byte> block)
    {
        for (int back = 1; back <= Math.Min(3, block.Length); back++)
        {
            byte each = block[^back];
            if (each >= 0xC0)
            {
                int length =
                    each >= 0xF0 ? 4
                    : each >= 0xE0 ? 3
                    : 2;
                return length > back ? block.Length - back : block.Length;
            }
        }

        return block.Length;
    }

    private static long LineOf(Stream stream, long offset)
    {
        byte[] block = new byte[BlockBytes];
        long line = 1;
        while (offset > 0)
        {
            int read = stream.Read(block, 0, (int)Math.Min(block.Length, offset));
            if (read == 0)
            {
                break;
            }

            line += block.AsSpan(0, read).Count((byte)'\n');
            offset -= read;
        }

        return line;
    }
}
