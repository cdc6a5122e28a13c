using System.Net;
using System.Net.Sockets;
using Graft.Testing;

namespace Graft.Server.Tests;

public sealed class ListenSocketTests
{
    [Fact]
    public async Task The_backlog_is_served_but_does_not_grow_before_the_port_closes()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        var listener = new ListenSocket();
        using Socket socket = listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        socket.Listen();
        using var early = new Socket(SocketType.Stream, ProtocolType.Tcp);
        using var late = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await early.ConnectAsync(socket.LocalEndPoint!, token);
        await Poll.UntilAsync(() => listener.HasBacklog);

        Assert.SkipUnless(listener.TryStopHandshakes(), "Requires Linux 5.7.");
        await Assert.ThrowsAsync<SocketException>(() => late.ConnectAsync(socket.LocalEndPoint!, token).AsTask());
        await early.SendAsync(new byte[1], token);

        using Socket accepted = await socket.AcceptAsync(token);
        Assert.Equal(1, await accepted.ReceiveAsync(new byte[1], token));
        Assert.False(listener.HasBacklog);
    }
}
