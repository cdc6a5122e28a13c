using System.Net;
using System.Net.Sockets;
using Graft.Testing;

namespace Graft.Network.Tests.Sockets;

/// <summary>The two ways in which macOS reports a connection that was reset before it was accepted.</summary>
public sealed class SocketListenerTests
{
    [Fact]
    public Task A_connection_without_an_address_does_not_stop_the_listener() =>
        AcceptAfterAsync(Task.FromException<Socket>(InvalidAddress(new SocketAddress(AddressFamily.InterNetworkV6))));

    [Fact]
    public async Task A_connection_that_rejects_its_options_is_closed_and_skipped()
    {
        // A UDP socket rejects TCP_NODELAY.
        using var broken = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);

        await AcceptAfterAsync(Task.FromResult(broken));

        Assert.True(broken.SafeHandle.IsClosed);
    }

    private static ArgumentException InvalidAddress(SocketAddress address) =>
        new($"The address {address} is invalid.", nameof(address));

    private static async Task AcceptAfterAsync(Task<Socket> first)
    {
        using CancellationTokenSource limit = HangLimit.Start();
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        socket.Listen();
        int calls = 0;
        await using var listener = new SocketListener(socket, "127.0.0.1", null, null)
        {
            Accept = (real, cancellation) => calls++ == 0 ? new(first) : real.AcceptAsync(cancellation),
        };
        using var client = new TcpClient(AddressFamily.InterNetwork);
        await client.ConnectAsync(IPAddress.Loopback, listener.Address.Port, limit.Token);

        await using IConnection? connection = await listener.AcceptAsync(limit.Token);

        Assert.NotNull(connection);
        Assert.Equal(2, calls);
    }
}
