namespace Graft.Network;

/// <summary>
/// Resumes the callers of responses that arrived together, one after another on the thread that read the responses, and
/// sends their next requests in one write.
/// </summary>
/// <remarks>
/// <para>
/// If each caller resumed on the thread pool, the next requests would leave a few at a time. Both sides would make a
/// system call and wake a thread for each of those writes, and the leader would form small batches.
/// </para>
/// <para>
/// Continuations are application code, which may be slow or block. After <see cref="RunTimeMax"/>, or after
/// <see cref="StallMax"/> if a continuation doesn't return, the remaining callers resume on the thread pool and the
/// queued requests are sent. Slow continuations also pause batching, for long enough that such delays stay rare.
/// </para>
/// </remarks>
/// <param name="outbox">The connection's send queue.</param>
/// <param name="time">The clock.</param>
internal sealed class ResponseBatcher(Outbox outbox, TimeProvider time)
{
    /// <summary>The size of the largest request that waits for the end of a batch.</summary>
    internal const int DeferredBytesMax = 4 << 10;

    /// <summary>The length of a pause, as a multiple of the delay that caused the pause.</summary>
    internal const int PauseFactor = 20;

    /// <summary>How long one thread resumes the callers of a batch.</summary>
    internal static readonly TimeSpan RunTimeMax = TimeSpan.FromMilliseconds(2);

    /// <summary>The longest time that callers and requests wait for a continuation that doesn't return.</summary>
    internal static readonly TimeSpan StallMax = TimeSpan.FromMilliseconds(4);

    // Continuations that take longer on average gain more from running in parallel.
    private static readonly TimeSpan ContinuationTimeMax = TimeSpan.FromMicroseconds(50);

    [ThreadStatic]
    private static Batch? _running;

    [ThreadStatic]
    private static bool _isResumedAlone;

    // Only the connection's read loop uses this field.
    private Batch? _collecting;

    // An empty batch that no thread uses any longer.
    private Batch? _spare;
    private long _pausedUntil = long.MinValue;

    /// <summary>Whether the current thread has resumed the caller of a response that arrived alone.</summary>
    internal static bool IsResumedAlone => _isResumedAlone;

    /// <summary>Releases the other callers and the queued requests, if a batch has resumed the current code.</summary>
    internal static void BeforeBlocking()
    {
        if (_running is { HasStalled: false } batch)
        {
            batch.OnStall();
        }
    }

    /// <summary>Completes a call. Its caller resumes after the connection event, or on another thread.</summary>
    internal void Complete(PendingCall call, in CallReply reply)
    {
        call.SetReply(reply);
        if (SynchronizationContext.Current is not null || !InlineWork.IsServing)
        {
            call.ResumeElsewhere();
            return;
        }

        if (_collecting is null || !InlineWork.Has(_collecting))
        {
            _collecting = Interlocked.Exchange(ref _spare, null) ?? new Batch(this);
            InlineWork.TryAdd((ILongWork)_collecting);
        }

        _collecting.Add(call);
    }

    /// <summary>Queues a request. If a batch has resumed the caller, the request is sent after that batch.</summary>
    /// <returns>False if the outbox is full or closed, in which case nothing was queued.</returns>
    internal bool TryAddRequest(ulong id, ReadOnlySpan<byte> head, ReadOnlySpan<byte> body, out ulong position)
    {
        Batch? batch = _running?.Owner == this && body.Length <= DeferredBytesMax ? _running : null;
        bool isAdded = outbox.TryAdd(FrameType.Request, id, head, body, out position, isDeferred: batch is not null);

        // Check after adding, because the timer may have flushed the outbox just before.
        if (batch is { HasStalled: true })
        {
            outbox.Flush();
        }

        return isAdded;
    }

    private void Run(Batch batch)
    {
        if (batch.Count == 1)
        {
            PendingCall only = batch.Take()!;
            Volatile.Write(ref _spare, batch);
            _isResumedAlone = true;
            only.ResumeHere();
            _isResumedAlone = false;
            return;
        }

        long start = time.GetTimestamp();
        if (start < Volatile.Read(ref _pausedUntil))
        {
            PendingCall? first = batch.Take();
            batch.PassOn();
            first?.ResumeHere();
            return;
        }

        // An ordinary timer would need a pool thread, and callers that block are the usual reason why none is free.
        using (ITimer timer = NodeTimer.Create(time, static state => ((Batch)state!).OnStall(), batch))
        {
            timer.Change(StallMax, Timeout.InfiniteTimeSpan);
            _running = batch;
            ResumeCallers(batch, start);
            _running = null;
        }

        batch.PassOn();
        using (InlineWork.Gather())
        {
            outbox.Flush();
        }
    }

    private void ResumeCallers(Batch batch, long start)
    {
        var clean = ExecutionContext.Capture();
        int resumed = 0;
        TimeSpan elapsed = TimeSpan.Zero;
        while (elapsed < RunTimeMax && batch.Take() is { } call)
        {
            call.ResumeHere();
            resumed++;
            elapsed = time.GetElapsedTime(start);

            // As the thread pool does between work items.
            SynchronizationContext.SetSynchronizationContext(null);
            if (clean is not null)
            {
                ExecutionContext.Restore(clean);
            }
        }

        if (elapsed >= RunTimeMax && elapsed > ContinuationTimeMax * resumed && !batch.HasStalled)
        {
            Pause(elapsed < StallMax ? elapsed : StallMax);
        }
    }

    private void EndStall(Batch batch)
    {
        Pause(StallMax);
        batch.PassOn();
        outbox.Flush();
    }

    private void Pause(TimeSpan delay) =>
        Volatile.Write(
            ref _pausedUntil,
            time.GetTimestamp() + (long)(delay.TotalSeconds * PauseFactor * time.TimestampFrequency)
        );

    /// <summary>The calls whose responses one connection event has delivered.</summary>
    private sealed class Batch(ResponseBatcher owner) : ILongWork
    {
        private readonly Lock _gate = new();
        private readonly Queue<PendingCall> _calls = new();
        private volatile bool _hasStalled;

        // No other node waits for the callers' continuations, which may run for any length of time.
        bool ILongWork.IsUrgent => false;

        internal ResponseBatcher Owner => owner;

        internal bool HasStalled => _hasStalled;

        internal int Count => _calls.Count;

        /// <summary>Resumes the remaining callers on the thread pool.</summary>
        public void PassOn()
        {
            while (Take() is { } call)
            {
                call.ResumeElsewhere();
            }
        }

        void IThreadPoolWorkItem.Execute() => owner.Run(this);

        // Other threads see the batch only after it has begun to run, and no calls are added then.
        internal void Add(PendingCall call) => _calls.Enqueue(call);

        internal PendingCall? Take()
        {
            lock (_gate)
            {
                return _calls.TryDequeue(out PendingCall? call) ? call : null;
            }
        }

        internal void OnStall()
        {
            _hasStalled = true;
            owner.EndStall(this);
        }
    }
}
