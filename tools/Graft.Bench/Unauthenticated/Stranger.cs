using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;

namespace Graft.Bench.Strangers;

/// <summary>An unauthenticated client that misbehaves toward a node in one of five ways until it is canceled.</summary>
/// <param name="port">The node's port on this machine.</param>
/// <param name="kind">The kind of misbehavior.</param>
/// <param name="pauses">Controls when the client pauses.</param>
internal sealed class Stranger(int port, int kind, Pauses pauses)
{
    internal const int Kinds = 5;

    private const string Host = "Host: 127.0.0.1\r\n";
    private const string Login = $"POST /api/v1/login HTTP/1.1\r\n{Host}X-Graft: 1\r\nContent-Length: ";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>The number of connections made.</summary>
    internal int Visits { get; private set; }

    internal async Task RunAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            try
            {
                using var client = new TcpClient();
                await client.ConnectAsync("127.0.0.1", port, cancellation);
                Visits++;
                await VisitAsync(client.GetStream(), cancellation);
            }
            catch (Exception shown) when (shown is IOException or SocketException or OperationCanceledException)
            {
                // The node closed the connection, or the benchmark is over.
            }

            await Task.WhenAny(WaitAsync(Pause, cancellation));
        }
    }

    private async Task WaitAsync(TimeSpan time, CancellationToken cancellation)
    {
        await Task.Delay(time, cancellation);
        await pauses.EndAsync(cancellation);
    }

    private Task VisitAsync(NetworkStream node, CancellationToken cancellation) =>
        kind switch
        {
            0 => TrickleAsync(node, $"GET /db/query?q=SELECT+1 HTTP/1.1\r\n{Host}X: ", cancellation),
            1 => TrickleAsync(node, $"{Login}4000\r\n\r\n{{\"name\":\"", cancellation),
            2 => FloodAsync(node, cancellation),
            3 => GuessAsync(node, cancellation),
            _ => TalkNonsenseAsync(node, cancellation),
        };

    private async Task TrickleAsync(NetworkStream node, string begun, CancellationToken cancellation)
    {
        await node.WriteAsync(Encoding.ASCII.GetBytes(begun), cancellation);
        while (true)
        {
            await WaitAsync(5 * Pause, cancellation);
            await node.WriteAsync("x"u8.ToArray(), cancellation);
        }
    }

    private async Task FloodAsync(NetworkStream node, CancellationToken cancellation)
    {
        await node.WriteAsync(Encoding.ASCII.GetBytes($"{Login}5000000\r\n\r\n"), cancellation);
        byte[] piece = new byte[100_000];
        for (int i = 0; i < 50; i++)
        {
            await node.WriteAsync(piece, cancellation);
            await WaitAsync(Pause, cancellation);
        }
    }

    private static async Task GuessAsync(NetworkStream node, CancellationToken cancellation)
    {
        string guess = Convert.ToHexString(RandomNumberGenerator.GetBytes(8));
        string login = Convert.ToBase64String(Encoding.ASCII.GetBytes($"user{guess}:{guess}"));
        string request = $"GET /status HTTP/1.1\r\n{Host}Authorization: Basic {login}\r\n\r\n";
        await node.WriteAsync(Encoding.ASCII.GetBytes(request), cancellation);
        await ReadAsync(node, cancellation);
    }

    // The data starts like Graft's native protocol.
    private static async Task TalkNonsenseAsync(NetworkStream node, CancellationToken cancellation)
    {
        byte[] nonsense = [0xF7, (byte)'G', (byte)'R', (byte)'F', 2, 0, 0, 0, .. RandomNumberGenerator.GetBytes(900)];
        await node.WriteAsync(nonsense, cancellation);
        await ReadAsync(node, cancellation);
    }

    private static async Task ReadAsync(NetworkStream node, CancellationToken cancellation)
    {
        using var late = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        late.CancelAfter(Timeout);
        _ = await node.ReadAsync(new byte[1000], late.Token);
    }
}
