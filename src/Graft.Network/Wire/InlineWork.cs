namespace Graft.Network;

/// <summary>What a thread sets off, and then does itself, once it's through with what it has in hand.</summary>
/// <remarks>
/// <para>
/// Waking another thread takes longer than most of this work, and a write would wake a dozen threads on its way. So a
/// thread that has nothing else to do gathers what it sets off, and does it afterwards, outside of all locks. On other
/// threads nothing is gathered, and work goes to the thread pool.
/// </para>
/// <para>
/// An application's code never runs while its thread gathers. It may block until something is done that would wait for
/// this very thread.
/// </para>
/// </remarks>
public static class InlineWork
{
    [ThreadStatic]
    private static GatheredWork? _gathered;

    /// <summary>Whether this thread gathers.</summary>
    public static bool IsGathering => _gathered is { IsOpen: true };

    /// <summary>
    /// Whether this thread serves an event of a connection: then nobody waits for it, and it also does what takes long.
    /// </summary>
    internal static bool IsServing => _gathered is { IsEvent: true };

    /// <summary>Whether this thread has gathered something.</summary>
    internal static bool IsWaiting => _gathered is { IsEmpty: false };

    /// <summary>
    /// Begins to gather: <c>using (InlineWork.Gather()) { … }</c>. What was gathered is done at the end of the block;
    /// within
    /// another such block, at the end of that one.
    /// </summary>
    public static Gathering Gather()
    {
        // The caller may be an application's code that has come to this thread by an event, and waits for what it does
        // here.
        GatheredWork gathered = _gathered ??= new GatheredWork();
        gathered.IsEvent &= gathered.IsOpen;
        return GatherInEvent();
    }

    /// <summary>
    /// As <see cref="Gather"/>. But on a thread that serves an event, the work is done at the end of the event.
    /// </summary>
    internal static Gathering GatherInEvent()
    {
        // Within an application's own context or scheduler, those decide what runs where.
        GatheredWork gathered = _gathered ??= new GatheredWork();
        if (gathered.IsOpen || SynchronizationContext.Current is not (null or SimulatedThreads { Gathers: true })
            || TaskScheduler.Current != TaskScheduler.Default)
        {
            return default;
        }

        gathered.IsOpen = true;
        return gathered.IsEvent ? default : new Gathering(gathered);
    }

    /// <summary>
    /// Has a thread that has read a request from a connection also do what the request sets off, once the connection
    /// has nothing else for it. On other threads somebody may wait, so they gather nothing.
    /// </summary>
    internal static Gathering GatherIfServing() => IsServing ? GatherInEvent() : default;

    /// <summary>
    /// Serves an event: the first <see cref="GatherInEvent"/> in it gathers until its end. Nobody waits for this
    /// thread, so it also does <see cref="ILongWork"/>.
    /// </summary>
    internal static Gathering ServeEvent()
    {
        GatheredWork gathered = _gathered ??= new GatheredWork();
        gathered.IsEvent = true;
        return new Gathering(gathered);
    }

    /// <summary>Whether this thread has gathered that.</summary>
    internal static bool Has(ILongWork work) => _gathered?.Long.Contains(work) == true;

    /// <summary>Gathers no more until the next event: an application's code may follow.</summary>
    internal static void End() => _gathered?.End();

    /// <summary>Leaves short work to this thread, if it gathers.</summary>
    /// <returns>False if it doesn't: the work is still the caller's to place.</returns>
    public static bool TryAdd(IThreadPoolWorkItem work)
    {
        bool isGathering = IsGathering;
        if (isGathering)
        {
            _gathered!.Short.Enqueue(work);
        }

        return isGathering;
    }

    /// <summary>Leaves work to this thread that may take long, if it gathers.</summary>
    /// <returns>False if it doesn't: the work is still the caller's to place.</returns>
    public static bool TryAdd(ILongWork work)
    {
        bool isGathering = IsGathering;
        if (isGathering)
        {
            _gathered!.Add(work);
        }

        return isGathering;
    }

    /// <summary>
    /// Has other threads do the <see cref="ILongWork"/> that was gathered so far: somebody waits for what comes next on
    /// this one.
    /// </summary>
    public static void PassOnLong() => _gathered?.PassOnLong();

    /// <summary>The block in which a thread gathers.</summary>
    public readonly ref struct Gathering
    {
        private readonly GatheredWork? _gathered;

        internal Gathering(GatheredWork gathered) => _gathered = gathered;

        /// <summary>Does what was gathered.</summary>
        public void Dispose()
        {
            try
            {
                _gathered?.DoAll();
            }
            finally
            {
                _gathered?.End();
            }
        }
    }
}
