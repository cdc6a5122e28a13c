using Graft.Consensus;
using Graft.Network;

namespace Graft.Simulation.Nodes;

/// <summary>
/// A single-threaded event loop with virtual time. The seed determines the order of ready work, so the same seed gives
/// the same run.
/// </summary>
/// <remarks>
/// All work belongs to a <see cref="SimulatedProcess"/>. A continuation posted from another thread has escaped the
/// simulation, and fails the run.
/// </remarks>
internal sealed class WorldLoop
{
    // The limit on turns (callbacks) per simulated second, which detects livelocks. A hundred times more than the
    // busiest seeds need.
    private const int TurnsMax = 1_000_000;
    private const int TurnsNamed = 1000;

    private readonly List<Turn> _ready = [];
    private readonly PriorityQueue<Due, (long At, ulong Number)> _due = new();
    private readonly SeededRandom _order;
    private readonly SortedDictionary<string, int> _busy = new(StringComparer.Ordinal);
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private ulong _numbers;
    private long _secondEnds;
    private long _turnsBefore;
    private long _now;
    private long _observeInterval;
    private long _observeAt = long.MaxValue;
    private Action? _observer;

    internal WorldLoop(SeededRandom order)
    {
        _order = order;
        Root = new SimulatedProcess(this, "world", origin: 0);
    }

    /// <summary>
    /// The process for everything other than nodes and clients: the network, faults and checks. This process is never
    /// paused or killed.
    /// </summary>
    internal SimulatedProcess Root { get; }

    /// <summary>The time since the start of the simulation, in ticks.</summary>
    internal long Now => _now;

    internal TimeSpan Elapsed => new(_now);

    /// <summary>The furthest that any process's wall clock has been ahead.</summary>
    internal TimeSpan WallErrorMax { get; set; }

    /// <summary>The number of turns (callbacks) that have run.</summary>
    internal long Turns { get; private set; }

    /// <summary>A hash of the schedule so far, for checking that two runs were identical.</summary>
    internal ulong Digest { get; private set; } = 14695981039346656037;

    /// <summary>The failure that ends the run, or null if there is none.</summary>
    internal string? Failure { get; private set; }

    /// <summary>The code location of the failure.</summary>
    internal string? Where { get; private set; }

    /// <summary>
    /// Called after each turn (callback) with the process that ran it, even if the process died meanwhile.
    /// </summary>
    internal Action<SimulatedProcess>? TurnEnded { get; set; }

    /// <summary>
    /// Registers a periodic observer. A call is not a turn and consumes no randomness, so observing doesn't affect the
    /// run.
    /// </summary>
    /// <param name="interval">The simulated time between calls.</param>
    /// <param name="observer">The observer, which may fail the run but must change nothing else.</param>
    internal void Observe(TimeSpan interval, Action observer) =>
        (_observeInterval, _observer, _observeAt) = (interval.Ticks, observer, _now + interval.Ticks);

    /// <summary>Fails the run. Only the first failure is kept.</summary>
    internal void Fail(string message, string? where = null)
    {
        if (Failure is null)
        {
            (Failure, Where) = (message, where ?? Environment.StackTrace);
        }
    }

    /// <summary>Fails the run unless a rule holds.</summary>
    internal void Require(bool holds, string rule)
    {
        if (!holds)
        {
            Fail($"invariant violated: {rule}");
        }
    }

    /// <summary>Waits on the clock of the <see cref="Root"/> process.</summary>
    internal Task DelayAsync(TimeSpan time) => Task.Delay(time, Root.Time, CancellationToken.None);

    /// <summary>Reads the monotonic clock. As on a real machine, no two readings are equal.</summary>
    internal long ReadClock() => ++_now;

    internal void Post(SimulatedProcess process, SendOrPostCallback callback, object? state)
    {
        if (Environment.CurrentManagedThreadId != _thread)
        {
            Fail("A continuation was posted from a thread outside the simulation.");
        }

        var turn = new Turn(process, callback, state);
        if (process.LateTurns > 0 && _order.Chance(process.LateTurns))
        {
            _due.Enqueue(
                new Due(null, 0, turn),
                (_now + _order.Next(TimeSpan.Zero, process.LateMax).Ticks, ++_numbers)
            );
        }
        else
        {
            Ready(turn);
        }
    }

