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
            { "utf-8", false, "text/plain; charset=windows-1252" },
            { "utf-16", true, null },
            { "utf-16", false, "text/plain" },
            { "utf-16BE", true, "text/plain; charset=utf-8" },
            { "utf-16BE", false, null },
            { "utf-32", true, null },
            { "windows-1252", false, "text/plain; charset=windows-1252" },
            { "iso-8859-1", false, "text/plain;charset=\"ISO-8859-1\"" },
            { "ibm850", false, "text/plain; charset=ibm850" },
        };

    static SqlEncodingTests() => Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [MemberData(nameof(Stored))]
    public async Task Encoding_is_detected_from_the_BOM_zero_bytes_or_charset(
        string encoding,
        bool hasMark,
        string? contentType
    )
    {
        var stored = Encoding.GetEncoding(encoding);
        byte[] body = [.. hasMark ? stored.GetPreamble() : [], .. stored.GetBytes(Sql)];
        using var file = new MemoryStream(body);

        Assert.Equal(Sql, SqlEncoding.Read(body, contentType));
        Assert.Equal(Sql, await ReadFileAsync(file, contentType));
    }

    /// <summary>
    /// As in graft import, the encoding is inferred: these bytes decode to the same letters in every likely code page.
    /// </summary>
    [Fact]
    public async Task The_encoding_of_loaded_SQL_is_inferred_from_its_content()
    {
        byte[] body = Encoding.Latin1.GetBytes(Sql);
        using var file = new MemoryStream(body);

        Assert.Equal(Sql, SqlEncoding.Read(body, null, isLoaded: true));
        Assert.Equal(Sql, await ReadFileAsync(file, null));
        Assert.StartsWith(
            "the SQL text is not valid UTF-8: line 2 contains the byte 0xF6. Specify the encoding",
            Assert.Throws<RequestRefusedException>(() => SqlEncoding.Read(body, null)).Message,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(null, "line 2 is not valid UTF-8, and the encoding is ambiguous: ")]
    [InlineData(
        "text/plain; charset=nonsense",
        "Content-Type: unknown encoding 'nonsense'; supported encodings include utf-8"
    )]
    [InlineData("text/plain; charset=us-ascii", "the SQL text is not valid us-ascii: ")]
    public async Task Undecodable_text_is_rejected_with_a_workaround(string? contentType, string why)
    {
        byte[] body = Encoding.GetEncoding(1251).GetBytes("SELECT 1;\nSELECT 'Москва';\n");
        using var file = new MemoryStream(body);

        Assert.StartsWith(
            why,
            Assert.Throws<RequestRefusedException>(() => SqlEncoding.Read(body, contentType, isLoaded: true)).Message,
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            why,
            (await Assert.ThrowsAsync<RequestRefusedException>(() => ReadFileAsync(file, contentType))).Message,
            StringComparison.Ordinal
        );
        Assert.Empty(Directory.EnumerateFiles(_directory));
    }

    private async Task<string> ReadFileAsync(Stream file, string? contentType)
    {
        await using FileStream? converted = await SqlEncoding.ConvertAsync(
            file,
            contentType,
            () => Path.Join(_directory, Path.GetRandomFileName()),
            TestContext.Current.CancellationToken
        );
        Stream text = converted ?? file;
        await SqlTextCheck.MeasureAsync(text, TestContext.Current.CancellationToken);
        text.Position = 0;
        using var read = new StreamReader(text, leaveOpen: true);
        return await read.ReadToEndAsync(TestContext.Current.CancellationToken);
    }
}
