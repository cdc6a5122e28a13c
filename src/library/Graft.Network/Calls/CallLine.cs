using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// An RPC channel to one destination. All calls share one connection, which is opened on first use and reopened after a
/// loss.
/// </summary>
/// <remarks>
/// Only one connection attempt runs at a time. Concurrent calls wait for that attempt, each up to its own timeout.
/// Thread-safe.
/// </remarks>
internal sealed class CallLine : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly Func<Task<CallConnection>> _open;
    private readonly string _name;
    private readonly TimeProvider _time;
    private volatile Task<CallConnection>? _opened;
    private volatile bool _isDisposed;

    /// <summary>Creates a channel. No connection is opened until the first call.</summary>
    /// <param name="open">
    /// Opens a connection, and is called again after that connection is lost. Runs under a lock, and must not call back
    /// into this channel.
    /// </param>
    /// <param name="name">The destination's name, for error messages.</param>
    /// <param name="time">The clock.</param>
    public CallLine(Func<Task<CallConnection>> open, string name, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(open);
        ArgumentNullException.ThrowIfNull(time);
        (_open, _name, _time) = (open, name, time);
    }

    /// <summary>Whether the channel currently has an open connection.</summary>
    public bool IsOpen => _opened is { } opened && IsUp(opened);

    /// <inheritdoc cref="CallConnection.CallAsync(ushort, GroupId, ReadOnlyMemory{byte}, TimeSpan, byte,
    /// Action{ReadOnlyMemory{byte}}, CancellationToken)" path="/*[not(self::param)]"/>
    /// <param name="method">The method number, as defined by the host.</param>
    /// <param name="group">The target group.</param>
    /// <param name="body">The request body, at most <see cref="WireLimits.CallBodyBytesMax"/> bytes.</param>
    /// <param name="timeout">The timeout for the whole call, including connecting.</param>
    /// <param name="hops">The number of times the request has been forwarded, including this time.</param>
    /// <param name="cancellation">Cancels the wait. Does not undo the call's effects.</param>
    public async ValueTask<CallReply> CallAsync(
        ushort method,
        GroupId group,
        ReadOnlyMemory<byte> body,
        TimeSpan timeout,
        byte hops,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        (CallConnection connection, TimeSpan left) = await ConnectAsync(timeout, cancellation);
        return await CallOnAsync(connection, method, group, body, left, TimeSpan.Zero, hops, cancellation);
    }

    /// <summary>
    /// Like <see cref="CallConnection.CallWithExtensionAsync"/>. The method depends on the handshake, because the
    /// server may have been replaced by another release since the last connection.
    /// </summary>
    internal ValueTask<CallReply> CallWithExtensionAsync(
        Func<Welcome, ushort> method,
        GroupId group,
        ReadOnlyMemory<byte> body,
        TimeSpan timeout,
        TimeSpan extension,
        CancellationToken cancellation
    ) =>
        FindOpen() is { } connection
            ? CallOnAsync(connection, method(connection.Server), group, body, timeout, extension, hops: 0, cancellation)
            : ConnectAndCallAsync(method, group, body, timeout, extension, cancellation);

    // A caller that selects its group by name doesn't know the ID before the handshake.
    private static ValueTask<CallReply> CallOnAsync(
        CallConnection connection,
        ushort method,
        GroupId group,
        ReadOnlyMemory<byte> body,
        TimeSpan timeout,
        TimeSpan extension,
        byte hops,
        CancellationToken cancellation
    ) =>
        connection.CallWithExtensionAsync(
            method,
            connection.Server.Group ?? group,
            body,
            timeout,
            extension,
            hops,
            onItem: null,
            cancellation
        );

    private async ValueTask<CallReply> ConnectAndCallAsync(
        Func<Welcome, ushort> method,
        GroupId group,
        ReadOnlyMemory<byte> body,
        TimeSpan timeout,
        TimeSpan extension,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        (CallConnection opened, TimeSpan left) = await ConnectAsync(timeout, cancellation);
        return await CallOnAsync(opened, method(opened.Server), group, body, left, extension, hops: 0, cancellation);
    }

    private async ValueTask<(CallConnection Connection, TimeSpan Left)> ConnectAsync(
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        long began = _time.GetTimestamp();
        CallConnection connection;
        try
        {
            connection = await GetAsync().WaitAsync(timeout, _time, cancellation);
        }
        catch (Exception exception) when (exception is IOException or TimeoutException or InvalidOperationException)
        {
            throw new CallNotSentException($"Cannot connect to {_name}. {exception.Message}");
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new CallNotSentException($"Cannot connect to {_name}. The channel was closed.");
        }

        TimeSpan left = timeout - _time.GetElapsedTime(began);
        return left > TimeSpan.Zero
            ? (connection, left)
            : throw new CallNotSentException($"The call timed out during the handshake with {_name}.");
    }

    /// <summary>
    /// Closes the channel. Pending calls fail as if the connection had been lost, and later calls fail with
    /// <see cref="CallNotSentException"/>.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        Task<CallConnection>? opened;
        lock (_gate)
        {
            (_isDisposed, opened) = (true, _opened);
        }

        if (opened is null)
        {
            return;
        }

        try
        {
            CallConnection connection = await opened;
            await connection.DisposeAsync();
        }
        catch (Exception exception) when (ConnectionFaults.Is(exception))
        {
            // The connection never opened. The callers that waited for it have already seen the error.
        }
    }

    private Task<CallConnection> GetAsync()
    {
        lock (_gate)
        {
            if (_isDisposed)
            {
                throw new CallNotSentException($"The channel to {_name} is closed.");
            }

            if (_opened is null || (_opened.IsCompleted && !IsUp(_opened)))
            {
                using BlockingContext.Scope scope = BlockingContext.Share();
                _opened = _open();
            }

            return _opened;
        }
    }

#pragma warning disable VSTHRD002 // The task has completed.
    private CallConnection? FindOpen() => !_isDisposed && _opened is { } opened && IsUp(opened) ? opened.Result : null;

    private static bool IsUp(Task<CallConnection> opened) =>
        opened.IsCompletedSuccessfully && opened.Result.WhyClosed is null;
#pragma warning restore VSTHRD002
}
