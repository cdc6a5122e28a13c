using System.Net;
using System.Net.Sockets;

namespace Graft.Run.Tests;

/// <summary>
/// Responds to PUT requests. On any other request it closes the connection, as the OS does when a process dies.
/// </summary>
internal sealed class DyingProgram : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly Task _serving;

    internal DyingProgram()
    {
        _listener.Start();
        _serving = ServeAsync();
    }

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    internal int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>The number of requests that caused a simulated crash.</summary>
    internal int Deaths { get; private set; }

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
                await ServeAsync(caller.GetStream());
            }
        }
        catch (Exception closed) when (closed is SocketException or InvalidOperationException)
        {
            // The test is over. A listener that is disposed between two accepts throws InvalidOperationException.
        }
    }

    private async Task ServeAsync(NetworkStream caller)
    {
        using var reader = new StreamReader(caller, leaveOpen: true);
        while (await reader.ReadLineAsync(Cancellation) is { } request)
        {
            int length = 0;
            while (await reader.ReadLineAsync(Cancellation) is { Length: > 0 } header)
            {
                length = header.StartsWith("Content-Length: ", StringComparison.Ordinal) ? header[^1] - '0' : length;
            }

            // Read the body. Closing with unread data would reset the connection instead of closing it normally.
            if (length > 0)
            {
                await reader.ReadBlockAsync(new char[length], Cancellation);
            }

            if (!request.StartsWith("PUT ", StringComparison.Ordinal))
            {
                Deaths++;
                return;
            }

            await caller.WriteAsync("HTTP/1.1 204 No Content\r\n\r\n"u8.ToArray(), Cancellation);
        }
    }
}
