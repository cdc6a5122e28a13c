namespace Graft.Storage;

/// <summary>Runs a <see cref="BatchWriter"/>, and so the log's disk writes, on a dedicated thread.</summary>
/// <remarks>
/// On a shared thread, a blocking fsync would delay heartbeats (docs/internals/storage-format.md, section 2). The
/// <see cref="BatchWriter"/> makes all decisions about batches and completions; this class only manages the thread.
/// </remarks>
internal sealed class LogWriter : IDisposable
{
    private readonly BatchWriter _batches;
    private readonly Thread _thread;
    private readonly CompletionNotifier _notifier = new();
    private readonly object _gate = new();
    private volatile bool _isStopping;
    private volatile bool _isWaiting;

    // Set while a caller of TryWrite is writing instead of the writer's thread.
    private volatile bool _isBorrowed;
    private long _borrowed;
    private TimeSpan _wait;

    /// <summary>Creates the writer and starts its thread.</summary>
    /// <param name="log">The log. From now on, only this writer may modify it; others may still read.</param>
    /// <param name="options">The writer's options, or null for the defaults.</param>
    public LogWriter(WriteAheadLog log, LogWriterOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(log);
        _batches = new BatchWriter(log, options ?? new LogWriterOptions(), TimeProvider.System, _notifier);
        _thread = new Thread(Run) { IsBackground = true, Name = "graft-log" };
        _thread.UnsafeStart();
    }

    /// <summary>
    /// The number of fsyncs performed for writes, excluding those for maintenance and for the empty batches of
    /// <see cref="WriteAheadLog.StageMark()"/>.
    /// </summary>
    public long Flushes => _batches.Flushes;

    /// <summary>The number of bytes that those fsyncs made durable.</summary>
    public long Bytes => _batches.Bytes;

    /// <summary>Submits a write. Thread-safe. The writer owns the object until its completion is called.</summary>
    /// <param name="write">The write. Writes of one group are processed in submission order.</param>
    /// <param name="completion">Called exactly once with the outcome, even if the log has failed.</param>
    /// <exception cref="ObjectDisposedException">
    /// The writer has been stopped. The write was not accepted, and the completion won't be called.
    /// </exception>
    public void Submit(LogWrite write, ILogCompletion completion)
    {
        Enqueue(write, completion);
        if (IsIdle)
        {
            Wake();
        }
    }

    /// <summary>
    /// Like <see cref="Submit"/>, but does not wake the writer. If <see cref="IsIdle"/> is true afterwards, the caller
    /// must call <see cref="TryWrite"/> or <see cref="Wake"/>.
    /// </summary>
    /// <param name="write">The write.</param>
    /// <param name="completion">Called exactly once with the outcome.</param>
    public void Enqueue(LogWrite write, ILogCompletion completion)
    {
        _batches.Submit(write, completion);

        // Prevents a lost wake-up. The writer's thread sets _isWaiting before checking the queue, so either the caller
        // sees _isWaiting or that thread sees the write.
        Interlocked.MemoryBarrier();
    }

    /// <summary>Whether no thread is currently writing.</summary>
    public bool IsIdle => _isWaiting && !_isBorrowed;

    /// <summary>
    /// Writes and flushes the waiting writes on the caller's thread, which avoids the latency of waking the writer's
    /// thread.
    /// </summary>
    /// <returns>
    /// False if the writer's thread or another caller is already working, in which case the waiting writes are picked
    /// up later.
    /// </returns>
    public bool TryWrite()
    {
        lock (_gate)
        {
            if (!_isWaiting || _isBorrowed || _isStopping)
            {
                return false;
            }

            _isBorrowed = true;
        }

        try
        {
            if (_batches.Write())
            {
                _batches.Flush();
            }

            if (!_batches.WantsPreparation)
            {
                _batches.KeepReady();
            }
        }
        finally
        {
            lock (_gate)
            {
                (_isBorrowed, _borrowed) = (false, _borrowed + 1);
                if (_isStopping || _batches.HasWrites || _batches.WantsPreparation || IsSooner(_batches.IdleTime))
                {
                    Monitor.Pulse(_gate);
                }
            }
        }

        return true;
    }

    /// <summary>Wakes the writer's thread.</summary>
    public void Wake()
    {
        lock (_gate)
        {
            Monitor.Pulse(_gate);
        }
    }

    /// <summary>
    /// Writes everything submitted, marks the log as cleanly shut down, and stops the thread. Blocks until that is
    /// done. Later calls do nothing.
    /// </summary>
    /// <remarks>
    /// Must not be called from a completion, which would deadlock. If the log has failed, the pending writes complete
    /// with that failure.
    /// </remarks>
    public void Dispose()
    {
        if (!_batches.Stop())
        {
            return;
        }

        _isStopping = true;
        Wake();
        _thread.Join();
        _notifier.Dispose();
    }

    private bool IsSooner(TimeSpan time) =>
        time != Timeout.InfiniteTimeSpan && (time < _wait || _wait == Timeout.InfiniteTimeSpan);

    private void Run()
    {
        while (AwaitWrites())
        {
            if (_batches.Write())
            {
                _batches.Flush();
            }

            _batches.KeepReady();
        }

        _batches.Close();
    }

    // Returns false when the thread should exit. A new write waits for at most one step of background work.
    private bool AwaitWrites()
    {
        bool isIdle = false;
        while (!_batches.HasWrites && !_batches.WantsPreparation)
        {
            if (_isStopping)
            {
                return false;
            }

            isIdle = !_batches.Prepare(isIdle) && !IsWokenWithin(_batches.IdleTime);
        }

        return true;
    }

    private bool IsWokenWithin(TimeSpan time)
    {
        lock (_gate)
        {
            (_isWaiting, _wait) = (true, time);
            Interlocked.MemoryBarrier();
            bool isWoken = _isStopping || _batches.HasWrites;
            while (!isWoken || _isBorrowed)
            {
                long before = _borrowed;
                isWoken = Monitor.Wait(_gate, time);
                if (!isWoken && !_isBorrowed && _borrowed == before)
                {
                    break;
                }
            }

            _isWaiting = false;
            return isWoken;
        }
    }
}
