using System.Text;

namespace Graft.Server.Tests;

/// <summary>
/// Tests that SQL text is decoded in its original encoding, whether it arrives in memory or as a file.
/// </summary>
public sealed class SqlEncodingTests : IDisposable
{
    private const string Sql = "SELECT 1;\nSELECT 'größer';\n";

    private readonly string _directory = Directory.CreateTempSubdirectory("graft-encoding-").FullName;

    public static TheoryData<string, bool, string?> Stored =>
        new()
        {
            { "utf-8", true, null },
            { "utf-8", false, "text/plain; charset=UTF8" },
            { "utf-16", true, null },
            { "utf-16", false, "text/plain; charset=utf-16" },
            { "utf-16BE", true, "text/plain; charset=utf-8" },
            { "utf-32BE", true, null },
            { "utf-32", true, null },
            { "windows-1252", false, "text/plain; charset=windows-1252" },
            { "iso-8859-1", false, "text/plain;charset=\"ISO-8859-1\"" },
            { "ibm850", false, "text/plain; charset=ibm850" },
        };

    static SqlEncodingTests() => Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [MemberData(nameof(Stored))]
    public void The_encoding_is_that_of_the_BOM_or_the_charset(string encoding, bool hasMark, string? contentType)
    {
        var stored = Encoding.GetEncoding(encoding);
        byte[] body = [.. hasMark ? stored.GetPreamble() : [], .. stored.GetBytes(Sql)];

        Assert.Equal(Sql, SqlEncoding.ReadStatement(body, contentType).Sql);
        Assert.Equal(Sql, SqlEncoding.Read(body, contentType));
        Assert.Equal(Sql, ReadFile(body, contentType));
    }

    [Fact]
    public void A_charset_that_uses_only_ASCII_bytes_is_decoded()
    {
        const string Japanese = "SELECT '日本'";
        byte[] body = Encoding.GetEncoding("iso-2022-jp").GetBytes(Japanese);

        Assert.Equal(Japanese, SqlEncoding.Read(body, "text/plain; charset=iso-2022-jp"));
    }

    [Theory]
    [InlineData(Sql, "windows-1252", null, "line 2 is not valid UTF-8; convert the SQL to UTF-8, or specify its")]
    [InlineData(Sql, "windows-1252", "nonsense", "unknown encoding 'nonsense'; supported encodings include utf-8")]
    [InlineData(Sql, "windows-1252", "us-ascii", "line 2 is not valid us-ascii; ")]
    [InlineData(Sql, "utf-8", "ISO-8859-1", "Content-Type declares the charset ISO-8859-1, but the SQL is also valid")]
    [InlineData("SELECT 1;", "utf-16", null, "line 1 contains a NUL character")]
    [InlineData("SELECT 1;\nSELECT '\0';", "utf-8", null, "line 2 contains a NUL character")]
    [InlineData("SELECT 1;\n\0\0", "utf-8", null, "line 2 contains a NUL character")]
    [InlineData("-- one\rSELECT 1\r", "utf-8", null, "the comment '-- one' ends with a carriage return")]
    [InlineData("SELECT 1; -- one\rSELECT 2;\nSELECT 3;", "utf-8", null, "the comment '-- one' ends with a carriage")]
    public void Text_that_could_be_misread_is_rejected(string sql, string encoding, string? charset, string why)
    {
        byte[] body = Encoding.GetEncoding(encoding).GetBytes(sql);
        string contentType = charset is null ? "text/plain" : $"text/plain; charset={charset}";

        Assert.All<Action>(
            [
                () => SqlEncoding.ReadStatement(body, contentType),
                () => SqlEncoding.Read(body, contentType),
                () => ReadFile(body, contentType),
            ],
            read =>
                Assert.StartsWith(why, Assert.Throws<RequestRefusedException>(read).Message, StringComparison.Ordinal)
        );
        Assert.Empty(Directory.EnumerateFiles(_directory));
    }

    [Theory]
    [InlineData("SELECT 1;\rSELECT 2;\r-- end\r")]
    [InlineData("-- one\r\nSELECT '-- a\rb;'; -- two\r\n")]
    [InlineData("/* -- one\r; */ CREATE TABLE t(a -- two\r three\n);")]
    public void Carriage_returns_that_hide_no_statement_are_kept(string sql)
    {
        Assert.Equal(sql, SqlEncoding.Read(Encoding.UTF8.GetBytes(sql), null));
        Assert.Equal(sql, ReadFile(Encoding.UTF8.GetBytes(sql), null));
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

    private string ReadFile(byte[] body, string? contentType)
    {
        using var file = new MemoryStream(body);
        using FileStream? converted = SqlEncoding.Convert(
            file,
            contentType,
            () => Path.Join(_directory, Path.GetRandomFileName()),
            TestContext.Current.CancellationToken
        );
        using var bytes = new MemoryStream();
        Stream text = converted ?? (Stream)file;
        text.Position = 0;
        text.CopyTo(bytes);
        return Encoding.UTF8.GetString(bytes.ToArray());
    }
}
