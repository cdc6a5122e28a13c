namespace Graft.Sqlite;

/// <summary>The string functions of <see cref="DjangoFunctions"/>. Lengths count code points, as in Python.</summary>
internal static class DjangoText
{
    internal static void Hash(FunctionCall call, Func<ReadOnlySpan<byte>, byte[]> hash)
    {
        if (!call.HasNull)
        {
            call.Return(Convert.ToHexStringLower(hash(call.Text(0))));
        }
    }

    internal static void Repeat(FunctionCall call)
    {
        if (!call.HasNull)
        {
            ReadOnlySpan<byte> text = call.Text(0);
            call.Return((Int128)text.Length * Math.Max(0, call.Integer(1)), text, Fill);
        }
    }

    internal static void Reverse(FunctionCall call)
    {
        if (!call.HasNull)
        {
            ReadOnlySpan<byte> text = call.Text(0);
            call.Return(text.Length, text, CopyReversed);
        }
    }

    /// <summary>Pads or shortens a string to a length. A negative length removes that many final characters.</summary>
    internal static void Pad(FunctionCall call, bool padsStart)
    {
        if (call.HasNull)
        {
            return;
        }

        ReadOnlySpan<byte> text = call.Text(0);
        ReadOnlySpan<byte> fill = call.Text(2);
        long length = call.Integer(1);
        int characters = CountCharacters(text);
        Int128 padding = 0;
        if (length <= characters)
        {
            text = text[..BytesOf(text, length < 0 ? characters + length : length)];
        }
        else if (!fill.IsEmpty)
        {
            (long copies, long rest) = Math.DivRem(length - characters, CountCharacters(fill));
            padding = ((Int128)copies * fill.Length) + BytesOf(fill, rest);
        }

        call.Return(padding + text.Length, new Padded(text, fill, padsStart), static (result, padded) =>
            padded.CopyTo(result)
        );
    }

    private static void Fill(Span<byte> result, ReadOnlySpan<byte> pattern)
    {
        // Doubles the filled part, so that a short pattern needs few copies.
        for (int filled = 0; filled < result.Length; pattern = result[..filled])
        {
            int bytes = Math.Min(pattern.Length, result.Length - filled);
            pattern[..bytes].CopyTo(result[filled..]);
            filled += bytes;
        }
    }

    private static void CopyReversed(Span<byte> result, ReadOnlySpan<byte> text)
    {
        while (!text.IsEmpty)
        {
            int bytes = BytesOf(text, 1);
            text[..bytes].CopyTo(result[(text.Length - bytes)..]);
            text = text[bytes..];
        }
    }

    private static int CountCharacters(ReadOnlySpan<byte> text)
    {
        int characters = 0;
        for (; !text.IsEmpty; characters++)
        {
            text = text[BytesOf(text, 1)..];
        }

        return characters;
    }

    // Returns the length in bytes of the first characters. A character includes all continuation bytes that follow it.
    private static int BytesOf(ReadOnlySpan<byte> text, long characters)
    {
        int at = 0;
        for (; characters > 0 && at < text.Length; characters--)
        {
            do
            {
                at++;
            } while (at < text.Length && (text[at] & 0xC0) == 0x80);
        }

        return at;
    }

    private readonly ref struct Padded(ReadOnlySpan<byte> text, ReadOnlySpan<byte> fill, bool padsStart)
    {
        private readonly ReadOnlySpan<byte> _text = text;
        private readonly ReadOnlySpan<byte> _fill = fill;

        internal void CopyTo(Span<byte> result)
        {
            int padding = result.Length - _text.Length;
            _text.CopyTo(padsStart ? result[padding..] : result);
            Fill(padsStart ? result[..padding] : result[_text.Length..], _fill);
        }
    }
}
