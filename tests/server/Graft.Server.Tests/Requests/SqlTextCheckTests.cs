using System.Text;

namespace Graft.Server.Tests;

/// <summary>Tests that SQL text that SQLite would misread is rejected with the line number and a workaround.</summary>
public sealed class SqlTextCheckTests
{
    private const string Sql = "SELECT 1;\nSELECT 'größer';\nSELECT '日本語😀';\n";

    // Latin1 maps every byte to a character, so these strings can represent arbitrary bytes.
    public static TheoryData<string, string> Refused =>
        new()
        {
            {
                Bytes(Encoding.Latin1, "\n"),
                "the SQL text is not valid UTF-8: line 2 contains the byte 0xF6. Specify the encoding, for example "
                    + "Content-Type: text/plain; charset=windows-1252, or convert the file: iconv -f WINDOWS-1252 "
            },
            {
                $"{new string('\n', 70_000)}{Bytes(Encoding.Latin1, "\n")}",
                "the SQL text is not valid UTF-8: line 70002 contains the byte 0xF6. "
            },
            { "SELECT '\u00C3", "the SQL text is not valid UTF-8: line 1 contains the byte 0xC3. " },
            {
                "SELECT 1;\nSELECT '\0';",
                "line 2 of the SQL contains a zero byte (NUL), and SQLite would ignore everything after it. "
                    + "Remove the byte"
            },
            { $"SELECT 1;\n\n{new string('\0', 70_000)}SELECT 2", "line 3 of the SQL contains a zero byte" },
        };

    [Theory]
    [InlineData("", "")]
    [InlineData("\uFEFF", "")]
    [InlineData("", "\0\0\n\0")]
    public async Task A_BOM_and_trailing_zero_bytes_are_stripped(string before, string behind)
    {
        byte[] body = Encoding.UTF8.GetBytes(before + Sql + behind);

        Assert.Equal(Sql, SqlTextCheck.Read(body));

        // Vary where the characters fall relative to the read buffer's boundary.
        for (int shift = 0; shift < 8; shift++)
        {
            string text = $"{new string(' ', 65_490 + shift)}{Sql}";
            using var file = new MemoryStream(Encoding.UTF8.GetBytes(text + behind));
            Assert.Equal(
                Encoding.UTF8.GetByteCount(text),
                await SqlTextCheck.MeasureAsync(file, TestContext.Current.CancellationToken)
            );
        }
    }

    [Theory]
    [MemberData(nameof(Refused))]
    public async Task Text_that_SQLite_would_misread_is_rejected_with_its_line(string bytes, string why)
    {
        byte[] body = Encoding.Latin1.GetBytes(bytes);
        using var file = new MemoryStream(body);

        Assert.StartsWith(
            why,
            Assert.Throws<RequestRefusedException>(() => SqlTextCheck.Read(body)).Message,
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            why,
            (
                await Assert.ThrowsAsync<RequestRefusedException>(() =>
                    SqlTextCheck.MeasureAsync(file, TestContext.Current.CancellationToken)
                )
            ).Message,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("[\"SELECT 1\\u0000\\n\"]", "SELECT 1")]
    [InlineData("[[\"SELECT ?\\u0000\", \"a\\u0000b\"]]", "SELECT ?")]
    [InlineData("[\"SELECT 1;\\n\\u0000SELECT 2\"]", null)]
    [InlineData("[[\"SELECT '\\u0000', ?\", 1]]", null)]
    public void Statements_in_JSON_are_checked_for_zero_bytes(string json, string? sql)
    {
        byte[] body = Encoding.UTF8.GetBytes(json);

        if (sql is null)
        {
            Assert.Contains(
                "contains a zero byte",
                Assert.Throws<RequestRefusedException>(() => StatementParser.Parse(body)).Message,
                StringComparison.Ordinal
            );
            return;
        }

        Assert.Equal(sql, Assert.Single(StatementParser.Parse(body)).Sql);
    }

    private static string Bytes(Encoding encoding, string end = "") =>
        Encoding.Latin1.GetString(encoding.GetBytes($"SELECT 1;\nSELECT 'größer';{end}"));
}
