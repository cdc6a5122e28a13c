namespace Graft.Network;

/// <summary>The deferred work of one thread; see <see cref="InlineWork"/>.</summary>
internal sealed class DeferredWork
{
    // The maximum number of short items to run inline. Further items go to other threads, which can use idle cores.
    // The limit covers several turns for each of many groups, because groups that are split up stop sharing frames.
    private const int DoneHereMax = 512;

    // The maximum length of a chain of items that trigger each other, so that a busy group can't keep the thread.
    private const int RoundsMax = 64;

    // The maximum number of short items that are handed to one thread, whose sends wait for the whole batch.
    private const int BatchMax = 64;

    private int _done;
    private int _rounds;

    internal bool IsOpen { get; set; }

    internal bool IsEvent { get; set; }

    internal Queue<IThreadPoolWorkItem> Short { get; } = new();

    internal List<ILongWork> Long { get; } = [];

    internal bool IsEmpty => Short.Count == 0 && Long.Count == 0;

    internal void Add(ILongWork work)
    {
        // Several groups may have written to the same log, so add urgent work only once.
        if (!work.IsUrgent || !Long.Contains(work))
        {
            Long.Add(work);
        }
    }

    internal void DoAll()
    {
        bool mayTakeLong = IsEvent;
        DoShort();
        while (Long.Count > 0)
        {
            if (mayTakeLong)
            {
                DoLong();
            }
            else
            {
                PassOnLong();
            }

            DoShort();
        }
    }

    /// <summary>Stops gathering and hands any remaining work to other threads.</summary>
    internal void End()
    {
        (IsOpen, IsEvent, _done, _rounds) = (false, false, 0, 0);
        PassOnLong();
        while (Short.TryDequeue(out IThreadPoolWorkItem? work))
        {
            NodeThreads.Post(work);
        }
    }

    internal void PassOnShort()
    {
        foreach (IThreadPoolWorkItem[] batch in Short.Chunk(BatchMax))
        {
            NodeThreads.Post(batch is [var only] ? only : new ShortBatch(batch));
        }

        Short.Clear();
    }

    internal void PassOnUrgent()
    {
        for (int i = Long.Count - 1; i >= 0; i--)
        {
            if (Long[i].IsUrgent)
            {
                Take(i).PassOn();
            }
        }
    }

    internal void PassOnLong()
    {
        LoopBatch.Combine(Long);
        PassOnEach();
    }

    private void PassOnEach()
    {
        foreach (ILongWork work in Long)
        {
            work.PassOn();
        }

        Long.Clear();
    }

    private void DoShort()
    {
        while (Short.Count > 0)
        {
            // Hand over the excess first, so that it doesn't wait for the items that run here.
            int count = _rounds++ < RoundsMax ? Math.Min(Short.Count, DoneHereMax - _done) : 0;
            _done += count;
            while (Short.Count > count)
            {
                NodeThreads.Post(Short.Dequeue());
            }

            for (; count > 0 && Short.TryDequeue(out IThreadPoolWorkItem? work); count--)
            {
                work.Execute();
            }
        }
    }

    // Runs one long item inline. An urgent item, which other nodes are waiting for, goes first and is followed by one
    // more item, unless that is a batch: many groups must not wait for the disk. The remaining items go to other
    // threads.
    private void DoLong()
    {
        LoopBatch.Combine(Long);
        int urgent = Long.FindIndex(static work => work.IsUrgent);
        ILongWork first = Take(urgent < 0 ? Long.Count - 1 : urgent);
        ILongWork? second = urgent >= 0 && Long.Count > 0 && Long[^1] is not LoopBatch ? Take(Long.Count - 1) : null;
        PassOnEach();
        Do(first);
        DoShort();
        if (second is not null)
        {
            // This item may block, so the work that the log write has triggered must not wait for it.
            PassOnLong();
            Do(second);
        }
    }

    private ILongWork Take(int index)
    {
        ILongWork work = Long[index];
        Long.RemoveAt(index);
        return work;
    }

    // Non-urgent work may run application code, so suspend gathering meanwhile; such work can open a new gathering
    // scope. Urgent work writes our own Raft log, so gathering continues and the work that a completed write triggers
    // also runs on this thread.
    private void Do(ILongWork work)
    {
        InlineWork.PassOnAfterEvent();
        if (work.IsUrgent)
        {
            work.Execute();
            return;
        }

        (IsOpen, IsEvent) = (false, false);
        using (InlineWork.EnterApplicationCode())
        {
            work.Execute();
        }

        (IsOpen, IsEvent) = (true, true);
    }

    private sealed class ShortBatch(IThreadPoolWorkItem[] works) : IThreadPoolWorkItem
    {
        public void Execute()
        {
            foreach (IThreadPoolWorkItem work in works)
            {
                work.Execute();
            }
        }
    }
}
