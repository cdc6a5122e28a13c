using System.Net.Sockets;
using Graft.Testing;
using Graft.Tests.Support;

namespace Graft.Server.Tests;

/// <summary>Tests connections on which the client hasn't sent a request yet.</summary>
[Trait("Tier", "All")]
public sealed class UnusedConnectionTests
{
    private readonly VirtualTime _time = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_request_timeout_starts_with_the_first_byte()
    {
        await using TestServer server = await StartAsync();
        using TcpClient silent = await ConnectAsync(server);
        await Poll.UntilAsync(() => _time.HasTimer(RequestLimits.IdleMax));
        using TcpClient slow = await ConnectAsync(server);

        await slow.GetStream().WriteAsync("G"u8.ToArray(), Token);
        await Poll.UntilAsync(() => _time.HasTimer(UnauthenticatedLimits.TimeMax));
        _time.MoveToNext().ForEach(static expire => expire());
        string? slowResponse = await ReadLineAsync(slow);
        await silent.GetStream().WriteAsync("GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray(), Token);

        Assert.Null(slowResponse);
        Assert.Equal("HTTP/1.1 200 OK", await ReadLineAsync(silent));
    }

    [Fact]
    public async Task A_stopping_server_does_not_wait_for_the_idle_timeout()
    {
        TestServer server = await StartAsync(static options => options.DrainTimeout = TimeSpan.FromHours(1));
        using TcpClient silent = await ConnectAsync(server);
        await Poll.UntilAsync(() => _time.HasTimer(RequestLimits.IdleMax));

        // The clock stands still, so the idle timeout never expires.
        await server.DisposeAsync().AsTask().WaitAsync(HangLimit.Duration, Token);

        Assert.Null(await ReadLineAsync(silent));
    }

    private Task<TestServer> StartAsync(Action<ServerOptions>? configure = null) =>
        TestServer.StartAsync(configure, change: dependencies => dependencies with { ConnectionTime = _time });

    private static async Task<TcpClient> ConnectAsync(TestServer server)
    {
        var client = new TcpClient();
        await client.ConnectAsync(server.Server.Address.Host, server.Server.Address.Port, Token);
        return client;
    }

    // Returns null if the server closes or resets the connection.
    private static async Task<string?> ReadLineAsync(TcpClient client)
    {
        using var reader = new StreamReader(client.GetStream());
        try
        {
            return await reader.ReadLineAsync(Token).AsTask().WaitAsync(HangLimit.Duration, Token);
        }
        catch (IOException)
        {
            return null;
        }
    }
}
