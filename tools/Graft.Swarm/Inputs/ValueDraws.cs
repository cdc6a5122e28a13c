using System.Text;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>Generates edge-case values for functions and columns, as literals and as parameters.</summary>
internal sealed class ValueDraws(SeededRandom random)
{
    private static readonly string[] Numbers =
    [
        "0",
        "1",
        "-1",
        "2",
        "3",
        "7",
        "100",
        "0.0",
        "-0.0",
        "0.1",
        "-1.5",
        "1e999",
        "-1e999",
        "1e308",
        "1e-320",
        "2.5e15",
        "9223372036854775807",
        "-9223372036854775808",
        "9223372036854775808",
        "4294967296",
        "2147483647",
        "-2147483648",
        "0x7fffffffffffffff",
        "0xffffffffffffffff",
        "1000",
        "1e18",
        "1073741824",
        "65536",
        "-10000",
    ];

    private static readonly string[] Texts =
    [
        "''",
        "' '",
        "'a'",
        "'A'",
        "'abc'",
        "'ABC'",
        "'ä'",
        "'É'",
        "'aaaa'",
        "'%'",
        "'_'",
        "'a%'",
        "'%a_'",
        "'[a-c]*'",
        "'*a?'",
        "'%d|%s'",
        "'%*.*f'",
        "'%!.30g'",
        "'%w%q%Q'",
        "'%,d %+05d'",
        "'%c%%%z'",
        "'1'",
        "'1.0'",
        "' 1e3 '",
        "'0x10'",
        "'-'",
        "'now'",
        "'2026-02-30'",
        "'2026-01-31 25:00'",
        "'12:34:56.789'",
        "'-4713-11-24 12:00'",
        "'9999-12-31 23:59:59.999'",
        "'2460000.5'",
        "'+1 month'",
        "'-1 year'",
        "'start of month'",
        "'weekday 0'",
        "'unixepoch'",
        "'julianday'",
        "'auto'",
        "'subsec'",
        "'floor'",
        "'ceiling'",
        "'localtime'",
        "'utc'",
        "'+0001-02-03 04:05'",
        "'%Y-%m-%d %H:%M:%f %J %s %G-%V'",
        "'UTF-8'",
        "'one'",
        "'one two'",
        "'\"one two\" OR three*'",
        "'NEAR(one two)'",
        "'a AND'",
        "'a:b'",
        "'^one'",
        "'{a b}:x'",
        "'\uFEFF'",
        "'\U0001F600'",
        "'e\u0301'",
        "'a''b'",
        "'\\'",
    ];

    private static readonly string[] Json =
    [
        "'{}'",
        "'[]'",
        "'null'",
        "'[1,2,{\"a\":null}]'",
        "'{\"a\":1.5e300,\"b\":[true,\"\\u00e9\\u0000\"]}'",
        "'{\"a\":{\"a\":[1]}}'",
        "'[1,'",
        "'{\"a\":'",
        "'{a:1,}'",
        "'[1e999,-0.0,0x1F,.5,+1]'",
        "'\"\\ud800\"'",
        "'/* c */ [1]'",
        "'{\"\":1,\"a\":1,\"a\":2}'",
        "'$'",
        "'$.a'",
        "'$.b[0]'",
        "'$[1]'",
        "'$[#-1]'",
        "'$[#]'",
        "'$[99999999999]'",
        "'$.'",
        "'$['",
        "'a'",
        "'$.\"a b\"'",
        "'$.a.a.a'",
        "jsonb('[1,{\"a\":2}]')",
        "x'0b'",
        "x'cc0f'",
        "x'8b'",
        "x'1331'",
        "x'c3ffffffff'",
        "x'fb00000000ffffffff'",
        "x'4c1761133131'",
        "jsonb_array(1,'x')",
        "json_array(1,NULL)",
        "json_object('a',1)",
        "json('[7]')",
    ];

    private static readonly string[] Odd =
    [
        "NULL",
        "x''",
        "x'00'",
        "x'c328'",
        "x'ff'",
        "x'3100'",
        "CAST(x'61c328' AS TEXT)",
        "CAST(x'610062' AS TEXT)",
        "char(0)",
        "char(55296)",
        "char(65279,97)",
        "char(1114112)",
        "char()",
        "zeroblob(10)",
        "zeroblob(-1)",
        "random()",
        "randomblob(3)",
        "'%*d'",
        "'%.*c'",
        "'%-*.*f'",
        "CURRENT_TIMESTAMP",
        "CURRENT_DATE",
        "changes()",
        "last_insert_rowid()",
        "TRUE",
        "\"text\"",
        "RAISE(IGNORE)",
    ];

    // Sizes on both sides of the point where the value size limit is raised (docs/internals/sqlite.md, C1), and deeply
    // nested values.
    private static readonly string[] Long =
    [
        "hex(zeroblob(1500))",
        "hex(zeroblob(2500))",
        "hex(zeroblob(35000))",
        "zeroblob(5000)",
        "zeroblob(70000)",
        "replace(hex(zeroblob(500)),'0','[')",
        "replace(hex(zeroblob(800)),'0','[1,')",
        "replace(hex(zeroblob(2000)),'0','a b ')",
        "'['||replace(hex(zeroblob(1200)),'0','1,')||'1]'",
        "printf('%5000s','x')",
        "printf('%.2000f',0.1)",
        "replace(hex(zeroblob(600)),'0','{\"a\":')",
        "'$'||replace(hex(zeroblob(600)),'0','.a')",
    ];

    internal string Literal() =>
        random.Next(0, 20) switch
        {
            <= 5 => Pick(Numbers),
            <= 10 => Pick(Texts),
            <= 14 => Pick(Json),
            <= 18 => Pick(Odd),
            _ => Pick(Long),
        };

    internal string Small() => Pick("0", "1", "2", "3", "4", "5", "'a'", "'b'", "NULL", "-1", "1.5");

    internal SqlValue Parameter() =>
        random.Next(0, 16) switch
        {
            0 => SqlValue.Null,
            1 => SqlValue.FromReal(double.NaN),
            2 => SqlValue.FromReal(double.NegativeInfinity),
            3 => SqlValue.FromReal(-0.0),
            4 => SqlValue.FromText(new byte[] { 0x61, 0xC3, 0x28, 0xFF }),
            5 => SqlValue.FromText("a\0b"),
            6 => SqlValue.FromBlob(Bytes(300)),
            7 => SqlValue.Zeros(random.Next(0, 80_000)),
            8 => SqlValue.FromText(new string('x', random.Next(2500, 5500))),
            9 => SqlValue.FromText("[" + string.Join(',', Enumerable.Range(0, random.Next(0, 900))) + "]"),
            10 => SqlValue.FromInteger(unchecked((long)random.NextUInt64())),
            11 => SqlValue.FromReal(BitConverter.UInt64BitsToDouble(random.NextUInt64())),
            12 => SqlValue.FromText(Encoding.UTF8.GetBytes(Pick(Texts).Trim('\''))),
            13 => SqlValue.FromText(Encoding.UTF8.GetBytes(Pick(Json).Trim('\''))),
            _ => SqlValue.FromInteger(random.Next(0, 12)),
        };

    private byte[] Bytes(int most)
    {
        byte[] bytes = new byte[random.Next(0, most)];
        foreach (ref byte each in bytes.AsSpan())
        {
            each = (byte)random.Next(0, 255);
        }

        return bytes;
    }

    private string Pick(params ReadOnlySpan<string> choices) => choices[random.Next(0, choices.Length - 1)];
}
