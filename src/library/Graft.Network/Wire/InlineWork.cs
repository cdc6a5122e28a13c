namespace Graft.Network;

/// <summary>
/// Lets a thread defer the work that it triggers and run that work afterward, instead of waking other threads.
/// Collecting such work is called gathering.
/// </summary>
/// <remarks>
/// <para>
/// Waking a thread takes longer than most of this work, and a single write would wake a dozen threads. A thread with
/// nothing else to do therefore gathers the triggered work and runs it later, outside all locks. On threads that are
/// not gathering, work goes to the thread pool.
/// </para>
/// <para>
/// Application code never runs on a thread that is gathering, because the code might block on work that is deferred to
/// that same thread.
/// </para>
/// </remarks>
internal static class InlineWork
{
    /// <summary>The stack size of the threads that may compile SQL.</summary>
    internal const int LargeStackBytes = 64 << 20;

    [ThreadStatic]
    private static DeferredWork? _gathered;

    [ThreadStatic]
    private static AfterEventWork? _afterEvent;

    /// <summary>Whether the current thread is gathering work.</summary>
    public static bool IsGathering => _gathered is { IsOpen: true };

    /// <summary>
    /// Whether the current thread is handling a connection event. Such a thread also runs long work, because no caller
    /// is waiting for it.
    /// </summary>
    internal static bool IsServing => _gathered is { IsEvent: true };

    /// <summary>
    /// Whether a poller thread is running Graft's own code for a request or a peer's message. Such code never blocks on
    /// a task, and the thread has a stack of <see cref="LargeStackBytes"/>.
    /// </summary>
    internal static bool IsOwnEvent => _afterEvent is { IsOwnEvent: true, MayCallApplication: false };

    /// <summary>Whether the work after the event is a batch that may wait for more requests.</summary>
    internal static bool HasOpenBatch => _afterEvent is { HasOpenBatch: true };

    /// <summary>Whether the current thread has deferred work pending.</summary>
    internal static bool IsWaiting => _gathered is { IsEmpty: false };

    /// <summary>Whether the current thread is handling a connection event, and has no further work queued.</summary>
    internal static bool IsEndOfEvent => IsServing && !IsWaiting && _afterEvent is not { HasNext: true };

    /// <summary>
    /// Starts a gathering scope: <c>using (InlineWork.Gather()) { … }</c>. The gathered work runs when the outermost
    /// scope ends.
    /// </summary>
    public static Gathering Gather()
    {
        // The caller may be application code that an event resumed on this thread, and that code may wait for the work.
        // So don't defer the work to the end of the event.
        DeferredWork gathered = _gathered ??= new DeferredWork();
        gathered.IsEvent &= gathered.IsOpen;
        return GatherInEvent();
    }

    /// <summary>
    /// Like <see cref="Gather"/>, but on a thread that is handling an event, the work runs at the end of the event.
    /// </summary>
    internal static Gathering GatherInEvent()
    {
        // Don't gather under an application's synchronization context or task scheduler, because those control
        // scheduling.
        DeferredWork gathered = _gathered ??= new DeferredWork();
        if (
            gathered.IsOpen
            || SynchronizationContext.Current is not (null or SimulatedThreads { Gathers: true })
            || TaskScheduler.Current != TaskScheduler.Default
        )
        {
            return default;
        }

        gathered.IsOpen = true;
        return gathered.IsEvent ? default : new Gathering(gathered);
    }

    /// <summary>
    /// Starts gathering only on a thread that is handling a connection event. That thread then runs the work that a
    /// request triggers, once the connection has no more input. Other threads may have a waiting caller, so they gather
    /// nothing.
    /// </summary>
    internal static Gathering GatherIfServing() => IsServing ? GatherInEvent() : default;

    /// <summary>
    /// Starts the scope of a connection event. The first <see cref="GatherInEvent"/> call in the scope gathers until
    /// the scope ends. The thread also runs <see cref="ILongWork"/>, because no caller is waiting for this thread.
    /// </summary>
    internal static Gathering ServeEvent()
    {
        DeferredWork gathered = _gathered ??= new DeferredWork();
        gathered.IsEvent = true;
        return new Gathering(gathered);
    }

    /// <summary>
    /// Declares that the current thread calls <see cref="RunAfterEvent"/> after each event, and so accepts work from
    /// <see cref="TryAddAfterEvent"/>.
    /// </summary>
    internal static void AcceptWorkAfterEvents() => _afterEvent = new AfterEventWork();

