using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Graft.DataBench.Comparison;

/// <summary>Forwards loopback ports, and delays the data in both directions without limiting the bandwidth.</summary>
/// <remarks>It has its own threads, because the thread pool is busy with the benchmark's clients.</remarks>
internal sealed class DelayProxy : IDisposable
{
    private readonly ConcurrentQueue<IDisposable> _sockets = new();

    /// <summary>The time that the proxy adds to a round trip.</summary>
    internal int RoundTripMilliseconds { get; set; }

    /// <summary>Returns a new port that leads to the given one.</summary>
    internal int Forward(int port)
    {
        var listener = new TcpListener(IPAddress.Loopback, 0);
        _sockets.Enqueue(listener);
        listener.Start();
        Start(
            () =>
            {
                while (true)
                {
                    Socket client = listener.AcceptSocket();
                    Start(() => Connect(client, port), whenDone: static () => { });
                }
            },
            whenDone: listener.Dispose
        );
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }

    public void Dispose()
    {
        while (_sockets.TryDequeue(out IDisposable? socket))
        {
            socket.Dispose();
        }
    }

    private void Connect(Socket client, int port)
    {
        var server = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _sockets.Enqueue(client);
        _sockets.Enqueue(server);
        try
        {
            server.Connect(IPAddress.Loopback, port);
        }
        catch (SocketException)
        {
            client.Dispose();
            return;
        }

        client.NoDelay = server.NoDelay = true;

        // Both directions take whole milliseconds, which is the resolution of a sleep.
        Copy(client, server, () => (RoundTripMilliseconds + 1) / 2);
        Copy(server, client, () => RoundTripMilliseconds / 2);
    }

    private void Copy(Socket from, Socket to, Func<int> milliseconds)
    {
        var chunks = new BlockingCollection<(long ReceivedAt, byte[] Bytes)>();
        Start(Receive, whenDone: chunks.CompleteAdding);
        Start(Send, whenDone: to.Dispose);

        void Receive()
        {
            byte[] buffer = new byte[1 << 16];
            for (int length; (length = from.Receive(buffer)) > 0; )
            {
                chunks.Add((Stopwatch.GetTimestamp(), buffer[..length]));
            }
        }

        void Send()
        {
            foreach ((long receivedAt, byte[] bytes) in chunks.GetConsumingEnumerable())
            {
                // Sleep truncates to whole milliseconds.
                double wait = milliseconds() - Stopwatch.GetElapsedTime(receivedAt).TotalMilliseconds;
                if (wait > 0)
                {
                    Thread.Sleep((int)Math.Ceiling(wait));
                }

                to.Send(bytes);
            }
        }
    }

    private static void Start(Action work, Action whenDone) =>
        new Thread(() =>
        {
            try
            {
                work();
            }
            catch (Exception closed) when (closed is SocketException or InvalidOperationException)
            {
                // A server has closed the connection, or the proxy was disposed.
            }
            finally
            {
                whenDone();
            }
        })
        {
            IsBackground = true,
        }.Start();
}
