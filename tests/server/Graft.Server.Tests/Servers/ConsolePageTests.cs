using System.IO.Compression;
using System.Text;
using System.Text.RegularExpressions;
using Graft.Pages;

namespace Graft.Server.Tests;

/// <summary>Tests how the console's static files are served to a browser.</summary>
public sealed partial class ConsolePageTests : IAsyncLifetime
{
    private TestServer _server = null!;

    private static CancellationToken Over => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _server = await TestServer.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task The_page_may_load_nothing_from_elsewhere()
    {
        using HttpResponseMessage page = await GetAsync("/ui/");

        Assert.Equal("text/html", page.Content.Headers.ContentType?.MediaType);
        string policy = HttpCaller.Header(page, "Content-Security-Policy")!;
        Assert.StartsWith("default-src 'none'; script-src 'self'; style-src 'self';", policy, StringComparison.Ordinal);
        Assert.Contains("frame-ancestors 'none'", policy, StringComparison.Ordinal);
        Assert.Equal("nosniff", HttpCaller.Header(page, "X-Content-Type-Options"));
        Assert.Equal("no-referrer", HttpCaller.Header(page, "Referrer-Policy"));
        Assert.Equal("no-cache", HttpCaller.Header(page, "Cache-Control"));
    }

    [Theory]
    [InlineData("/ui/sql", 200)]
    [InlineData("/ui/nodes/n2", 200)]
    [InlineData("/ui/nothing.js", 404)]
    [InlineData("/ui/../status", 200)]
    [InlineData("/ui/%2e%2e/%2e%2e/etc/passwd.txt", 404)]
    [InlineData("/uix", 404)]
    public async Task Only_paths_without_an_extension_serve_the_page(string path, int status)
    {
        using HttpResponseMessage answer = await GetAsync(path);
        Assert.Equal(status, (int)answer.StatusCode);
    }

    [Fact]
    public async Task The_root_redirects_browsers_to_the_console_and_others_to_status()
    {
        using HttpResponseMessage people = await GetAsync("/", ("Accept", "text/html,application/xhtml+xml,*/*;q=0.8"));
        using HttpResponseMessage program = await GetAsync("/", ("Accept", "*/*"));

        Assert.Equal("ui/", people.Headers.Location?.OriginalString);
        Assert.Equal("/status?pretty", program.Headers.Location?.OriginalString);
    }

    [Fact]
    public async Task A_file_that_a_browser_has_isnt_sent_again()
    {
        using HttpResponseMessage first = await GetAsync("/ui/", ("Accept-Encoding", "gzip, br"));
        Assert.Equal("gzip", Assert.Single(first.Content.Headers.ContentEncoding));
        Stream packed = await first.Content.ReadAsStreamAsync(Over);
        await using var unpacked = new GZipStream(packed, CompressionMode.Decompress);
        using var reader = new StreamReader(unpacked);
        Assert.StartsWith("<!doctype html>", await reader.ReadToEndAsync(Over), StringComparison.Ordinal);

        string tag = first.Headers.ETag!.ToString();
        using HttpResponseMessage again = await GetAsync("/ui/", ("Accept-Encoding", "gzip"), ("If-None-Match", tag));
        using HttpResponseMessage plain = await GetAsync("/ui/", ("If-None-Match", tag));

        Assert.Equal(304, (int)again.StatusCode);
        Assert.Equal(200, (int)plain.StatusCode);
    }

    [Fact]
    public void Files_are_immutable_only_under_the_current_version_path()
    {
        Dictionary<string, byte[]> Files(string script) =>
            new(StringComparer.Ordinal)
            {
                ["index.html"] = Encoding.UTF8.GetBytes("<script src=\"app.js\"></script>"),
                ["app.js"] = Encoding.UTF8.GetBytes(script),
            };

        var before = new ConsoleFiles(Files("1"));
        var after = new ConsoleFiles(Files("2"));

        string page = Encoding.UTF8.GetString(after.Find("index.html", out bool isFixed)!.Bytes.Span);
        Assert.False(isFixed);
        string script = PathOfScript().Match(page).Groups["path"].Value;
        Assert.Equal("2", Encoding.UTF8.GetString(after.Find(script, out isFixed)!.Bytes.Span));
        Assert.True(isFixed);

        // A request from a page that was loaded before an upgrade.
        Assert.NotEqual(before.Version, after.Version);
        Assert.Equal("2", Encoding.UTF8.GetString(after.Find($"{before.Version}/app.js", out isFixed)!.Bytes.Span));
        Assert.False(isFixed);
    }

    [Theory]
    [InlineData("/dev/shop/ui/", "../../../ui/?db=shop")]
    [InlineData("/dev/default/ui", "../../ui/")]
    public async Task The_console_moves_a_database_from_its_path_to_its_query(string path, string expected)
    {
        using HttpResponseMessage response = await GetAsync(path);

        Assert.Equal(expected, response.Headers.Location?.OriginalString);
    }

    [Fact]
    public async Task The_console_can_be_disabled()
    {
        await using TestServer server = await TestServer.StartAsync(static options =>
            options.ConsoleMode = ConsoleMode.Off
        );

        Assert.StartsWith("404 ", await server.Client.GetAsync("/ui/"), StringComparison.Ordinal);
    }

    [GeneratedRegex("src=\"(?<path>[^\"]+)\"", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 1000)]
    private static partial Regex PathOfScript();

    private Task<HttpResponseMessage> GetAsync(string path, params (string, string)[] headers) =>
        _server.Client.SendAsync(HttpMethod.Get, path, headers: headers);
}
