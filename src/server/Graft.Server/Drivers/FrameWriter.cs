using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Writes response frames to a stream, and keep-alive frames between them while a request runs.</summary>
/// <param name="stream">The stream.</param>
/// <param name="resources">Accounts for the memory of large frames until the client has read them.</param>
/// <param name="share">The client whose share is charged.</param>
#pragma warning disable CA1001 // The semaphore has no wait handle, and a timer may use it after the response.
internal sealed class FrameWriter(Stream stream, HranaResources resources, string share) : IDriverOutput
#pragma warning restore CA1001
{
    /// <summary>How often a transport calls <see cref="KeepAlive"/>.</summary>
    internal static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(1);

    private const int WriteBytesMax = 256 << 10;

    private static readonly byte[] KeepAliveFrame = new ResponseFrame(ResponseKind.KeepAlive).Encode(out _);

    private readonly SemaphoreSlim _writing = new(1);
    private volatile bool _isRunning;
    private int _writes;

    /// <summary>Counts the completed writes, which show that the client still reads.</summary>
    internal int Writes => Volatile.Read(ref _writes);

    /// <summary>Called with the size of a response's last frame, before that frame is written.</summary>
    internal Action<int>? OnLastFrame { private get; init; }

    /// <summary>Called if a keep-alive frame can't be sent.</summary>
    internal Action? OnDisconnect { private get; init; }

    /// <summary>Starts a response.</summary>
    internal void Begin() => _isRunning = true;

    public ValueTask SendRowsAsync(SqlRows rows, CancellationToken cancellationToken) =>
        SendAsync(new ResponseFrame(ResponseKind.Rows) { Rows = rows }, cancellationToken);

    /// <summary>Sends a frame. No keep-alive frame follows the last one of a response.</summary>
    internal ValueTask SendAsync(ResponseFrame frame, CancellationToken cancellationToken)
    {
        byte[] start = frame.Encode(out ReadOnlyMemory<byte> rest);
        return (long)start.Length + rest.Length <= ResponseSizes.MaxUnreservedSendBytes
            ? WriteAsync(frame.Kind, start, rest, cancellationToken)
            : SendLargeAsync(frame.Kind, start, rest, cancellationToken);
    }

    /// <summary>Sends a keep-alive frame, unless the response has ended or another frame is being sent.</summary>
    internal void KeepAlive(CancellationToken cancellationToken)
    {
        if (_isRunning && _writing.Wait(0, CancellationToken.None))
        {
            _ = KeepAliveAsync(cancellationToken);
        }
    }

    /// <summary>Ends a response that may lack its last frame, and waits until the stream is no longer in use.</summary>
    internal async ValueTask EndAsync()
    {
        _isRunning = false;
        await _writing.WaitAsync(CancellationToken.None);
        _writing.Release();
    }

    // The stream stays free during the wait for memory, or the driver would get no keep-alive frames and fail over.
    private ValueTask SendLargeAsync(
        ResponseKind kind,
        byte[] start,
        ReadOnlyMemory<byte> rest,
        CancellationToken cancellationToken
    ) =>
        resources.SendAsync(
            (long)start.Length + rest.Length,
            share,
            () => WriteAsync(kind, start, rest, cancellationToken),
            cancellationToken
        );

    private async ValueTask WriteAsync(
        ResponseKind kind,
        byte[] start,
        ReadOnlyMemory<byte> rest,
        CancellationToken cancellationToken
    )
    {
        await _writing.WaitAsync(cancellationToken);
        try
        {
            if (kind != ResponseKind.Rows)
            {
                _isRunning = false;
                OnLastFrame?.Invoke(start.Length + rest.Length);
            }

            await stream.WriteAsync(start, cancellationToken);
            for (int at = 0; at < rest.Length; at += WriteBytesMax, _writes++)
            {
                await stream.WriteAsync(rest.Slice(at, Math.Min(WriteBytesMax, rest.Length - at)), cancellationToken);
            }

            _writes++;
        }
        finally
        {
            _writing.Release();
        }
    }

    private async Task KeepAliveAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (_isRunning)
            {
                await stream.WriteAsync(KeepAliveFrame, cancellationToken);
                _writes++;
            }
        }
        catch (Exception lost) when (lost is IOException or OperationCanceledException or ObjectDisposedException)
        {
            OnDisconnect?.Invoke();
        }
        finally
        {
            _writing.Release();
        }
    }
}
