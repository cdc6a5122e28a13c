using System.Net.Sockets;

namespace Graft.Run;

/// <summary>
/// The endpoint through which <c>graft exec</c> asks the local node to run a command alongside the application.
/// </summary>
/// <remarks>
/// The endpoint is a Unix socket in the data directory. The supervisor runs commands only for the application's user
/// and root. Linux's abstract socket namespace would be unsafe: names there have no owner, so any user could claim the
/// name first and receive other users' file descriptors.
/// </remarks>
internal sealed class ExecEndpoint : IAsyncDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly Socket _listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly CancellationTokenSource _ended = new();
    private readonly Func<Socket, CancellationToken, Task> _serve;
    private readonly string _path;
    private readonly Task _accepting;

    /// <param name="home">The node's data directory.</param>
    /// <param name="serve">Serves one connection, which is closed afterwards.</param>
    /// <param name="accept">Replaces <see cref="Socket.AcceptAsync(CancellationToken)"/> in tests.</param>
    /// <exception cref="IOException">The socket could not be created.</exception>
    internal ExecEndpoint(
        string home,
        Func<Socket, CancellationToken, Task> serve,
        Func<Socket, CancellationToken, ValueTask<Socket>>? accept = null
    )
    {
        (_serve, _path) = (serve, PathIn(home));
        try
        {
            File.Delete(_path);
            _listener.Bind(new UnixDomainSocketEndPoint(_path));
            _listener.Listen();
        }
        catch (Exception exception) when (exception is SocketException or ArgumentOutOfRangeException)
        {
            _listener.Dispose();
            _ended.Dispose();
            throw new IOException($"Can't create the socket {_path}. {exception.Message}", exception);
        }

        _accepting = AcceptAsync(accept ?? (static (listener, ended) => listener.AcceptAsync(ended)));
    }

    internal static string PathIn(string home) => Path.Join(home, "exec.sock");

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        _listener.Dispose();
        await _accepting;
        _ended.Dispose();
        File.Delete(_path);
    }

    private async Task AcceptAsync(Func<Socket, CancellationToken, ValueTask<Socket>> accept)
    {
        var serving = new List<Task>();
        try
        {
            while (true)
            {
                try
                {
                    Socket caller = await accept(_listener, _ended.Token);
                    serving.RemoveAll(static each => each.IsCompleted);
                    serving.Add(ServeAsync(caller));
                }
                catch (SocketException)
                {
                    // The error may be temporary, such as a lack of file descriptors. Callers wait in the backlog.
                    await Task.Delay(RetryDelay, _ended.Token);
                }
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
        {
            await Task.WhenAll(serving);
        }
    }

    private async Task ServeAsync(Socket caller)
    {
        using (caller)
        {
            await _serve(caller, _ended.Token);
        }
    }
}
