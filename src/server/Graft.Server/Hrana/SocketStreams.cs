using System.Collections.Concurrent;

namespace Graft.Server;

/// <summary>The streams, cursors and stored SQL texts of one WebSocket.</summary>
/// <remarks>Requests are accepted in order, and those on different streams run concurrently.</remarks>
/// <param name="resources">The resources shared by all streams.</param>
/// <param name="texts">The stored SQL texts.</param>
/// <param name="permits">The limit on outstanding requests.</param>
/// <param name="aborted">Canceled when the client disconnects.</param>
internal sealed class SocketStreams(
    HranaResources resources,
    HranaTexts texts,
    SocketPermits permits,
    CancellationToken aborted
) : IAsyncDisposable
{
    private const int StreamsMax = 1000;

    private readonly ConcurrentDictionary<int, SocketStream> _streams = new(concurrencyLevel: 1, capacity: 1);
    private readonly Dictionary<int, SocketStream> _cursors = [];

    /// <summary>Whether a stream has an open transaction. Thread-safe.</summary>
    internal bool HasTransactions => _streams.Any(static each => !each.Value.Stream.IsAutocommit);

    /// <summary>Accepts a request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="id">The request id.</param>
    /// <param name="client">The sender.</param>
    /// <returns>
    /// The stream on which the request must queue, if any, and a delegate that runs the request and writes the
    /// response.
    /// </returns>
    /// <exception cref="HranaException">
    /// The request refers to a stream, cursor or stored text that doesn't exist, creates one whose id is in use, or
    /// exceeds a limit.
    /// </exception>
    internal (SocketStream? Stream, Func<HranaWriter, ValueTask> Answer) Take(
        HranaRequest request,
        int id,
        HranaClient client
    )
    {
        // Resolve stored texts now, because the next message may close them.
        HranaRequest resolved = texts.Resolve(request);
        switch (request.Kind)
        {
            case HranaKind.StoreSql:
                texts.Store(request.Text);
                return (null, RespondEmptyAsync);
            case HranaKind.CloseSql:
                texts.Close(request.Text);
                return (null, RespondEmptyAsync);
            case HranaKind.OpenStream:
                Open(request.StreamId, client);
                return (null, RespondEmptyAsync);
            case HranaKind.CloseStream:
                // The stream may not exist: clients also close streams that failed to open.
                return _streams.TryRemove(request.StreamId, out SocketStream? closed)
                    ? (closed, writer => CloseAsync(closed, writer))
                    : (null, RespondEmptyAsync);
            case HranaKind.OpenCursor:
                SocketStream owner = Find(request.StreamId);
                if (owner.Cursor is not null || !_cursors.TryAdd(request.CursorId, owner))
                {
                    throw StreamError(
                        $"cursor {request.CursorId} is already open, or stream {request.StreamId} already has "
                            + "an open cursor"
                    );
                }

                owner.Cursor = new HranaCursor(owner.Stream, resolved.Steps, aborted);
                return (owner, RespondEmptyAsync);
            case HranaKind.FetchCursor:
                SocketStream fetched = _cursors.GetValueOrDefault(request.CursorId)
                    ?? throw StreamError($"cursor {request.CursorId} isn't open");
                HranaCursor cursor = fetched.Cursor!;
                return (fetched, writer => cursor.RespondAsync(request, writer, id));
            case HranaKind.CloseCursor:
                return _cursors.Remove(request.CursorId, out SocketStream? last)
                    ? (last, CloseCursor(last))
                    : (null, RespondEmptyAsync);
            default:
                SocketStream stream = Find(request.StreamId);
                return (stream, writer => stream.Stream.RespondAsync(resolved, writer, id, aborted));
        }

        ValueTask RespondEmptyAsync(HranaWriter writer)
        {
            HranaStream.WriteEmpty(request.Kind, writer, id);
            return ValueTask.CompletedTask;
        }

        Func<HranaWriter, ValueTask> CloseCursor(SocketStream stream)
        {
            HranaCursor cursor = stream.Cursor!;
            stream.Cursor = null;
            return async writer =>
            {
                await cursor.CompleteAsync();
                await cursor.DisposeAsync();
                await RespondEmptyAsync(writer);
            };
        }

        async ValueTask CloseAsync(SocketStream stream, HranaWriter writer)
        {
            await stream.DisposeAsync();
            await RespondEmptyAsync(writer);
        }
    }

    /// <summary>Closes all streams, rolling back open transactions.</summary>
    public async ValueTask DisposeAsync()
    {
        foreach (SocketStream stream in _streams.Values)
        {
            await stream.DisposeAsync();
        }

        texts.Dispose();
    }

    private static HranaException StreamError(string message) => new("STREAM_ERROR", message);

    private void Open(int id, HranaClient client)
    {
        if (_streams.Count >= StreamsMax)
        {
            throw new HranaException(
                "STREAM_TOO_MANY",
                $"too many open streams: the limit is {StreamsMax} per WebSocket"
            );
        }

        var own = new StreamPermits(permits, aborted);
        if (
            !_streams.TryAdd(
                id,
                new SocketStream(new HranaStream(resources, client with { Waiter = own }) { MayClose = true }, own)
            )
        )
        {
            throw StreamError($"stream {id} is already open");
        }
    }

    private SocketStream Find(int id) => _streams.GetValueOrDefault(id) ?? throw StreamError($"stream {id} isn't open");
}

/// <summary>A stream on a WebSocket.</summary>
/// <param name="stream">The underlying stream.</param>
/// <param name="permits">Counts the stream's outstanding requests.</param>
internal sealed class SocketStream(HranaStream stream, StreamPermits permits) : IAsyncDisposable
{
    internal HranaStream Stream => stream;

    internal StreamPermits Permits => permits;

    /// <summary>Completes when the response to the most recently accepted request has been sent.</summary>
    internal Task Last { get; set; } = Task.CompletedTask;

    /// <summary>The open cursor, if any.</summary>
    internal HranaCursor? Cursor { get; set; }

    public async ValueTask DisposeAsync()
    {
        await (Cursor?.DisposeAsync() ?? ValueTask.CompletedTask);
        await stream.DisposeAsync();
    }
}
