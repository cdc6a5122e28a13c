namespace Graft.Network;

/// <summary>The deferred work of one thread; see <see cref="InlineWork"/>.</summary>
internal sealed class DeferredWork
{
    // The maximum number of short items to run inline. Further items go to other threads, which can use idle cores.
    private const int DoneHereMax = 64;

    private int _done;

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
        (IsOpen, IsEvent, _done) = (false, false, 0);
        PassOnLong();
        while (Short.TryDequeue(out IThreadPoolWorkItem? work))
        {
            NodeThreads.Post(work);
        }
    }

    internal void PassOnLong()
    {
        foreach (ILongWork work in Long)
        {
            work.PassOn();
        }

        Long.Clear();
    }

    private void DoShort()
    {
        while (Short.TryDequeue(out IThreadPoolWorkItem? work))
        {
            if (_done++ < DoneHereMax)
            {
                work.Execute();
            }
            else
            {
                NodeThreads.Post(work);
            }
        }
    }

    // Runs one long item inline. An urgent item, which other nodes are waiting for, goes first and is followed by one
    // more item. The remaining items go to other threads.
    private void DoLong()
    {
        int urgent = Long.FindIndex(static work => work.IsUrgent);
        ILongWork first = Take(urgent < 0 ? Long.Count - 1 : urgent);
        ILongWork? second = urgent >= 0 && Long.Count > 0 ? Take(Long.Count - 1) : null;
        PassOnLong();
        Do(first);
        DoShort();
        if (second is not null)
        {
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
}
