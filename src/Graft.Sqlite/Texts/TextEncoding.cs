using System.Buffers;
using System.Text;

namespace Graft.Sqlite;

/// <summary>How the letters of a text are stored that people bring: found out by looking at all of it, the same by each way into a cluster.</summary>
/// <param name="Encoding">Throws at bytes that it has no letter for.</param>
/// <param name="Name">What people call it.</param>
public sealed record TextEncoding(Encoding Encoding, string Name)
{
    private const int BlockBytes = 1 << 18;

    /// <summary>What a text is in unless something else is said, or seen.</summary>
    public static TextEncoding Utf8 { get; } = new(new UTF8Encoding(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true), "UTF-8");

    /// <summary>The encoding that a user has named.</summary>
    /// <param name="name">Such as <c>windows-1252</c>.</param>
    /// <exception cref="FormatException">There's none of this name; the message has some that there are.</exception>
    public static TextEncoding Named(string name)
    {
        try
        {
            return new TextEncoding(Strict(name), name);
        }
        catch (ArgumentException unknown)
        {
            throw new FormatException($"there is no encoding '{name}'; some that there are: utf-8, utf-16, windows-1252, windows-1250, windows-1251, shift_jis, gb18030", unknown);
        }
    }

    /// <summary>Looks at a file. It may be stored in one of many code pages, which don't say which they are: one is only taken if the others that are likely have the same letters.</summary>
    /// <param name="stream">All of the file; read from its beginning.</param>
    /// <param name="advice">What the user can do if it can't be known.</param>
    /// <exception cref="FormatException">It can't be known; the message has the line, and what the encodings make of it.</exception>
    public static TextEncoding Find(Stream stream, string advice)
    {
        ArgumentNullException.ThrowIfNull(stream);
        byte[] head = new byte[BlockBytes];
        stream.Position = 0;
        int count = stream.ReadAtLeast(head, head.Length, throwOnEndOfStream: false);
        if (OfMark(head.AsSpan(0, count)) is { } marked)
        {
            return marked;
        }

        stream.Position = 0;
        long wrong = FirstNotUtf8(stream);
        if (wrong < 0)
        {
            return Utf8;
        }

        stream.Position = 0;
        long line = LineOf(stream, wrong);
        stream.Position = 0;
        return CodePageGuess.Find(stream, line, advice);
    }

    internal static Encoding Strict(string name)
    {
        Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
        return Encoding.GetEncoding(name, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
    }

    // A byte-order mark, or zero bytes in the half of the bytes where UTF-16 has them for Latin letters.
    internal static TextEncoding? OfMark(ReadOnlySpan<byte> head)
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

    // Where the first byte stands that no text in UTF-8 has there; -1 if all of it is UTF-8.
    private static long FirstNotUtf8(Stream stream)
    {
        byte[] block = new byte[BlockBytes];
        int kept = 0;
        long before = 0;
        while (true)
        {
            int read = stream.Read(block, kept, block.Length - kept);
            int count = kept + read;
            int whole = read == 0 ? count : WithoutHalfLetter(block.AsSpan(0, count));
            if (!System.Text.Unicode.Utf8.IsValid(block.AsSpan(0, whole)))
            {
                return before + WholeLetters(block.AsSpan(0, whole));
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

    /// <summary>How many bytes are UTF-8, from the beginning.</summary>
    internal static int WholeLetters(ReadOnlySpan<byte> block)
    {
        int at = 0;
        while (Rune.DecodeFromUtf8(block[at..], out _, out int length) == OperationStatus.Done)
        {
            at += length;
        }

        return at;
    }

    // A letter has four bytes at most, and the first of them says how many.
    internal static int WithoutHalfLetter(ReadOnlySpan<byte> block)
    {
        for (int back = 1; back <= Math.Min(3, block.Length); back++)
        {
            byte each = block[^back];
            if (each >= 0xC0)
            {
                int length = each >= 0xF0 ? 4 : each >= 0xE0 ? 3 : 2;
                return length > back ? block.Length - back : block.Length;
            }
        }

        return block.Length;
    }

    private static long LineOf(Stream stream, long place)
    {
        byte[] block = new byte[BlockBytes];
        long line = 1;
        while (place > 0)
        {
            int read = stream.Read(block, 0, (int)Math.Min(block.Length, place));
            if (read == 0)
            {
                break;
            }

            line += block.AsSpan(0, read).Count((byte)'\n');
            place -= read;
        }

        return line;
    }
}
