using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Graft.Cli.Tests;

/// <summary>Generates the table <c>t</c>, filled with values that are hard to write as text.</summary>
internal static class GeneratedTable
{
    private static readonly string[] Names = ["a", "2024", " padded ", "x,y;z", "q\"q", "results", "größe", "select"];

    private static readonly string[] Integers =
    [
        .. "0 1 -1 1234 9007199254740993 9223372036854775807 -9223372036854775808"
            .Split(' ')
            .Select(static text => Tag("integer", text)),
    ];

    private static readonly string[] Reals =
    [
        .. "1.0 -0.0 1.234 0.30000000000000004 1e15 1e22 5e-324 1.7976931348623157e308 Infinity -Infinity"
            .Split(' ')
            .Select(static text => Tag("real", text)),
    ];

    private static readonly string[] Texts =
    [
        .. (
            "~ ~ a ~\t~\n~\r~a\r\nb~\\r\r~a\0b~\0~\"~'~,~a;b~a|b~1~007~2,5~1.50~1e999~"
            + "Inf~Infinity~NaN~NULL~N/A~-~\\N~\\.~t~true~x'00ff'~\\x00ff~\\\\x00~AP8=~{\"$blob\":\"AP8=\"}~"
            + "=1+1~\uFEFFa~\u2028\u0085~é😀~;\n.quit\n~2026-01-02 03:04:05"
        )
            .Split('~')
            .Select(static text => Bytes("text", Encoding.UTF8.GetBytes(text))),
    ];

    private static readonly string[] Blobs = [Bytes("blob", []), Bytes("blob", [0, 255, 16]), Bytes("blob", [0x31])];

    private static readonly (string Type, string[] Values)[] Types =
    [
        ("TEXT", Texts),
        ("BLOB", Blobs),
        ("REAL", Reals),
        ("INTEGER", Integers),
        ("BOOLEAN", Integers[..2]),
        ("VARCHAR(9)", [Bytes("text", []), Bytes("text", [.. "2,5"u8]), Bytes("text", [.. "7"u8])]),
        ("NUMERIC", [.. Integers, .. Reals]),
        ("", []),
    ];

    /// <summary>Returns a request for <c>/db/execute</c> that recreates the table.</summary>
    /// <param name="seed">The seed. Every third table has all types, and every third has a single column.</param>
    /// <param name="isMixed">Whether a column also has values of other types than the declared one.</param>
    internal static string Draw(int seed, bool isMixed)
    {
        var random = new Random(seed);
        int width = (seed % 3) switch
        {
            1 => Types.Length,
            2 => 1,
            _ => random.Next(2, 4),
        };
        string[] any = [.. Integers, .. Reals, .. Texts, .. Blobs, Bytes("text", [0x61, 0xFF])];
        var columns = new List<string>();
        var values = new List<string[]>();
        for (int at = 0; at < width; at++)
        {
            (string type, string[] declared) = Types[(at + (seed / 3)) % Types.Length];
            columns.Add($"{ImportTarget.Quoted(Names[(at + seed) % Names.Length])} {type}");
            string[] pool = [.. isMixed ? any : declared, "null", .. type == "REAL" ? RandomReals(random) : []];
            random.Shuffle(pool);
            values.Add(pool);
        }

        if (seed % 3 != 2)
        {
            columns.Insert(random.Next(width + 1), $"computed AS (7) {(seed % 2 == 0 ? "STORED" : "VIRTUAL")}");
        }

        // Few rows give the importer little evidence about a column. The last row has only NULLs.
        int count = seed % 3 == 0 ? random.Next(1, 4) : values.Max(static pool => pool.Length);
        string insert = $"INSERT INTO t VALUES({string.Join(',', Enumerable.Repeat('?', width))})";
        IEnumerable<string> rows = Enumerable
            .Range(0, count + 1)
            .Select(row => string.Join(',', values.Select(pool => row == count ? "null" : pool[row % pool.Length])));
        string create = $"DROP TABLE IF EXISTS t; CREATE TABLE t({string.Join(',', columns)})";
        return $"[[\"{JsonEncodedText.Encode(create)}\"]{string.Concat(rows.Select(row => $",[\"{insert}\",{row}]"))}]";
    }

    private static IEnumerable<string> RandomReals(Random random) =>
        Enumerable
            .Range(0, 30)
            .Select(at =>
                at % 2 == 0
                    ? BitConverter.Int64BitsToDouble(random.NextInt64())
                    : Math.Round(random.NextDouble() * 1000, at / 2)
            )
            .Select(static real => Tag("real", real.ToString("R", CultureInfo.InvariantCulture)));

    private static string Bytes(string kind, byte[] bytes) => Tag(kind, Convert.ToBase64String(bytes));

    private static string Tag(string kind, string content) => $"{{\"${kind}\":\"{content}\"}}";
}
