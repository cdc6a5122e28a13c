using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace Graft.Sqlite;

/// <summary>
/// Converts database identifiers to strings for building statements. SQLite allows names that aren't valid UTF-8. Each
/// invalid byte becomes a lone surrogate, which valid UTF-8 never produces, and <see cref="Bytes"/> restores the
/// original byte.
/// </summary>
internal static class NameText
{
    private const char First = '\uDC80';
    private const char Last = '\uDCFF';
    private const int Base = First - 0x80;

    internal static string Of(ReadOnlySpan<byte> name)
    {
        if (Utf8.IsValid(name))
        {
            return Encoding.UTF8.GetString(name);
        }

        var text = new StringBuilder(name.Length);
        while (!name.IsEmpty)
        {
            if (Rune.DecodeFromUtf8(name, out Rune letter, out int used) == OperationStatus.Done)
            {
                text.Append(letter);
            }
            else
            {
                used = 1;
                text.Append((char)(Base + name[0]));
            }

            name = name[used..];
        }

        return text.ToString();
    }

    /// <summary>Case-folds a name as SQLite does, which affects only ASCII letters.</summary>
    internal static string Fold(string name) => string.Create(name.Length, name, static (folded, name) =>
        {
            for (int i = 0; i < name.Length; i++)
            {
                folded[i] = char.IsAsciiLetterUpper(name[i]) ? (char)(name[i] | 0x20) : name[i];
            }
        });

    internal static byte[] Bytes(string text)
    {
        ReadOnlySpan<char> rest = text;
        if (rest.IndexOfAnyInRange(First, Last) < 0)
        {
            return Encoding.UTF8.GetBytes(text);
        }

        var bytes = new ArrayBufferWriter<byte>(text.Length);
        while (!rest.IsEmpty)
        {
            if (
                Rune.DecodeFromUtf16(rest, out Rune letter, out int used) == OperationStatus.Done
                || rest[0] is < First or > Last
            )
            {
                bytes.Advance(letter.EncodeToUtf8(bytes.GetSpan(sizeof(int))));
            }
            else
            {
                bytes.GetSpan(1)[0] = (byte)(rest[0] - Base);
                bytes.Advance(1);
            }

            rest = rest[used..];
        }

        return bytes.WrittenSpan.ToArray();
    }
}
