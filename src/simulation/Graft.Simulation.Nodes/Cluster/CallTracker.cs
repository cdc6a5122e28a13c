namespace Graft.Simulation.Nodes;

/// <summary>Tracks the calls in progress, and checks that each one completes by its deadline.</summary>
internal sealed class CallTracker(WorldLoop loop, RunLog log, CommandHistory history)
{
    private static readonly TimeSpan CallSlack = TimeSpan.FromMilliseconds(500);

    private readonly SortedDictionary<long, Call> _open = [];
    private long _numbers;

    /// <summary>The calls in progress, oldest first.</summary>
    internal IEnumerable<Call> Open => _open.Values;

    internal int OpenCount => _open.Count;

    /// <summary>Counts a process's calls in progress.</summary>
    internal int CountOpen(SimulatedProcess process) => _open.Values.Count(call => call.Process == process);

    internal Call Begin(SimulatedProcess process, string operation, TimeSpan timeout)
    {
        var call = new Call(
            ++_numbers,
            operation,
            process,
            history.Floor,
            loop.Now,
            loop.Now + process.Time.InWorld(timeout).Ticks,
            process.PausedTicks
        );
        _open.Add(call.Number, call);
        log.Trace(process.Name, $"{call.Number} {operation}, timeout {timeout.TotalMilliseconds} ms");
        return call;
    }

    internal void End(Call call, string outcome)
    {
        _open.Remove(call.Number);
        log.Trace(call.Process.Name, $"{call.Number} {outcome}");
        CheckInTime(call);
    }

    /// <summary>Drops the open calls of a process that has died.</summary>
    internal void DropCalls(SimulatedProcess process)
    {
        foreach (Call call in _open.Values.Where(call => call.Process == process).ToArray())
        {
            _open.Remove(call.Number);
        }
    }

    /// <summary>Checks the deadlines of the open calls periodically, until the run completes.</summary>
    internal async Task WatchCallsAsync(Task run)
    {
        while (!run.IsCompleted)
        {
            await loop.DelayAsync(TimeSpan.FromMilliseconds(100));
            foreach (Call call in _open.Values)
            {
                CheckInTime(call);
            }
        }
    }

    private void CheckInTime(Call call)
    {
        bool isStopped = call.Process.State != ProcessState.Running;
        long late =
            loop.Now
            - call.Deadline
            - (call.Process.PausedTicks - call.PausedBefore)
            - CallSlack.Ticks
            - (call.Process.LateMax.Ticks * 20);
        loop.Require(
            isStopped || late <= 0,
            $"every call must complete by its deadline: {call.Process.Name} call {call.Number} ({call.What}) began "
                + $"at {new TimeSpan(call.Begun)} and was due at {new TimeSpan(call.Deadline)}"
        );
    }
}
