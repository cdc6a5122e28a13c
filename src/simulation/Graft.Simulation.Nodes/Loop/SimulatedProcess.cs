using Graft.Network;

namespace Graft.Simulation.Nodes;

/// <summary>
/// A simulated process, which can be paused, slowed or killed between any two turns (callbacks run by the event loop).
/// </summary>
/// <remarks>Continuations in a dead process never run, as if its threads had been killed.</remarks>
internal class SimulatedProcess : SimulatedThreads
{
    private readonly WorldLoop _loop;
    private readonly Queue<Turn> _held = new();
    private readonly Queue<IThreadPoolWorkItem> _pool = new();

    internal SimulatedProcess(WorldLoop loop, string name, long origin, int drift = 0)
    {
        (_loop, Name) = (loop, name);
        Time = new ProcessTime(loop, this, origin, drift);
    }

    internal string Name { get; }

    internal ProcessTime Time { get; }

    internal ProcessState State { get; private set; }

    /// <summary>
    /// The number of turns (event loop callbacks) per thousand that are delayed, to simulate a descheduled thread or a
    /// slow disk.
    /// </summary>
    internal int LateTurns { get; set; }

    internal TimeSpan LateMax { get; set; }

    /// <summary>The total time spent paused up to the last resume, in ticks.</summary>
    internal long PausedTicks { get; private set; }

    /// <summary>The unhandled exception from one of the process's turns, if any.</summary>
    internal Exception? Escaped { get; set; }

    private long _pausedAt;

    internal void Pause()
    {
        if (State == ProcessState.Running)
        {
            (State, _pausedAt) = (ProcessState.Paused, _loop.Now);
        }
    }

    internal void Resume()
    {
        if (State != ProcessState.Paused)
        {
            return;
        }

        State = ProcessState.Running;
        PausedTicks += _loop.Now - _pausedAt;
        while (_held.TryDequeue(out Turn turn))
        {
            _loop.Ready(turn);
        }
    }

    internal void Die()
    {
        State = ProcessState.Dead;
        _held.Clear();
    }

    /// <summary>Whether the application is blocking all thread pool threads.</summary>
    internal bool IsPoolBlocked
    {
        get;
        set
        {
            field = value;
            while (!value && _pool.TryDequeue(out IThreadPoolWorkItem? work))
            {
                PostOwn(work);
            }
        }
    }

    internal void Hold(Turn turn) => _held.Enqueue(turn);

    /// <summary>
    /// Starts an operation in this process. An unhandled exception is stored in <see cref="Escaped"/>.
    /// </summary>
    internal void Start(Func<Task> begin) => Post(_ => _ = GuardAsync(begin), null);

    public override void Post(SendOrPostCallback d, object? state) => _loop.Post(this, d, state);

    internal override void PostToPool(IThreadPoolWorkItem work)
    {
        if (IsPoolBlocked)
        {
            _pool.Enqueue(work);
        }
        else
        {
            PostOwn(work);
        }
    }

    internal override ITimer CreateOwnTimer(TimerCallback callback, object state) =>
        Time.CreateOwnTimer(callback, state);

    public override void Send(SendOrPostCallback d, object? state) =>
        throw new NotSupportedException(
            "A synchronous Send is not supported, because it would block the simulation's event loop."
        );

    public override SynchronizationContext CreateCopy() => this;

    private async Task GuardAsync(Func<Task> begin)
    {
        try
        {
            await begin();
        }
#pragma warning disable CA1031 // Any exception fails this seed only.
        catch (Exception escaped)
#pragma warning restore CA1031
        {
            Escaped ??= escaped;
        }
    }
}
