namespace Graft.Network;

/// <summary>Resumes loops that were woken together, such as the appliers of many groups, one after another.</summary>
/// <remarks>
/// <para>
/// If each applier resumed on the thread pool, the groups would drift apart, and stop sharing frames and fsyncs.
/// </para>
/// <para>
/// A loop runs application code, which may be slow or block. After <see cref="RunTimeMax"/>, a timer therefore hands
/// the remaining loops to the thread pool. A loop that is repeatedly slow stays out of later batches
/// (<see cref="LoopPace"/>).
/// </para>
/// </remarks>
/// <param name="loops">The deferred loops, each of which has a <see cref="AsyncSignal.Pace"/>.</param>
internal sealed class LoopBatch(List<AsyncSignal> loops) : ILongWork
{
    /// <summary>The number of loops from which a batch gains more than its timer costs.</summary>
    internal const int LoopsMin = 3;

    /// <summary>The longest time that a loop waits for the loops before it.</summary>
    internal static readonly TimeSpan RunTimeMax = TimeSpan.FromMilliseconds(4);

    [ThreadStatic]
    private static LoopBatch? _running;

    private readonly Lock _gate = new();
    private IThreadPoolWorkItem? _followUp;
    private bool _hasEnded;
    private int _taken;

    bool ILongWork.IsUrgent => false;

    /// <summary>Replaces the quick loops in a list with one batch, which becomes the last item.</summary>
    internal static void Combine(List<ILongWork> works)
    {
        if (works.Count < LoopsMin || works.Count(static work => work is AsyncSignal { Pace: not null }) < LoopsMin)
        {
            return;
        }

        var quick = new List<AsyncSignal>(works.Count);
        int others = 0;
        for (int i = 0; i < works.Count; i++)
        {
            if (works[i] is AsyncSignal { Pace: { } pace } loop && pace.TryJoin())
            {
                quick.Add(loop);
            }
            else
            {
                works[others++] = works[i];
            }
        }

        if (quick.Count > 0)
        {
            works.RemoveRange(others, quick.Count);
            works.Add(new LoopBatch(quick));
        }
    }

    /// <summary>Defers work until the batch that the current thread is running has finished or timed out.</summary>
    /// <returns>False if no batch can take the work, in which case the caller must schedule the work.</returns>
    internal static bool TryAddFollowUp(IThreadPoolWorkItem work) => _running?.TrySetFollowUp(work) == true;

    void ILongWork.PassOn() => Post(this);

    void IThreadPoolWorkItem.Execute()
    {
        // An ordinary timer would need a pool thread, and blocked loops may occupy all of them.
        TimeProvider time = loops[0].Pace!.Time;
        using (ITimer timer = NodeTimer.Create(time, static batch => ((LoopBatch)batch!).OnTimeout(), this))
        {
            timer.Change(RunTimeMax, Timeout.InfiniteTimeSpan);
            _running = this;
            RunLoops(time);
            _running = null;
        }

        if (End() is { } followUp && !InlineWork.TryAddAfterEvent(followUp))
        {
            Post(followUp);
        }
    }

#pragma warning disable RS0030 // Simulated loops have no pace, and so are never batched.
    private static void Post(IThreadPoolWorkItem work) => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);
#pragma warning restore RS0030

    private void RunLoops(TimeProvider time)
    {
        long start = time.GetTimestamp();
        while (Take() is { } loop)
        {
            // Work that the previous loop deferred to this thread has no timer, and this loop may block.
            InlineWork.PassOnAfterEvent();
            ((IThreadPoolWorkItem)loop).Execute();
            long end = time.GetTimestamp();
            loop.Pace!.Record(time.GetElapsedTime(start, end));
            start = end;
        }
    }

    private AsyncSignal? Take()
    {
        int next = Interlocked.Increment(ref _taken) - 1;
        return next < loops.Count ? loops[next] : null;
    }

    private void OnTimeout()
    {
        if (End() is { } followUp)
        {
            Post(followUp);
        }

        while (Take() is ILongWork loop)
        {
            loop.PassOn();
        }
    }

    private bool TrySetFollowUp(IThreadPoolWorkItem work)
    {
        lock (_gate)
        {
            if (_hasEnded || _followUp is not null)
            {
                return false;
            }

            _followUp = work;
            return true;
        }
    }

    // Only the first call returns the follow-up work.
    private IThreadPoolWorkItem? End()
    {
        lock (_gate)
        {
            IThreadPoolWorkItem? followUp = _followUp;
            (_followUp, _hasEnded) = (null, true);
            return followUp;
        }
    }
}
