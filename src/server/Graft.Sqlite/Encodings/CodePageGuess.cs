using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Guesses the encoding of text that is not UTF-8. A byte means different characters in different code pages, and a
/// file does not record its code page. So Windows-1252, which spreadsheets use in Western Europe and the Americas, is
/// chosen only if Windows-1250 and Windows-1254 give the same characters, and those characters occur in words of Latin
/// letters.
/// </summary>
internal static class CodePageGuess
{
    private const int ExcerptLength = 24;
    private const int ReadingsMax = 3;
    private static readonly string[] Names =
    [
        "windows-1252",
        "windows-1250",
        "windows-1251",
        "windows-1254",
        "shift_jis",
        "gb18030",
    ];
    private static readonly bool[] IsSameEverywhere = FindSame();

    /// <param name="stream">The file, positioned at its start.</param>
    /// <param name="line">The first line that is not UTF-8, for the error message.</param>
    /// <param name="advice">A suggestion for the user, for the error message.</param>
    /// <exception cref="FormatException">The characters depend on the code page.</exception>
    internal static TextEncoding Find(Stream stream, long line, string advice)
    {
        using var text = new StreamReader(
            stream,
            Encoding.Latin1,
            detectEncodingFromByteOrderMarks: false,
            leaveOpen: true
        );
        var word = new StringBuilder();
        long at = 1;
        bool hasUtf8 = false;
        while (true)
        {
            int read = text.Read();
            if (read >= 0x80 || (read >= 0 && char.IsAsciiLetter((char)read)))
            {
                word.Append((char)read);
                continue;
            }

            if (word.Length > 0)
            {
                byte[] bytes = Encoding.Latin1.GetBytes(word.ToString());
                if (!IsLatin(bytes))
                {
                    throw new FormatException(
                        hasUtf8 || IsUtf8(bytes)
                            ? $"line {Number(line)} is not valid UTF-8, although other lines are: "
                                + "the file mixes encodings"
                            : $"line {Number(at)} is not valid UTF-8, and the encoding is ambiguous: "
                                + $"{Readings(bytes)}; {advice}"
                    );
                }

                hasUtf8 |= IsUtf8(bytes);
                word.Clear();
            }

            if (read < 0)
            {
                return new TextEncoding(TextEncoding.Strict(Names[0]), "Windows-1252");
            }

            at += read == '\n' ? 1 : 0;
        }
    }

    private static string Number(long line) => line.ToString("N0", CultureInfo.InvariantCulture);

    private static bool IsUtf8(byte[] word) =>
        word.AsSpan().ContainsAnyInRange((byte)0x80, (byte)0xFF) && System.Text.Unicode.Utf8.IsValid(word);

    // Accepts words such as Köln, café, it’s and 5 €: Latin letters, some of them accented. A word with several
    // non-ASCII letters that outnumber its ASCII letters is assumed to be in another alphabet.
    private static bool IsLatin(ReadOnlySpan<byte> word)
    {
        int plain = 0;
        int accented = 0;
        for (int at = 0; at < word.Length; at++)
        {
            byte each = word[at];
            if (each < 0x80)
            {
                plain++;
                continue;
            }

            bool isInside = at > 0 && at < word.Length - 1;
            bool isSymbol = each < 0xC0;
            if (!IsSameEverywhere[each] || (isSymbol && isInside && each is not (0x92 or 0x96 or 0x97)))
            {
                return false;
            }

            accented += isSymbol ? 0 : 1;
        }

        return accented <= Math.Max(plain, 1);
    }

    private static string Readings(byte[] word) =>
        string.Join(
            ", ",
            Names
                .Select(name => (Name: name, Text: TryRead(name, word)))
                .Where(static reading => reading.Text is not null)
                .DistinctBy(static reading => reading.Text, StringComparer.Ordinal)
                .Take(ReadingsMax)
                .Select(static reading =>
                    "'"
                    + (reading.Text!.Length > ExcerptLength ? $"{reading.Text[..ExcerptLength]}..." : reading.Text)
                    + $"' in {reading.Name}"
                )
        );

    private static string? TryRead(string name, byte[] word)
    {
        try
        {
            string text = TextEncoding.Strict(name).GetString(word);
            return text.Any(char.IsControl) ? null : text;
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }

    private static bool[] FindSame()
    {
        Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
        byte[] all = [.. Enumerable.Range(0, 256).Select(static each => (byte)each)];
        string western = Encoding.GetEncoding(1252).GetString(all);
        string central = Encoding.GetEncoding(1250).GetString(all);
        string turkish = Encoding.GetEncoding(1254).GetString(all);
        return
        [
            .. all.Select(each =>
                western[each] == central[each]
                && western[each] == turkish[each]
                && !char.IsControl(western[each])
                && (each >= 0xC0 || !char.IsLetter(western[each]))
            ),
        ];
    }
}
