using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Graft.Run.Tests;

/// <summary>
/// Tests TCP forwarding, for applications that use other protocols than HTTP or terminate TLS themselves.
/// </summary>
public sealed class TcpProxyTests : IDisposable
{
    private readonly TestPlace _place = new();
    private readonly TcpListener _program = new(IPAddress.Loopback, 0);
    private readonly Lines _log = new();

    public TcpProxyTests() => _program.Start();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _program.Dispose();
        _place.Dispose();
    }

    [Fact]
    public async Task The_application_can_respond_after_the_client_half_closes()
    {
        await using AppProxy door = await OpenAsync(ForwardMode.Bytes);
        using var caller = new TcpClient();
        await caller.ConnectAsync(IPAddress.Loopback, door.Port, Cancellation);

        string heard = await TalkAsync(caller, "all that I have to say");

        Assert.Equal("all that I have to say", heard);
        string line = Assert.Single(_log.Written);
        Assert.StartsWith(
            $"Warning The application can't see client addresses for 127.0.0.1:0={ProgramPort}",
            line,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task The_PROXY_header_precedes_the_first_byte()
    {
        await using AppProxy door = await OpenAsync(ForwardMode.Proxy);
        using var caller = new TcpClient();
        await caller.ConnectAsync(IPAddress.Loopback, door.Port, Cancellation);
        int port = ((IPEndPoint)caller.Client.LocalEndPoint!).Port;

        string heard = await TalkAsync(caller, "hello");

        Assert.Equal($"PROXY TCP4 127.0.0.1 127.0.0.1 {port} {door.Port}\r\nhello", heard);
        Assert.Empty(_log.Written);
    }

    [Theory]
    [InlineData("::ffff:10.0.0.9", "::ffff:10.0.0.1", "PROXY TCP4 10.0.0.9 10.0.0.1 5 80\r\n")]
    [InlineData("2001:db8::9", "2001:db8::1", "PROXY TCP6 2001:db8::9 2001:db8::1 5 80\r\n")]
    [InlineData("fe80::9%3", "fe80::1%3", "PROXY TCP6 fe80::9 fe80::1 5 80\r\n")]
    public void Addresses_follow_the_PROXY_protocol(string caller, string called, string expected) =>
        Assert.Equal(
            expected,
            TcpProxy.BuildProxyHeader(
                new IPEndPoint(IPAddress.Parse(caller), 5),
                new IPEndPoint(IPAddress.Parse(called), 80)
            )
        );

    private int ProgramPort => ((IPEndPoint)_program.LocalEndpoint).Port;

    private Task<AppProxy> OpenAsync(ForwardMode mode) =>
        AppProxy.OpenAsync(
            new ListenRule(IPAddress.Loopback, 0, ProgramPort),
            mode,
            TrustedProxies.None,
            _place.Place,
            _log,
            Cancellation
        );

    // Sends the text and half-closes the connection. The application then echoes everything that it received.
    private async Task<string> TalkAsync(TcpClient caller, string text)
    {
        NetworkStream stream = caller.GetStream();
        await stream.WriteAsync(Encoding.UTF8.GetBytes(text), Cancellation);
        caller.Client.Shutdown(SocketShutdown.Send);
        using (TcpClient served = await _program.AcceptTcpClientAsync(Cancellation))
        {
            string all = await new StreamReader(served.GetStream()).ReadToEndAsync(Cancellation);
            await served.GetStream().WriteAsync(Encoding.UTF8.GetBytes(all), Cancellation);
        }

        return await new StreamReader(stream).ReadToEndAsync(Cancellation);
    }
}
