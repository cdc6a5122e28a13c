using System.Globalization;
using System.Text;

namespace Graft.Network;

/// <summary>
/// Decodes all text that users supply: SQL, imported rows, settings and secrets. The encoding is that of a byte order
/// mark, or else the named one, or else UTF-8. Reading throws <see cref="DecodingException"/> at invalid bytes.
/// </summary>
/// <remarks>
/// <see cref="StreamReader"/> replaces invalid bytes once it has seen a byte order mark, so two different passwords
/// could compare as equal. A NUL is refused too, because UTF-16 without a mark is usually valid UTF-8.
/// </remarks>
/// <param name="stream">The bytes. The reader doesn't close the stream.</param>
/// <param name="advice">The remedy that an error message ends with.</param>
/// <param name="named">An encoding from <see cref="Named"/>, or null for UTF-8.</param>
internal sealed class StrictTextReader(Stream stream, string advice = "save the file as UTF-8", Encoding? named = null)
    : TextReader
{
    private const int BlockBytes = 1 << 14;

    // The mark of UTF-32 starts with that of UTF-16, so the order matters.
    private static readonly Encoding[] Marked =
    [
        .. ((string[])["utf-8", "utf-32", "utf-32BE", "utf-16", "utf-16BE"]).Select(Strict),
    ];

    private readonly byte[] _bytes = new byte[BlockBytes];
    private char[] _chars = [];
    private Decoder? _decoder;
    private int _start;
    private int _end;
    private long _line = 1;
    private bool _isAtEnd;
    private uint _lastBytes;

    /// <summary>Whether a NUL is an ordinary character.</summary>
    internal bool AllowsNul { get; init; }

    /// <summary>The encoding in use, which throws on invalid bytes. Final after the first read.</summary>
    internal Encoding Encoding { get; private set; } = named ?? Marked[0];

    /// <summary>The length of the byte order mark, or zero if there is none. Final after the first read.</summary>
    internal int MarkLength { get; private set; }

    /// <summary>The display name of <see cref="Encoding"/>.</summary>
    internal string EncodingName => Encoding.WebName.Replace("utf", "UTF", StringComparison.Ordinal);

    /// <summary>Returns the encoding with a name such as <c>windows-1252</c>.</summary>
    /// <exception cref="DecodingException">The encoding is unknown.</exception>
    internal static Encoding Named(string name)
    {
        Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
        try
        {
            return Strict(name.Equals("utf8", StringComparison.OrdinalIgnoreCase) ? "utf-8" : name);
        }
        catch (Exception unknown) when (unknown is ArgumentException or NotSupportedException)
        {
            throw new DecodingException(
                $"unknown encoding '{name}'; supported encodings include utf-8, utf-16, windows-1252, windows-1250, "
                    + "windows-1251, shift_jis and gb18030"
            );
        }
    }

    /// <summary>Decodes a whole file, which may be a pipe.</summary>
    internal static string ReadFile(string path)
    {
#pragma warning disable RS0030 // Settings and credentials are the operator's files, never on a simulated disk.
        using FileStream file = File.OpenRead(path);
#pragma warning restore RS0030
        using var reader = new StrictTextReader(file);
        return reader.ReadToEnd();
    }

    /// <summary>Decodes the content of a file.</summary>
    internal static string Decode(byte[] content)
    {
        using var reader = new StrictTextReader(new MemoryStream(content));
        return reader.ReadToEnd();
    }

    /// <summary>Returns the encoding whose byte order mark the bytes start with, or null if there is none.</summary>
    internal static Encoding? FromMark(ReadOnlySpan<byte> head)
    {
        foreach (Encoding encoding in Marked)
        {
            if (head.StartsWith(encoding.Preamble))
            {
                return encoding;
            }
        }

        return null;
    }

    public override int Peek() => Fill() ? _chars[_start] : -1;

    public override int Read() => Fill() ? _chars[_start++] : -1;

    public override int Read(char[] buffer, int index, int count) => Read(buffer.AsSpan(index, count));

    public override int Read(Span<char> buffer)
    {
        int count = Fill() ? Math.Min(buffer.Length, _end - _start) : 0;
        _chars.AsSpan(_start, count).CopyTo(buffer);
        _start += count;
        return count;
    }

    /// <summary>Writes the rest of the text, and returns its number of characters.</summary>
    internal long CopyTo(TextWriter writer)
    {
        long count = 0;
        while (Fill())
        {
            writer.Write(_chars, _start, _end - _start);
            (count, _start) = (count + _end - _start, _end);
        }

        return count;
    }

    private static Encoding Strict(string name) =>
        Encoding.GetEncoding(name, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);

    // A line that is appended to a file from Windows PowerShell is valid UTF-16 if its length is even. It then reads as
    // symbols or ideographs, and one final letter of Gurmukhi.
    private static bool IsEndOfUtf8Line(uint bytes) =>
        (bytes >> 24) >= ' ' && ((bytes >> 16) & 0xFF) >= ' ' && (bytes & 0x80FF) == '\n';

    // Returns false at the end of the text.
    private bool Fill()
    {
        while (_start == _end && !_isAtEnd)
        {
            int count = stream.Read(_bytes);
            _isAtEnd = count == 0;
            ReadOnlySpan<byte> block = _decoder is null ? Begin(count) : _bytes.AsSpan(0, count);
            try
            {
                count = _decoder!.GetChars(block, _chars, flush: _isAtEnd);
            }
            catch (DecoderFallbackException invalid)
            {
                ReadOnlySpan<byte> valid = block[..Math.Clamp(invalid.Index, 0, block.Length)];
                throw Refuse(Encoding.GetEncoding(Encoding.CodePage).GetString(valid), $"is not valid {EncodingName}");
            }

            ReadOnlySpan<char> text = _chars.AsSpan(0, count);
            if (!AllowsNul && text.IndexOf('\0') is >= 0 and var nul)
            {
                throw Refuse(
                    text[..nul],
                    "contains a NUL character, so the text may be damaged, or UTF-16 without a byte order mark"
                );
            }

            foreach (byte each in block[Math.Max(0, block.Length - sizeof(uint))..])
            {
                _lastBytes = (_lastBytes << 8) | each;
            }

            if (_isAtEnd && Encoding.WebName == "utf-16" && IsEndOfUtf8Line(_lastBytes))
            {
                throw Refuse(text, "is UTF-8 text that was appended to UTF-16");
            }

            (_start, _end, _line) = (0, count, _line + text.Count('\n'));
        }

        return _start < _end;
    }

    // Chooses the encoding, and returns the first block without the mark.
    private ReadOnlySpan<byte> Begin(int count)
    {
        // A pipe may deliver a mark in parts. No mark starts with a printable character, so a short reply doesn't wait.
        if (count is > 0 and < 4 && _bytes[0] is 0 or >= 0xEF)
        {
            count += stream.ReadAtLeast(_bytes.AsSpan(count), 4 - count, throwOnEndOfStream: false);
        }

        if (FromMark(_bytes.AsSpan(0, count)) is { } marked)
        {
            (Encoding, MarkLength) = (marked, marked.Preamble.Length);
        }

        (_decoder, _chars) = (Encoding.GetDecoder(), new char[Encoding.GetMaxCharCount(BlockBytes)]);
        return _bytes.AsSpan(MarkLength..count);
    }

    private DecodingException Refuse(ReadOnlySpan<char> before, string problem) =>
        new(string.Create(CultureInfo.InvariantCulture, $"line {_line + before.Count('\n'):N0} {problem}; {advice}"));
}
