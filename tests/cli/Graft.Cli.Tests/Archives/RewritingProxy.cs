using System.Net;
using System.Net.Sockets;
using System.Text;
using Graft.Network;

namespace Graft.Cli.Tests;

/// <summary>A TCP proxy that overwrites the bytes after each marker in a server's responses.</summary>
internal sealed class RewritingProxy : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly (string Marker, string Text)[] _edits;
    private readonly Task _accepting;

    internal RewritingProxy(NodeAddress server, params (string Marker, string Text)[] edits)
    {
        _edits = edits;
        _listener.Start();
        _accepting = AcceptAsync(server);
    }

    internal string Address => $"{_listener.LocalEndpoint}";

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting;
        _listener.Dispose();
        _stop.Dispose();
    }

    private async Task AcceptAsync(NodeAddress server)
    {
        List<Task> connections = [];
        try
        {
            while (true)
            {
                connections.Add(ForwardAsync(await _listener.AcceptSocketAsync(_stop.Token), server));
            }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(connections);
        }
    }

    private async Task ForwardAsync(Socket accepted, NodeAddress server)
    {
        await using var client = new NetworkStream(accepted, ownsSocket: true);
        using var target = new TcpClient();
        try
        {
            await target.ConnectAsync(server.Host, server.Port, _stop.Token);
            await Task.WhenAll(
                client.CopyToAsync(target.GetStream(), _stop.Token),
                RewriteAsync(target.GetStream(), client)
            );
        }
        catch (Exception closed) when (closed is IOException or OperationCanceledException)
        {
            // One side has closed the connection, or the test has ended.
        }
    }

    private async Task RewriteAsync(Stream source, Stream target)
    {
        byte[] buffer = new byte[4096];
        var pending = new Queue<byte>();
        int[] matched = new int[_edits.Length];
        while (await source.ReadAsync(buffer, _stop.Token) is > 0 and int count)
        {
            for (int at = 0; at < count; at++)
            {
                buffer[at] = pending.TryDequeue(out byte next) ? next : buffer[at];
                for (int i = 0; i < _edits.Length; i++)
                {
                    (string marker, string text) = _edits[i];
                    matched[i] =
                        buffer[at] == marker[matched[i]] ? matched[i] + 1
                        : buffer[at] == marker[0] ? 1
                        : 0;
                    if (matched[i] == marker.Length)
                    {
                        (matched[i], pending) = (0, new(Encoding.ASCII.GetBytes(text)));
                    }
                }
            }

            await target.WriteAsync(buffer.AsMemory(0, count), _stop.Token);
        }
    }
}
