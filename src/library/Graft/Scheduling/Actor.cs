namespace Graft;

/// <summary>
/// The base class of actors, which run their work in turns. Turns never overlap, and run only when requested.
/// </summary>
/// <remarks>
/// An idle actor costs only memory. All requests made before a turn starts are served by that one turn.
/// </remarks>
internal abstract class Actor : IThreadPoolWorkItem
{
    private readonly NodeScheduler _scheduler;
    private readonly INodeFailure _failure;
    private int _isTaken;
    private int _isRequested;

    private protected Actor(NodeScheduler scheduler, INodeFailure failure) =>
        (_scheduler, _failure) = (scheduler, failure);

    /// <summary>The number of turns that have begun, for tests.</summary>
    internal long Turns { get; private set; }

    /// <summary>Schedules a turn. Thread-safe.</summary>
    internal void Schedule()
    {
        Interlocked.Exchange(ref _isRequested, 1);
        TakeIfIdle();
    }

    /// <summary>
    /// Runs a turn inline on the calling thread, to avoid waking another thread, unless a turn is already running or
    /// scheduled. The caller must hold no lock and have no other urgent work.
    /// </summary>
    internal void ScheduleInline()
    {
        Interlocked.Exchange(ref _isRequested, 1);
        if (Interlocked.CompareExchange(ref _isTaken, 1, 0) == 0)
        {
            _scheduler.RunHere(this);
        }
    }

    void IThreadPoolWorkItem.Execute()
    {
        // Clear the flag before the turn reads any input, so that a later request gets another turn.
        Interlocked.Exchange(ref _isRequested, 0);
        Turns++;
        try
        {
            RunTurn();
        }
        catch (Exception bug) when (_failure.Report(this, bug))
        {
            // An exception in a turn is an invariant violation. The node stops, and this actor never runs again.
            OnFailed(bug);
            return;
        }

        Leave();
    }

    /// <summary>
    /// Runs a short step that uses the actor's state on the calling thread, unless a turn is running or scheduled.
    /// </summary>
    /// <returns>Whether the step ran and returned true.</returns>
    private protected bool TryRunBetweenTurns<TState>(Func<TState, bool> step, TState state)
    {
        if (Interlocked.CompareExchange(ref _isTaken, 1, 0) != 0)
        {
            return false;
        }

        bool isDone;
        try
        {
            isDone = step(state);
        }
        catch (Exception bug) when (_failure.Report(this, bug))
        {
            OnFailed(bug);
            return false;
        }

        Leave();
        return isDone;
    }

    private protected abstract void RunTurn();

    /// <summary>Called once after a turn has failed, to fail any waiters.</summary>
    private protected virtual void OnFailed(Exception bug) { }

    /// <summary>Queues a turn, which by default must not block.</summary>
    private protected virtual void Post(NodeScheduler scheduler) => scheduler.PostShort(this);

    private void Leave()
    {
        Interlocked.Exchange(ref _isTaken, 0);
        if (Volatile.Read(ref _isRequested) != 0)
        {
            TakeIfIdle();
        }
    }

    private void TakeIfIdle()
    {
        if (Interlocked.CompareExchange(ref _isTaken, 1, 0) == 0)
        {
            Post(_scheduler);
        }
    }
}
