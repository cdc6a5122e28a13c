#pragma warning disable RS0030 // A simulation has no batches, and its readers never wait for a consumer.

namespace Graft.Sqlite;

/// <summary>
/// A client's query. Its task completes with the whole result or, once a streamed result turns out to be large, with
/// an empty one and <see cref="Stream"/> set. Short queries thus don't pay for streaming.
/// </summary>
/// <param name="service">Runs the query.</param>
/// <param name="pool">The readers of the state that was found to be fresh enough.</param>
/// <param name="query">The query.</param>
/// <param name="context">Receives the index of the snapshot before the task completes.</param>
/// <param name="streamCancellation">The source of the token, which a stream takes over; null to never stream.</param>
/// <param name="cancellation">Cancels the query.</param>
#pragma warning disable CA1001 // The caller disposes the stream, which owns the chunks.
internal sealed class QueryJob(
    QueryService service,
    ReaderPool pool,
    ReaderQuery query,
    QueryContext context,
    CancellationTokenSource? streamCancellation,
    CancellationToken cancellation
) : TaskCompletionSource<ReadOnlyMemory<byte>>, IBatchedQuery
#pragma warning restore CA1001
{
    private const int WholeBytesMax = 256 << 10;

    private Task<ReadOnlyMemory<byte>>? _running;
    private (ResultChunks Chunks, TaskCompletionSource Ended)? _large;
    private bool _wasPassedOn;

    public bool IsUrgent => false;

    internal StreamingResult? Stream { get; private set; }

    /// <summary>Starts the query in the current thread's batch, or else on a reader's thread.</summary>
    internal void Start()
    {
        if (!service.IsInline && QueryBatch.Current is { } batch)
        {
            batch.Add(this);
        }
        else
        {
            Complete();
        }
    }

    public void Run() => _running ??= RunAsync(mayRunHere: true);

    public void Complete() => _ = CompleteAsync();

    public void Execute()
    {
        Run();
        Complete();
    }

    // The shared threads pass the job on again if all of them are stuck.
    public void PassOn()
    {
        bool isFirst = !_wasPassedOn;
        _wasPassedOn = true;
        if (!isFirst || !QueryThreads.Shared.TryAdd(this))
        {
            ThreadPool.UnsafeQueueUserWorkItem(static job => job.Complete(), this, preferLocal: false);
        }
    }

    private Task<ReadOnlyMemory<byte>> RunAsync(bool mayRunHere) =>
        service.RunAsync(pool, query, context, streamCancellation is null ? null : AddChunk, mayRunHere, cancellation);

    private async Task CompleteAsync()
    {
        CallerContext.Leave();
        ReadOnlyMemory<byte>? result = null;
        try
        {
            result = await (_running ?? RunAsync(mayRunHere: false));
            if (streamCancellation is not null && result.Value.Length > WholeBytesMax)
            {
                _large ??= OpenStream();
            }
        }
#pragma warning disable CA1031 // Every exception is passed to the caller or to the stream's consumer.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            Exception failure =
                streamCancellation is not null && exception is SqliteException
                    ? new QueryFailedException(exception)
                    : exception;
            if (_large is not { } large)
            {
                SetException(failure);
                return;
            }

            large.Ended.SetException(failure);
        }

        _large?.Chunks.End(result);
        _large?.Ended.TrySetResult();
        TrySetResult(_large is null ? result.GetValueOrDefault() : default);
    }

    private void AddChunk(byte[] chunk, ReaderHooks hooks)
    {
        bool isFirst = _large is null;
        _large ??= OpenStream();
        _large.Value.Chunks.Add(chunk, hooks);
        if (isFirst && !service.IsInline)
        {
            // This thread keeps producing rows, and will wait for the consumer.
            ThreadPool.UnsafeQueueUserWorkItem(static job => job.TrySetResult(default), this, preferLocal: false);
        }
    }

    private (ResultChunks Chunks, TaskCompletionSource Ended) OpenStream()
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        ResultChunks chunks = service.CreateChunks();
        Stream = new StreamingResult(chunks, ended.Task, streamCancellation);
        return (chunks, ended);
    }
}
