using System.Net;
using System.Net.Sockets;
using Graft.Bench.Log;

namespace Graft.Bench.Limits;

/// <summary>Two threads that exchange a message over loopback with blocking calls.</summary>
internal sealed class PingPong : IDisposable
{
    private readonly Socket _caller;
    private readonly Socket _answerer;
    private readonly Thread _thread;
    private readonly byte[] _message;

    internal PingPong(int bytes)
    {
        _message = new byte[bytes];
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen(1);
        _caller = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        _caller.Connect(listener.LocalEndPoint!);
        _answerer = listener.Accept();
        _answerer.NoDelay = true;
        _thread = new Thread(Answer) { IsBackground = true, Name = "answerer" };
        _thread.Start();
    }

    /// <summary>Returns the time of each round trip within the duration, in microseconds.</summary>
    internal List<double> Measure(TimeSpan duration) => Repeated.Measure(duration, () =>
        {
            _caller.Send(_message);
            Receive(_caller, _message);
        });

    public void Dispose()
    {
        _caller.Dispose();
        _thread.Join();
        _answerer.Dispose();
    }

    private void Answer()
    {
        byte[] message = new byte[_message.Length];
        while (Receive(_answerer, message))
        {
            _answerer.Send(message);
        }
    }

    private static bool Receive(Socket socket, byte[] message)
    {
        for (int received = 0; received < message.Length; )
        {
            int more = socket.Receive(message.AsSpan(received));
            if (more == 0)
            {
                return false;
            }

            received += more;
        }

        return true;
    }
}
