using Graft.Network;

namespace Graft.Sqlite;

/// <summary>
/// Passes a result in chunks from the thread that reads the database to the consumer. Chunks that are not consumed
/// promptly spill to disk.
/// </summary>
/// <param name="newScratch">Creates the spill storage, or returns null if none is available.</param>
/// <param name="time">The clock.</param>
/// <param name="waits">
/// Whether the reader may block. False in a simulation, where nothing runs concurrently.
/// </param>
internal sealed class ResultChunks(Func<ScratchBytes?> newScratch, TimeProvider time, bool waits) : IDisposable
{
    private const int ReadyMax = 2;

    // The total time that a reader may wait before spilling chunks to disk. A waiting reader pins an old snapshot,
    // which keeps the WAL from being reset.
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(500);

    // A waiting reader is not notified when the query's deadline passes, so it polls.
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly Queue<Chunk> _ready = new();
    private readonly AsyncSignal _signal = new();
    private readonly TaskCompletionSource _firstChunk = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ScratchBytes? _scratch;
    private TimeSpan _waited;
    private long _scratchEnd;
    private int _inScratch;
    private bool _isComplete;
    private bool _isAbandoned;

    /// <summary>Whether a chunk has been added before the last one.</summary>
    internal bool IsLarge => _firstChunk.Task.IsCompleted;

    /// <summary>The number of chunks queued in memory.</summary>
    private int InMemory => _ready.Count - _inScratch;

    /// <summary>Discards any unconsumed chunks.</summary>
    public void Dispose()
    {
        lock (_ready)
        {
            (_isAbandoned, _isComplete) = (true, true);
            Clear_NeedsLock();
            _scratch?.Dispose();
            _scratch = null;
        }
    }

    /// <summary>Adds a chunk. If the queue is full, waits for the consumer or spills the chunk to disk.</summary>
    internal void Add(byte[] chunk, ReaderHooks query)
    {
        lock (_ready)
        {
            while (waits && InMemory >= ReadyMax && !_isAbandoned && !query.MustStop())
            {
                if (_waited >= MaxWait && TryWrite_NeedsLock(chunk))
                {
                    return;
                }

                long began = time.GetTimestamp();
                Monitor.Wait(_ready, PollInterval);
                _waited += time.GetElapsedTime(began);
            }

            if (InMemory < ReadyMax || !TryWrite_NeedsLock(chunk))
            {
                Enqueue_NeedsLock(new Chunk(chunk));
            }
        }
    }

    /// <summary>Adds a chunk without waiting.</summary>
    /// <returns>False if there is no space for it.</returns>
    internal bool TryAdd(byte[] chunk)
    {
        lock (_ready)
        {
            if (InMemory >= ReadyMax)
            {
                return TryWrite_NeedsLock(chunk);
            }

            Enqueue_NeedsLock(new Chunk(chunk));
            return true;
        }
    }

    /// <summary>
    /// Discards the chunks so that the result can be produced again. None may have been consumed yet.
    /// </summary>
    internal void Restart()
    {
        lock (_ready)
        {
            Clear_NeedsLock();
        }
    }

    /// <summary>Completes the result. Never blocks.</summary>
    /// <param name="last">The last chunk; null if the query failed.</param>
    internal void End(ReadOnlyMemory<byte>? last)
    {
        lock (_ready)
        {
            _isComplete = true;
            if (last is { } chunk && !_isAbandoned)
            {
                _ready.Enqueue(new Chunk(chunk) { IsLast = true });
            }
        }

        _signal.Set();
    }

    /// <summary>Signals that the consumer has stopped reading.</summary>
    internal void Abandon()
    {
        lock (_ready)
        {
            _isAbandoned = true;
            WakeReader_NeedsLock();
        }
    }

    /// <summary>
    /// Waits until the first chunk can be taken. If that is the only chunk, the caller resumes on the thread that
    /// completes <paramref name="producer"/>.
    /// </summary>
    internal Task WaitForFirstAsync(Task producer) =>
#pragma warning disable RS0030 // A simulation never waits here.
        waits && !producer.IsCompleted ? Task.WhenAny(producer, _firstChunk.Task) : Task.CompletedTask;
#pragma warning restore RS0030

    /// <summary>Waits until a chunk can be taken or the query has failed.</summary>
    internal async ValueTask WaitUntilReadyAsync()
    {
        while (!IsReady())
        {
            await _signal.WaitAsync();
        }

        bool IsReady()
        {
            lock (_ready)
            {
                return _ready.Count > 0 || _isComplete;
            }
        }
    }

    /// <summary>
    /// Takes the next chunk. Returns null after the last one, or if the query failed. Only one consumer is allowed.
    /// </summary>
    /// <exception cref="QueryFailedException">A spilled chunk could not be read from disk.</exception>
    internal async ValueTask<(ReadOnlyMemory<byte> Bytes, bool IsLast)?> TakeAsync()
    {
        await WaitUntilReadyAsync();
        lock (_ready)
        {
            if (!_ready.TryDequeue(out Chunk chunk))
            {
                return null;
            }

            ReadOnlyMemory<byte> bytes = chunk.Length == 0 ? chunk.Bytes : Read_NeedsLock(chunk);
            WakeReader_NeedsLock();
            return (bytes, chunk.IsLast);
        }
    }

    // The first Pulse makes the runtime allocate a sync block, which a result with only one chunk doesn't need.
    private void WakeReader_NeedsLock()
    {
        if (IsLarge)
        {
            Monitor.Pulse(_ready);
        }
    }

    private void Enqueue_NeedsLock(in Chunk chunk)
    {
        _ready.Enqueue(chunk);
        _signal.Set();
        _firstChunk.TrySetResult();
    }

    private bool TryWrite_NeedsLock(byte[] chunk)
    {
        _scratch ??= newScratch();
        if (_scratch?.Write(chunk, _scratchEnd) != ResultCode.Ok)
        {
            return false;
        }

        Enqueue_NeedsLock(new Chunk(default) { Offset = _scratchEnd, Length = chunk.Length });
        _scratchEnd += chunk.Length;
        _inScratch++;
        return true;
    }

    private byte[] Read_NeedsLock(in Chunk chunk)
    {
        using HeapLimit.Reservation reservation = HeapLimit.ForRequest(chunk.Length);
        byte[] bytes = GC.AllocateUninitializedArray<byte>(chunk.Length);
        int code = _scratch!.Read(bytes, chunk.Offset);
        _inScratch--;
        if (_inScratch == 0)
        {
            // All spilled chunks are consumed, so reuse the file from its start.
            _scratchEnd = 0;
        }

        return code == ResultCode.Ok
            ? bytes
            : throw new QueryFailedException(
                $"Could not read the rest of the result from disk (SQLite error code {code})."
            );
    }

    private void Clear_NeedsLock()
    {
        _ready.Clear();
        (_scratchEnd, _inScratch) = (0, 0);
    }

    // A chunk is in memory, or on disk if Length is nonzero.
    private readonly record struct Chunk(ReadOnlyMemory<byte> Bytes)
    {
        internal long Offset { get; init; }

        internal int Length { get; init; }

        internal bool IsLast { get; init; }
    }
}
