using System.Net.Sockets;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>
/// Simulates a user's browser. Each request goes to the next machine that accepts a connection, regardless of the URL's
/// host.
/// </summary>
internal static class AnyMachine
{
    internal static HttpClient Browse(int[] ports)
    {
        int last = 0;
        var network = new SocketsHttpHandler
        {
            PooledConnectionLifetime = TimeSpan.Zero,
            ConnectCallback = (_, cancellation) =>
            {
                int first = Interlocked.Increment(ref last);
                return ConnectAsync([.. ports.Select((_, i) => ports[(first + i) % ports.Length])], cancellation);
            },
        };
        return new HttpClient(network)
        {
            BaseAddress = new Uri("http://127.0.0.1/"),
            Timeout = TimeSpan.FromSeconds(30),
        };
    }

    // Tries the ports in order, as browsers do when a name resolves to several addresses.
    private static async ValueTask<Stream> ConnectAsync(int[] ports, CancellationToken cancellation)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync("127.0.0.1", ports[0], cancellation);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch (SocketException) when (ports.Length > 1)
        {
            socket.Dispose();
            return await ConnectAsync(ports[1..], cancellation);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