    internal ulong Set(WorldTimer timer, TimeSpan wait)
    {
        ulong number = ++_numbers;
        _due.Enqueue(new Due(timer, number, default), (_now + Math.Max(0, wait.Ticks), number));
        return number;
    }

    /// <summary>Runs until the task completes, a failure occurs, or the time limit is reached.</summary>
    internal void RunUntil(Task task, TimeSpan limit)
    {
        SynchronizationContext? before = SynchronizationContext.Current;
        try
        {
            while (!task.IsCompleted && Failure is null)
            {
                if (_ready.Count > 0)
                {
                    RunOne();
                }
                else if (!AdvanceTime())
                {
                    Fail("The simulation is deadlocked: the run hasn't finished, but no work or timer is pending.");
                }
                else if (Elapsed > limit)
                {
                    Fail($"The run didn't finish within {Elapsed} of simulated time.");
                }
                else if (_now >= _observeAt)
                {
                    _observeAt = _now + _observeInterval;
                    _observer!();
                }
            }
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
        }
    }

    /// <summary>
    /// Schedules a turn. The turn is held if the process is paused, and dropped if the process is dead.
    /// </summary>
    internal void Ready(Turn turn)
    {
        switch (turn.Process.State)
        {
            case ProcessState.Running:
                _ready.Add(turn);
                break;
            case ProcessState.Paused:
                turn.Process.Hold(turn);
                break;
            case ProcessState.Dead:
                break;
        }
    }

    private void RunOne()
    {
        int at = _order.Next(0, _ready.Count - 1);
        Turn turn = _ready[at];
        _ready[at] = _ready[^1];
        _ready.RemoveAt(_ready.Count - 1);
        if (turn.Process.State != ProcessState.Running)
        {
            Ready(turn);
            return;
        }

        Turns++;
        if (_now >= _secondEnds)
        {
            (_secondEnds, _turnsBefore) = (_now + TimeSpan.TicksPerSecond, Turns);
        }
        else if (Turns - _turnsBefore > TurnsMax - TurnsNamed)
        {
            NameBusy(turn);
        }
        unchecked
        {
            Digest = (Digest ^ (((ulong)at << 48) + ((ulong)_ready.Count << 40) + (ulong)_now)) * 1099511628211;
        }

        SynchronizationContext.SetSynchronizationContext(turn.Process);
        try
        {
            if (turn.Process.Gathers)
            {
                using (InlineWork.ServeEvent())
                {
                    turn.Callback(turn.State);
                }
            }
            else
            {
                turn.Callback(turn.State);
            }
        }
#pragma warning disable CA1031 // Any unhandled exception fails this seed.
        catch (Exception escaped)
#pragma warning restore CA1031
        {
            turn.Process.Escaped ??= escaped;
        }

        TurnEnded?.Invoke(turn.Process);
    }

    // Counts the last turns before the limit by name, so that the failure shows which code is livelocked.
    private void NameBusy(Turn turn)
    {
        string name = $"{turn.Process.Name} {turn.What}";
        _busy[name] = _busy.GetValueOrDefault(name) + 1;
        if (Turns - _turnsBefore > TurnsMax)
        {
            string most = string.Join(
                ", ",
                _busy
                    .OrderByDescending(static each => each.Value)
                    .Take(8)
                    .Select(static each => $"{each.Key} ({each.Value})")
            );
            Fail(
                $"invariant violated: no process livelocks: {TurnsMax} turns ran within one simulated second, the last "
                    + $"{TurnsNamed} mostly in {most}"
            );
        }
    }

    private bool AdvanceTime()
    {
        bool isAny = false;
        while (_due.TryPeek(out Due due, out (long At, ulong Number) key) && (!isAny || key.At <= _now))
        {
            _due.Dequeue();
            if (due.Timer is null)
            {
                (isAny, _now) = (true, Math.Max(_now, key.At));
                Ready(due.Turn);
            }
            else if (due.Timer.IsSetAs(due.Number))
            {
                (isAny, _now) = (true, Math.Max(_now, key.At));
                Ready(due.Timer.TurnOf(due.Number));
            }
        }

        return isAny;
    }

    private readonly record struct Due(WorldTimer? Timer, ulong Number, Turn Turn);
}
