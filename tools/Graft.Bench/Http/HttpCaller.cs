using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Graft.Bench.Http;

/// <summary>
/// A minimal HTTP client for one connection that posts JSON. It shares CPU cores with the servers, so it uses plain
/// socket calls and parses only as much HTTP as their responses need.
/// </summary>
internal sealed class HttpCaller : IDisposable
{
    /// <summary>The time after which an unresponsive server counts as failed.</summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static readonly byte[] EndOfHead = "\r\n\r\n"u8.ToArray();
    private static readonly byte[] EndOfChunks = "0\r\n\r\n"u8.ToArray();

    private readonly Uri _url;
    private readonly Socket _socket;
    private byte[] _buffer = new byte[1 << 14];
    private int _received;

    /// <exception cref="SocketException">The connection failed.</exception>
    internal HttpCaller(Uri url)
    {
        _url = url;
        _socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            NoDelay = true,
            ReceiveTimeout = (int)Patience.TotalMilliseconds,
        };
        _socket.Connect(IPAddress.Parse(url.Host), url.Port);
    }

    /// <summary>The authorization header including its line ending; empty for none.</summary>
    internal string Login { get; init; } = "";

    /// <summary>The socket, for polling.</summary>
    internal Socket Socket => _socket;

    /// <summary>The <see cref="Stopwatch"/> timestamp at which the pending request was sent.</summary>
    internal long SentAt { get; private set; }

    /// <summary>The part of the response received so far.</summary>
    internal ReadOnlySpan<byte> Answer => _buffer.AsSpan(0, _received);

    /// <summary>Sends a request. The previous response must have been received.</summary>
    /// <param name="body">The JSON body, ASCII only.</param>
    /// <exception cref="SocketException">The connection was lost.</exception>
    internal void Send(string body) => Send(_url.PathAndQuery, body);

    /// <summary>Sends a request to another path on the same server.</summary>
    /// <param name="target">The path and query string.</param>
    /// <param name="body">The JSON body, ASCII only.</param>
    /// <exception cref="SocketException">The connection was lost.</exception>
    internal void Send(string target, string body)
    {
        string request = string.Create(
            CultureInfo.InvariantCulture,
            $"POST {target} HTTP/1.1\r\nHost: {_url.Authority}\r\n{Login}Content-Type: "
                + $"application/json\r\nContent-Length: {body.Length}\r\n\r\n{body}"
        );
        _buffer = _buffer.Length < request.Length ? new byte[request.Length * 2] : _buffer;
        int count = Encoding.ASCII.GetBytes(request, _buffer);
        SentAt = Stopwatch.GetTimestamp();
        for (int sent = 0; sent < count; )
        {
            sent += _socket.Send(_buffer.AsSpan(sent, count - sent));
        }

        _received = 0;
    }

    /// <summary>Waits for more of the response, which must be a success.</summary>
    /// <returns>Whether the response is complete.</returns>
    /// <exception cref="BenchmarkFailedException">The server rejected the request, or a statement failed.</exception>
    /// <exception cref="SocketException">The connection was lost.</exception>
    internal bool Receive() =>
        TryReceive(out int status) && (status == 200 && Answer.IndexOf("\"error\""u8) < 0 ? true : throw Refused());

    /// <summary>Waits for more of the response, accepting any status.</summary>
    /// <param name="status">The HTTP status, once the response is complete.</param>
    /// <returns>Whether the response is complete.</returns>
    /// <exception cref="BenchmarkFailedException">The server closed the connection.</exception>
    /// <exception cref="SocketException">The connection was lost.</exception>
    internal bool TryReceive(out int status)
    {
        if (_received == _buffer.Length)
        {
            Array.Resize(ref _buffer, _received * 2);
        }

        int more = _socket.Receive(_buffer.AsSpan(_received));
        _received = more > 0 ? _received + more : throw new BenchmarkFailedException($"{_url} closed the connection.");
        bool isWhole = IsWhole(Answer);
        ReadOnlySpan<byte> version = "HTTP/1.1 "u8;
        status = isWhole ? int.Parse(Answer.Slice(version.Length, 3), CultureInfo.InvariantCulture) : 0;
        return isWhole;
    }

    /// <summary>Creates the exception for an unexpected response.</summary>
    internal BenchmarkFailedException Refused() =>
        new($"Unexpected response from {_url}: {Encoding.UTF8.GetString(Answer)}");

    public void Dispose() => _socket.Dispose();

    private static bool IsWhole(ReadOnlySpan<byte> answer)
    {
        int head = answer.IndexOf(EndOfHead);
        if (head < 0)
        {
            return false;
        }

        ReadOnlySpan<byte> name = "\r\nContent-Length: "u8;
        int at = answer[..head].IndexOf(name);
        return at < 0
            ? answer.EndsWith(EndOfChunks)
            : int.Parse(
                answer[(at + name.Length)..][..answer[(at + name.Length)..].IndexOf("\r\n"u8)],
                CultureInfo.InvariantCulture
            )
                <= answer.Length - head - EndOfHead.Length;
    }
}
