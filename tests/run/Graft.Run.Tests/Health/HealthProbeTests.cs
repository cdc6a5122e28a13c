using System.Net;
using System.Net.Sockets;
using Graft.Testing;

namespace Graft.Run.Tests;

public sealed class HealthProbeTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(200, null)]
    [InlineData(302, null)]
    [InlineData(404, "GET /up returned status 404")]
    [InlineData(503, "GET /up returned status 503")]
    public async Task The_status_decides_and_the_host_is_only_a_header(int status, string? expected)
    {
        var requests = new List<string>();
        await using WebProgram web = await WebProgram.StartAsync(context =>
        {
            requests.Add($"{context.Request.Host.Host}{context.Request.Path}{context.Request.QueryString}");
            context.Response.StatusCode = status;
            context.Response.Headers.Location = "/login";
            return Task.CompletedTask;
        });
        Uri url = HealthCheck.Parse("http://site.invalid/up?key=secret", web.Port).Url;
        using var probe = new HealthProbe(url, port: null, HangLimit.Duration);

        Assert.Equal(expected, await probe.CheckAsync(Token));
        Assert.Equal(["site.invalid/up?key=secret"], requests);
    }

    [Fact]
    public async Task A_hung_application_fails_the_check()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        int port = ((IPEndPoint)silent.LocalEndpoint).Port;
        using var request = new HealthProbe(HealthCheck.Parse("/", port).Url, port, TimeSpan.FromMilliseconds(10));
        using var connect = new HealthProbe(url: null, port, HangLimit.Duration);

        Assert.Contains("did not respond", await request.CheckAsync(Token), StringComparison.Ordinal);
        Assert.Null(await connect.CheckAsync(Token));
    }

    [Theory]
    [InlineData("/health", 8001, "http://127.0.0.1:8001/health")]
    [InlineData("//a?b=:80", 8001, "http://127.0.0.1:8001//a?b=:80")]
    [InlineData("http://localhost:9000/up", 8001, "http://localhost:9000/up")]
    [InlineData("http://localhost:80", 8001, "http://localhost/")]
    [InlineData("http://localhost:9000/up", null, "http://localhost:9000/up")]
    public void A_path_or_a_URL_is_accepted(string text, int? port, string expected) =>
        Assert.Equal(expected, HealthCheck.Parse(text, port).Url.AbsoluteUri);

    [Theory]
    [InlineData("", 8001)]
    [InlineData("health", 8001)]
    [InlineData("/a b", 8001)]
    [InlineData("https://localhost/up", 8001)]
    [InlineData("http://ann:secret@localhost/up", 8001)]
    [InlineData("http://localhost:0/up", 8001)]
    [InlineData("/health", null)]
    public void Anything_else_is_rejected(string text, int? port) =>
        Assert.Throws<FormatException>(() => HealthCheck.Parse(text, port));
}
