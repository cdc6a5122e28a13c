using System.Text;
using Graft.Consensus;

namespace Graft.Swarm;

/// <summary>
/// Mangles SQL text as a faulty client might: truncated, duplicated, with different quotes or with stray bytes.
/// </summary>
internal static class TextBender
{
    private static readonly string[] Pieces =
    [
        " /* c */ ",
        " -- c\n",
        "/*",
        "--",
        ";",
        ";;",
        "'",
        "\"",
        "`",
        "[",
        "]",
        "(",
        ")",
        ",",
        "\uFEFF",
        "\u00A0",
        "\0",
        "\t",
        "\f",
        "\r\n",
        "?",
        "?1",
        "?99999",
        ":a",
        "@a",
        "$a::b(c)",
        "#",
        "!",
        "\\",
        "0x",
        "1_000",
        "1e",
        "x'0'",
        " NULL ",
        " NOT ",
        " SELECT ",
        " VALUES ",
        " EXPLAIN ",
        " COLLATE ",
        "\U0001F600",
        " AS ",
        " INDEXED BY i0 ",
        ".",
    ];

    internal static byte[] Bend(string sql, SeededRandom random)
    {
        byte[] text = Encoding.UTF8.GetBytes(sql);
        int at = random.Next(0, text.Length);
        int to = random.Next(at, Math.Min(text.Length, at + 12));
        switch (random.Next(0, 8))
        {
            case 0:
                return text[..at];
            case 1:
                return [.. text[..at], .. text[to..]];
            case 2:
                return [.. text[..to], .. text[at..]];
            case 3:
                return Encoding.UTF8.GetBytes(sql.Replace('\'', random.Chance(500) ? '"' : '`'));
            case 4:
                return [.. text[..at], (byte)random.Next(0, 255), .. text[at..]];
            case 5:
                return [0xEF, 0xBB, 0xBF, .. text];
            case 6:
                return [.. text, (byte)';', (byte)' ', .. text];
            default:
                return
                [
                    .. text[..at],
                    .. Encoding.UTF8.GetBytes(Pieces[random.Next(0, Pieces.Length - 1)]),
                    .. text[at..],
                ];
        }
    }
}
