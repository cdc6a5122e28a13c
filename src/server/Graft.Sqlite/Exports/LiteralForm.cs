using System.Buffers;
using System.Text;

namespace Graft.Sqlite;

/// <summary>A way to write a text or a blob as raw SQL (<see cref="RawText"/>), whole or in pieces.</summary>
internal sealed record LiteralForm(string Prefix, string Suffix, bool IsHex)
{
    internal static LiteralForm Blob { get; } = new("X'", "'", IsHex: true);

    internal static LiteralForm HexText { get; } = new("CAST(X'", "' AS TEXT)", IsHex: true);

    internal static LiteralForm Text { get; } = new("'", "'", IsHex: false);

    internal static LiteralForm TextWithReturns { get; } = new("replace('", @"','\r',char(13))", IsHex: false);

    internal string Format(ReadOnlySpan<byte> value)
    {
        var escaped = new ArrayBufferWriter<byte>();
        WriteEscaped(escaped, value);
        return Prefix + Encoding.Latin1.GetString(escaped.WrittenSpan) + Suffix;
    }

    internal void WriteEscaped(ArrayBufferWriter<byte> output, ReadOnlySpan<byte> piece)
    {
        if (IsHex)
        {
            Convert.TryToHexString(piece, output.GetSpan(2 * piece.Length), out int written);
            output.Advance(written);
            return;
        }

        while (piece.IndexOfAny((byte)'\'', (byte)'\r') is >= 0 and var at)
        {
            output.Write(piece[..at]);
            output.Write(piece[at] == '\r' ? @"\r"u8 : "''"u8);
            piece = piece[(at + 1)..];
        }

        output.Write(piece);
    }
}
