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
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>The number of connections made.</summary>
    internal int Visits { get; private set; }

    internal async Task RunAsync(CancellationToken over)
    {
        while (!over.IsCancellationRequested)
        {
            try
            {
                using var client = new TcpClient();
                await client.ConnectAsync("127.0.0.1", port, over);
                Visits++;
                await VisitAsync(client.GetStream(), over);
            }
            catch (Exception shown) when (shown is IOException or SocketException or OperationCanceledException)
            {
                // The node closed the connection, or the benchmark is over.
            }

            await Task.WhenAny(WaitAsync(Pause, over));
        }
    }

    private async Task WaitAsync(TimeSpan time, CancellationToken over)
    {
        await Task.Delay(time, over);
        await pauses.EndAsync(over);
    }

    private Task VisitAsync(NetworkStream node, CancellationToken over) =>
        kind switch
        {
            0 => TrickleAsync(node, $"GET /db/query?q=SELECT+1 HTTP/1.1\r\n{Host}X: ", over),
            1 => TrickleAsync(node, $"{Login}4000\r\n\r\n{{\"name\":\"", over),
            2 => FloodAsync(node, over),
            3 => GuessAsync(node, over),
            _ => TalkNonsenseAsync(node, over),
        };

    private async Task TrickleAsync(NetworkStream node, string begun, CancellationToken over)
    {
        await node.WriteAsync(Encoding.ASCII.GetBytes(begun), over);
        while (true)
        {
            await WaitAsync(5 * Pause, over);
            await node.WriteAsync("x"u8.ToArray(), over);
        }
    }

    private async Task FloodAsync(NetworkStream node, CancellationToken over)
    {
        await node.WriteAsync(Encoding.ASCII.GetBytes($"{Login}5000000\r\n\r\n"), over);
        byte[] piece = new byte[100_000];
        for (int i = 0; i < 50; i++)
        {
            await node.WriteAsync(piece, over);
            await WaitAsync(Pause, over);
        }
    }

    private static async Task GuessAsync(NetworkStream node, CancellationToken over)
    {
        string guess = Convert.ToHexString(RandomNumberGenerator.GetBytes(8));
        string login = Convert.ToBase64String(Encoding.ASCII.GetBytes($"user{guess}:{guess}"));
        string request = $"GET /status HTTP/1.1\r\n{Host}Authorization: Basic {login}\r\n\r\n";
        await node.WriteAsync(Encoding.ASCII.GetBytes(request), over);
        await ReadAsync(node, over);
    }

    // The data starts like Graft's native protocol.
    private static async Task TalkNonsenseAsync(NetworkStream node, CancellationToken over)
    {
        byte[] nonsense = [0xF7, (byte)'G', (byte)'R', (byte)'F', 2, 0, 0, 0, .. RandomNumberGenerator.GetBytes(900)];
        await node.WriteAsync(nonsense, over);
        await ReadAsync(node, over);
    }

    private static async Task ReadAsync(NetworkStream node, CancellationToken over)
    {
        using var late = CancellationTokenSource.CreateLinkedTokenSource(over);
        late.CancelAfter(Patience);
        _ = await node.ReadAsync(new byte[1000], late.Token);
    }
}
