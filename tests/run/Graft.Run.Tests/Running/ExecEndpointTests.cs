using System.Net.Sockets;

namespace Graft.Run.Tests;

public sealed class ExecEndpointTests
{
    [Fact]
    public async Task The_endpoint_keeps_accepting_after_a_socket_error()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        DirectoryInfo home = Directory.CreateTempSubdirectory("graft-exec-");
        int attempts = 0;
        await using (
            new ExecEndpoint(
                home.FullName,
                static async (caller, cancellation) => await caller.SendAsync(new byte[1], cancellation),
                (listener, cancellation) =>
                    attempts++ == 0
                        ? throw new SocketException((int)SocketError.TooManyOpenSockets)
                        : listener.AcceptAsync(cancellation)
            )
        )
        {
            using var caller = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await caller.ConnectAsync(new UnixDomainSocketEndPoint(ExecEndpoint.PathIn(home.FullName)), token);

            Assert.NotEqual(0, await caller.ReceiveAsync(new byte[256], token));
        }

        home.Delete(recursive: true);
    }
}