    /// <summary>On a poller thread, sets <see cref="IsOwnEvent"/> until <see cref="RunAfterEvent"/> returns.</summary>
    internal static void MarkOwnEvent() => _afterEvent?.IsOwnEvent = true;

    /// <summary>Starts a scope in which <see cref="IsOwnEvent"/> is false.</summary>
    internal static CodeScope EnterApplicationCode() => new(_afterEvent, mayCallApplication: true);

    /// <summary>
    /// Suspends <see cref="EnterApplicationCode"/> for a call whose continuations don't reach the application.
    /// </summary>
    internal static CodeScope EnterOwnCode() => new(_afterEvent, mayCallApplication: false);

    /// <summary>
    /// Defers work that runs application code or SQL until the current thread has finished its connection event.
    /// </summary>
    /// <returns>False if the thread can't take the work, in which case the caller must schedule the work.</returns>
    internal static bool TryAddAfterEvent(IThreadPoolWorkItem work) => _afterEvent?.TryAdd(work) == true;

    /// <summary>
    /// Hands the work that <see cref="TryAddAfterEvent"/> has deferred to another thread. Call this before a step that
    /// may take long.
    /// </summary>
    internal static void PassOnAfterEvent() => _afterEvent?.PassOn();

    /// <summary>
    /// Lets <see cref="TryAddAfterEvent"/> queue work behind the work that is running, which must either return soon
    /// or call <see cref="PassOnAfterEvent"/>.
    /// </summary>
    internal static void AcceptFollowUp() => _afterEvent?.AcceptsFollowUp = true;

    /// <summary>Runs the work that <see cref="TryAddAfterEvent"/> has deferred.</summary>
    internal static void RunAfterEvent() => _afterEvent?.Run();

    /// <summary>
    /// Like <see cref="Gather"/>, for the last step of work that was passed to <see cref="TryAddAfterEvent"/>. If that
    /// work was accepted, no caller is waiting for this thread, so the thread also runs <see cref="ILongWork"/>.
    /// </summary>
    internal static Gathering GatherAfterEvent()
    {
        if (_afterEvent?.TryLeave() != true)
        {
            return Gather();
        }

        Gathering scope = ServeEvent();
        _gathered!.IsOpen = true;
        return scope;
    }

    /// <summary>Returns whether the current thread has gathered the given work item.</summary>
    internal static bool Has(ILongWork work) => _gathered?.Long.Contains(work) == true;

    /// <summary>Stops gathering until the next event, because application code may run next.</summary>
    internal static void End() => _gathered?.End();

    /// <summary>Defers short work to the current thread, if the thread is gathering.</summary>
    /// <returns>False if the thread is not gathering, in which case the caller must schedule the work.</returns>
    public static bool TryAdd(IThreadPoolWorkItem work)
    {
        bool isGathering = IsGathering;
        if (isGathering)
        {
            _gathered!.Short.Enqueue(work);
        }

        return isGathering;
    }

    /// <summary>Defers long work to the current thread, if the thread is gathering.</summary>
    /// <returns>False if the thread is not gathering, in which case the caller must schedule the work.</returns>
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
    /// Hands the <see cref="ILongWork"/> gathered so far to other threads. Use this when a caller is waiting for this
    /// thread's next step.
    /// </summary>
    public static void PassOnLong() => _gathered?.PassOnLong();

    /// <summary>Hands the short work gathered so far to the <see cref="NodeThreads"/>, in batches.</summary>
    internal static void PassOnShort() => _gathered?.PassOnShort();

    /// <summary>Like <see cref="PassOnLong"/>, but only for the log writes gathered so far.</summary>
    internal static void PassOnUrgent() => _gathered?.PassOnUrgent();

    /// <summary>A scope that records whose code a poller thread may be running.</summary>
    internal readonly ref struct CodeScope
    {
        private readonly AfterEventWork? _thread;
        private readonly bool _outer;

        internal CodeScope(AfterEventWork? thread, bool mayCallApplication)
        {
            (_thread, _outer) = (thread, thread is { MayCallApplication: true });
            thread?.MayCallApplication = mayCallApplication;
        }

        public void Dispose() => _thread?.MayCallApplication = _outer;
    }

    /// <summary>A scope in which the current thread gathers work.</summary>
    public readonly ref struct Gathering
    {
        private readonly DeferredWork? _gathered;

        internal Gathering(DeferredWork gathered) => _gathered = gathered;

        /// <summary>Runs the gathered work.</summary>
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
