using System.Net;
using System.Net.Sockets;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>
/// A TCP proxy between client and server. On request, it drops the response to the next call and closes the connection.
/// </summary>
internal sealed class Relay : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _end = new();
    private readonly Task _accepting;
    private int _losses;
    private int _lost;

    internal Relay()
    {
        _listener.Start();
        _accepting = AcceptAsync();
    }

    internal int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>The port to which new connections are forwarded.</summary>
    internal int Target { get; set; }

    /// <summary>The number of responses dropped.</summary>
    internal int Lost => Volatile.Read(ref _lost);

    internal void LoseNextAnswer() => Interlocked.Exchange(ref _losses, 1);

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        _listener.Dispose();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _end.Dispose();
    }

    private async Task AcceptAsync()
    {
        List<Task> passing = [];
        try
        {
            while (true)
            {
                passing.Add(PassAsync(await _listener.AcceptTcpClientAsync(_end.Token), Target));
            }
        }
        finally
        {
            await Task.WhenAll(passing);
        }
    }

    private async Task PassAsync(TcpClient client, int target)
    {
        using TcpClient caller = client;
        using var server = new TcpClient();
        using var cut = CancellationTokenSource.CreateLinkedTokenSource(_end.Token);
        try
        {
            await server.ConnectAsync(IPAddress.Loopback, target, cut.Token);
            bool hasAsked = false;
            Task there = CopyAsync(caller, server, () => hasAsked = Volatile.Read(ref _losses) > 0 || hasAsked);
            Task back = CopyAsync(server, caller, () => !(hasAsked && Interlocked.Exchange(ref _losses, 0) > 0));
            await Task.WhenAny(there, back);
            await cut.CancelAsync();
            await Task.WhenAll(there, back);
        }
        catch (Exception ended) when (ended is IOException or SocketException or OperationCanceledException)
        {
            // One side disconnected.
        }

        async Task CopyAsync(TcpClient from, TcpClient to, Func<bool> isPassed)
        {
            byte[] bytes = new byte[64 << 10];
            while (await from.GetStream().ReadAsync(bytes, cut.Token) is > 0 and var count)
            {
                if (!isPassed() && from == server)
                {
                    Interlocked.Increment(ref _lost);
                    return;
                }

                await to.GetStream().WriteAsync(bytes.AsMemory(0, count), cut.Token);
            }
        }
    }
}
