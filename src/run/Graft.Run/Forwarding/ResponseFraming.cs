using System.Globalization;
using System.Text;

namespace Graft.Run;

/// <summary>Finds the end of one HTTP/1.1 response, including its interim responses (RFC 9112, section 6.3).</summary>
/// <remarks>
/// The request must not be a <c>HEAD</c>. If the framing is invalid or ambiguous, the response is assumed to last until
/// the connection closes, so that it is never complete here while the HTTP client still expects a part of it.
/// </remarks>
internal sealed class ResponseFraming
{
    // Longer lines are truncated. The lines that determine the framing are normally much shorter.
    private const int LineBytesMax = 128;

    private readonly byte[] _line = new byte[LineBytesMax];
    private int _lineBytes;
    private Part _part;
    private int _status;
    private bool _isChunked;
    private bool _hasLength;
    private long _remaining;

    private enum Part
    {
        StatusLine,
        Headers,
        Data,
        ChunkSize,
        ChunkEnd,
        Trailers,
        Complete,
        UntilClose,
    }

    /// <summary>Consumes the next bytes, and returns whether the response ends exactly at their end.</summary>
    internal bool Advance(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty && _part != Part.UntilClose)
        {
            if (_part == Part.Complete)
            {
                _part = Part.UntilClose;
            }
            else
            {
                bytes = bytes[(_part == Part.Data ? SkipData(bytes.Length) : ReadLine(bytes))..];
            }
        }

        return _part == Part.Complete;
    }

    private int SkipData(int available)
    {
        int count = (int)Math.Min(_remaining, available);
        _remaining -= count;
        if (_remaining == 0)
        {
            _part = _isChunked ? Part.ChunkEnd : Part.Complete;
        }

        return count;
    }

    private int ReadLine(ReadOnlySpan<byte> bytes)
    {
        int end = bytes.IndexOf((byte)'\n');
        int kept = Math.Min(end < 0 ? bytes.Length : end, LineBytesMax - _lineBytes);
        bytes[..kept].CopyTo(_line.AsSpan(_lineBytes));
        _lineBytes += kept;
        if (end < 0)
        {
            return bytes.Length;
        }

        ReadOnlySpan<byte> line = _line.AsSpan(0, _lineBytes);
        line = line.EndsWith((byte)'\r') ? line[..^1] : line;
        _part = _part switch
        {
            Part.StatusLine => ParseStatus(line),
            Part.Headers => line.IsEmpty ? EndHeaders() : ParseHeader(line),
            Part.ChunkSize => ParseChunkSize(line),
            Part.ChunkEnd => line.IsEmpty ? Part.ChunkSize : Part.UntilClose,
            _ => line.IsEmpty ? Part.Complete : Part.Trailers,
        };
        _lineBytes = 0;
        return end + 1;
    }

    private Part ParseStatus(ReadOnlySpan<byte> line)
    {
        (_isChunked, _hasLength) = (false, false);
        int start = "HTTP/1.1 "u8.Length;
        return
            line.StartsWith("HTTP/1."u8)
            && line.Length >= start + 3
            && int.TryParse(line.Slice(start, 3), NumberStyles.None, CultureInfo.InvariantCulture, out _status)
            ? Part.Headers
            : Part.UntilClose;
    }

    private Part ParseHeader(ReadOnlySpan<byte> line)
    {
        // Leading whitespace continues the previous header (section 5.2).
        int colon = line.IndexOf((byte)':');
        if (colon < 0 || line[0] is (byte)' ' or (byte)'\t')
        {
            return Part.UntilClose;
        }

        ReadOnlySpan<byte> name = line[..colon].TrimEnd(" \t"u8);
        ReadOnlySpan<byte> value = line[(colon + 1)..].Trim(" \t"u8);
        bool isLength = Ascii.EqualsIgnoreCase(name, "Content-Length"u8);
        if (!isLength && !Ascii.EqualsIgnoreCase(name, "Transfer-Encoding"u8))
        {
            return Part.Headers;
        }

        bool isRepeated = _hasLength || _isChunked;
        _hasLength = isLength && TryParseLength(value, NumberStyles.None);
        _isChunked = !isLength && Ascii.EqualsIgnoreCase(value, "chunked"u8);
        return !isRepeated && (_hasLength || _isChunked) ? Part.Headers : Part.UntilClose;
    }

    private Part EndHeaders() =>
        _status switch
        {
            101 => Part.UntilClose,
            >= 100 and < 200 => Part.StatusLine,
            204 or 304 => Part.Complete,
            _ when _isChunked => Part.ChunkSize,
            _ when _hasLength => _remaining > 0 ? Part.Data : Part.Complete,
            _ => Part.UntilClose,
        };

    private Part ParseChunkSize(ReadOnlySpan<byte> line)
    {
        int extension = line.IndexOfAny("; \t"u8);
        return !TryParseLength(extension < 0 ? line : line[..extension], NumberStyles.AllowHexSpecifier)
                ? Part.UntilClose
            : _remaining > 0 ? Part.Data
            : Part.Trailers;
    }

    private bool TryParseLength(ReadOnlySpan<byte> digits, NumberStyles style) =>
        _lineBytes < LineBytesMax
        && long.TryParse(digits, style, CultureInfo.InvariantCulture, out _remaining)
        && _remaining >= 0;
}
