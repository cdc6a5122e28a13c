using System.Text;
using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>The tokenizer splits SQL the same way as SQLite.</summary>
/// <remarks>
/// SQLite's tokens are read from its error messages: only the end of the statement may follow <c>COMMIT TRANSACTION
/// a</c>, so the message quotes the next token.
/// </remarks>
public sealed class SqlTokenReaderTests : IDisposable
{
    private const string Begin = "COMMIT TRANSACTION [a]";

    private static readonly string[] Pieces =
    [
        " ",
        "\t",
        "\v",
        "\n",
        "\f",
        "\r",
        "\uFEFF",
        "\u00A0",
        "\u0001",
        "\u001F",
        "a",
        "x",
        "X",
        "e",
        "E",
        "_",
        "$",
        "@",
        ":",
        "::",
        "#",
        "?",
        "?1",
        "?12",
        "0",
        "1",
        "0x",
        "0xF_",
        "1_0",
        ".",
        "..",
        ".5",
        "1.",
        "1e",
        "1e+",
        "1e-5",
        "+",
        "-",
        "--",
        "->",
        "->>",
        "*",
        "/",
        "/*",
        "*/",
        "/*/",
        "(",
        ")",
        "[",
        "]",
        "\"",
        "\"\"",
        "'",
        "''",
        "`",
        "``",
        ",",
        "&",
        "~",
        "!",
        "!=",
        "=",
        "==",
        "<",
        "<=",
        "<>",
        "<<",
        ">",
        ">=",
        ">>",
        "|",
        "||",
        "%",
        "{",
        "}",
        "\\",
        "^",
        "ü",
        "日",
        "x'",
        "x'0",
        "x'00'",
        "X'ab'",
        ":p(",
        "$a::b(",
        "FROM",
        "window",
        "over",
        "filter",
        "SELECT",
        "with",
        "null",
    ];

    private readonly SqliteConnection _sqlite = SqliteConnection.Open(
        SqliteLibrary.Load(null),
        ":memory:",
        OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex,
        vfs: null
    );

    public void Dispose() => _sqlite.Dispose();

    /// <summary>Regression cases that were once tokenized incorrectly.</summary>
    [Theory]
    [InlineData(":p(;) b", ":p(;)")]
    [InlineData("$a::b(c'd)e", "$a::b(c'd)")]
    [InlineData("\uFEFFFROM", "FROM")]
    [InlineData("a\uFEFFb c", "a\uFEFFb")]
    [InlineData("?1FROM", "?1")]
    [InlineData("x'00'FROM", "x'00'")]
    [InlineData("/**/b", "b")]
    [InlineData("/*/b*/c", "c")]
    [InlineData("\"a\"\"b\"c", "\"a\"\"b\"")]
    [InlineData("->>a", "->>")]
    [InlineData("1_000.5e-3+", "1_000.5e-3")]
    [InlineData(".5.5", ".5")]
    [InlineData("#1a b", "#1a")]
    public void A_token_ends_where_SQLite_says(string sql, string token)
    {
        Assert.Equal(token, OfSqlite(Encoding.UTF8.GetBytes(sql)).Token);
        Assert.Equal(token, Ours(Encoding.UTF8.GetBytes(sql)).Token);
    }

    [Fact]
    public void Random_input_is_tokenized_as_in_SQLite()
    {
        for (ulong seed = 1; seed <= 4_000; seed++)
        {
            var random = new SeededRandom(seed);
            IEnumerable<string> drawn = Enumerable
                .Range(0, 1 + (int)random.NextBelow(12))
                .Select(_ => Pieces[random.NextBelow((ulong)Pieces.Length)]);
            byte[] sql = Encoding.UTF8.GetBytes(string.Concat(drawn));
            for (int at = 0; at < sql.Length; )
            {
                (string token, bool isIllegal, int end) = Ours(sql.AsSpan(at));
                (string theirs, bool isIllegalThere) = OfSqlite(sql.AsSpan(at));
                Assert.True(
                    (theirs, isIllegalThere) == (token, isIllegal),
                    $"seed {seed}, {at} of {Convert.ToHexString(sql)}: SQLite reads »{theirs}«, and we »{token}«"
                );
                at += end;
            }
        }
    }

    // Returns the first non-whitespace token, or an empty one at the end of the input.
    private static (string Token, bool IsIllegal, int End) Ours(ReadOnlySpan<byte> sql)
    {
        for (int at = 0; at < sql.Length; )
        {
            int end = SqlTokenReader.EndOf(sql, at, out SqlTokenKind kind);
            if (kind != SqlTokenKind.Blank)
            {
                return (Encoding.UTF8.GetString(sql[at..end]), kind == SqlTokenKind.Illegal, end);
            }

            at = end;
        }

        return ("", false, sql.Length);
    }

    private (string Token, bool IsIllegal) OfSqlite(ReadOnlySpan<byte> sql)
    {
        const string Near = "near \"",
            Unknown = "unrecognized token: \"";
        byte[] text = [.. Encoding.UTF8.GetBytes(Begin), .. sql, 0];
        int code = _sqlite.TryPrepare(text, keep: false, out SqliteStatement? statement, out int used);
        statement?.Dispose();
        if (code == ResultCode.Ok)
        {
            return (text[used - 1] == ';' ? ";" : "", false);
        }

        string said = _sqlite.Message;
        bool isIllegal = said.StartsWith(Unknown, StringComparison.Ordinal);
        string token = isIllegal ? said[Unknown.Length..^1] : said[Near.Length..said.LastIndexOf('"')];
        return (token, isIllegal);
    }
}
