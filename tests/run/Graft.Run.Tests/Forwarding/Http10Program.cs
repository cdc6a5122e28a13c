using System.Net;
using System.Net.Sockets;

namespace Graft.Run.Tests;

/// <summary>
/// An HTTP/1.0 application that serves one request per connection, and closes the connection as late as possible: when
/// the next request arrives, or when the client closes.
/// </summary>
internal sealed class Http10Program : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly Task _serving;

    internal Http10Program()
    {
        _listener.Start();
        _serving = ServeAsync();
    }

    internal int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public async ValueTask DisposeAsync()
    {
        _listener.Dispose();
        await _serving;
    }

    private async Task ServeAsync()
    {
        try
        {
            while (true)
            {
                using TcpClient caller = await _listener.AcceptTcpClientAsync(CancellationToken.None);
                using var request = new StreamReader(caller.GetStream());
                while (await request.ReadLineAsync(CancellationToken.None) is { Length: > 0 }) { }

                await caller
                    .GetStream()
                    .WriteAsync("HTTP/1.0 200 OK\r\nContent-Length: 4\r\n\r\ndone"u8.ToArray(), CancellationToken.None);
                await request.ReadLineAsync(CancellationToken.None);
            }
        }
        catch (Exception closed)
            when (closed is SocketException or ObjectDisposedException or InvalidOperationException)
        {
            // The test is over.
        }
    }
}
