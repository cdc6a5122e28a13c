using System.Net;

namespace Graft.Run.Tests;

/// <summary>
/// Tests the forwarding headers that the application receives, and which senders are trusted to set them.
/// </summary>
public sealed class ForwardedRequestTests : IAsyncLifetime
{
    private readonly TestPlace _place = new();
    private readonly HttpClient _caller = new(new SocketsHttpHandler { UseProxy = false });
    private readonly SortedDictionary<string, string> _seen = new(StringComparer.OrdinalIgnoreCase);
    private readonly Lines _log = new();
    private WebProgram? _program;
    private AppProxy? _door;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() =>
        _program = await WebProgram.StartAsync(context =>
        {
            foreach ((string name, var value) in context.Request.Headers)
            {
                _seen[name] = value.ToString();
            }

            return context.WebSockets.IsWebSocketRequest ? Echo.ServeAsync(context) : Task.CompletedTask;
        });

    public async ValueTask DisposeAsync()
    {
        _caller.Dispose();
        await (_door?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _program!.DisposeAsync();
        _place.Dispose();
    }

    [Fact]
    public async Task Forwarding_headers_from_an_untrusted_client_are_replaced()
    {
        await OpenAsync("10.0.0.0/8", "::1");

        await AskAsync(
            "Forwarded: for=203.0.113.9",
            "X-Real-IP: 203.0.113.9",
            "X-Forwarded-For: 203.0.113.9",
            "X-Forwarded-Port: 443",
            "x-forwarded-host: evil.example",
            "X_Forwarded_For: 203.0.113.9",
            "Connection: X-Forwarded-Proto"
        );

        Assert.Equal(
            [
                "Host: shop.example",
                "X-Forwarded-For: 127.0.0.1",
                "X-Forwarded-Host: shop.example",
                "X-Forwarded-Proto: http",
            ],
            Seen()
        );
        Assert.Empty(_log.Written);
    }

    [Fact]
    public async Task A_trusted_proxys_headers_are_kept_and_its_address_is_appended()
    {
        await OpenAsync("127.0.0.1");

        await AskAsync(
            "X-Forwarded-For: 198.51.100.7, 203.0.113.9",
            "X-Forwarded-Proto: https",
            "X-Forwarded-Host: www.example",
            "X-Forwarded-Port: 443",
            "X-Real-IP: 203.0.113.9"
        );

        Assert.Equal(
            [
                "Host: shop.example",
                "X-Forwarded-For: 198.51.100.7, 203.0.113.9, 127.0.0.1",
                "X-Forwarded-Host: www.example",
                "X-Forwarded-Port: 443",
                "X-Forwarded-Proto: https",
                "X-Real-IP: 203.0.113.9",
            ],
            Seen()
        );
        Assert.Empty(_log.Written);
    }

    [Fact]
    public async Task Headers_that_a_proxy_omits_are_added()
    {
        await OpenAsync("127.0.0.0/8");

        await AskAsync("X-Forwarded-Proto: https");

        Assert.Equal(
            [
                "Host: shop.example",
                "X-Forwarded-For: 127.0.0.1",
                "X-Forwarded-Host: shop.example",
                "X-Forwarded-Proto: https",
            ],
            Seen()
        );
    }

    [Fact]
    public async Task Spoofed_headers_passed_through_by_a_proxy_are_dropped()
    {
        await OpenAsync("127.0.0.1");

        await AskAsync(
            "X-Forwarded-For: 203.0.113.9",
            "X-Forwarded-Proto: https",
            "X_Forwarded_For: 10.0.0.1",
            "Forwarded: for=10.0.0.1;proto=http"
        );

        Assert.Equal(
            [
                "Host: shop.example",
                "X-Forwarded-For: 203.0.113.9, 127.0.0.1",
                "X-Forwarded-Host: shop.example",
                "X-Forwarded-Proto: https",
            ],
            Seen()
        );
    }

    [Fact]
    public async Task A_proxys_standard_Forwarded_header_is_extended()
    {
        await OpenAsync("127.0.0.1");

        await AskAsync("Forwarded: for=203.0.113.9;proto=https;host=shop.example");

        Assert.Equal(
            ["Forwarded: for=203.0.113.9;proto=https;host=shop.example, for=127.0.0.1", "Host: shop.example"],
            Seen()
        );
    }

    [Fact]
    public async Task A_WebSocket_request_gets_forwarding_headers()
    {
        string door = await OpenAsync();

        await Echo.AskAsync(door, "hello");

        Assert.Equal("127.0.0.1", _seen["X-Forwarded-For"]);
    }

    [Fact]
    public async Task An_untrusted_proxy_is_logged_once()
    {
        await OpenAsync();

        await AskAsync("X-Forwarded-Proto: https");
        await AskAsync("X-Forwarded-Proto: https");

        Assert.Equal("http", _seen["X-Forwarded-Proto"]);
        string line = Assert.Single(_log.Written);
        Assert.EndsWith("If this address is your proxy, add --trust-proxy 127.0.0.1.", line, StringComparison.Ordinal);
    }

    private IEnumerable<string> Seen() => _seen.Select(static header => $"{header.Key}: {header.Value}");

    private async Task<string> OpenAsync(params string[] proxies)
    {
        _door = await AppProxy.OpenAsync(
            new ListenRule(IPAddress.Loopback, 0, _program!.Port),
            ForwardMode.Http,
            TrustedProxies.Parse(proxies),
            _place.Place,
            _log,
            Cancellation
        );
        return $"http://127.0.0.1:{_door.Port}";
    }

    private async Task AskAsync(params string[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://127.0.0.1:{_door!.Port}");
        request.Headers.Host = "shop.example";
        foreach (string header in headers)
        {
            string[] parts = header.Split(": ", 2);
            Assert.True(request.Headers.TryAddWithoutValidation(parts[0], parts[1]));
        }

        using HttpResponseMessage answer = await _caller.SendAsync(request, Cancellation);
        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
    }
}
