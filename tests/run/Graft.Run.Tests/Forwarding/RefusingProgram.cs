using System.Net;
using System.Net.Sockets;

namespace Graft.Run.Tests;

/// <summary>An application that rejects each upload without reading it and closes the connection.</summary>
internal sealed class RefusingProgram : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly Task _serving;

    internal RefusingProgram()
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
                NetworkStream stream = caller.GetStream();
                await stream.ReadExactlyAsync(new byte[4], CancellationToken.None);
                await stream.WriteAsync(
                    "HTTP/1.1 413 Too Large\r\nContent-Length: 9\r\nConnection: close\r\n\r\ntoo large"u8.ToArray(),
                    CancellationToken.None
                );
            }
        }
        catch (Exception closed) when (closed is SocketException or ObjectDisposedException)
        {
            // The test is over.
        }
    }
}
