namespace Graft;

/// <summary>The values of a group's <see cref="ExecutionStatus"/>. Thread-safe.</summary>
internal sealed class ExecutionCounters(TimeProvider time)
{
    private long _executions;
    private long _elapsed;
    private long _effectBytes;
    private long _voids;
    private long _resets;
    private volatile bool _replicatesEffects;
    private volatile int _queueLength;
    private volatile string? _problem;
    private volatile Recorded? _refusal;
    private volatile Recorded? _fault;

    internal long Timestamp => time.GetTimestamp();

    internal ExecutionStatus Status =>
        new()
        {
            ReplicatesEffects = _replicatesEffects,
            QueueLength = _queueLength,
            Executions = Interlocked.Read(ref _executions),
            ExecutionTime = time.GetElapsedTime(0, Interlocked.Read(ref _elapsed)),
            EffectBytes = Interlocked.Read(ref _effectBytes),
            VoidEntries = Interlocked.Read(ref _voids),
            Resets = Interlocked.Read(ref _resets),
            Problem = _problem ?? (_replicatesEffects ? IfRecent(_fault) : null),
            Refusal = IfRecent(_refusal),
        };

    internal void CountExecution() => Interlocked.Increment(ref _executions);

    /// <summary>Adds the time since a <see cref="Timestamp"/>.</summary>
    internal void AddTime(long begunAt) => Interlocked.Add(ref _elapsed, Timestamp - begunAt);

    internal void AddEffects(long bytes) => Interlocked.Add(ref _effectBytes, bytes);

    internal void CountVoid() => Interlocked.Increment(ref _voids);

    internal void CountReset() => Interlocked.Increment(ref _resets);

    internal void Publish(bool replicatesEffects, int queueLength, string? problem) =>
        (_replicatesEffects, _queueLength, _problem) = (replicatesEffects, queueLength, problem);

    /// <summary>Records that a command was refused, which the status then reports for the given period.</summary>
    internal void RecordRefusal(string reason, TimeSpan period) => _refusal = new Recorded(reason, Timestamp, period);

    /// <summary>Records a fault of the executor, which the status then reports for the given period.</summary>
    internal void RecordFault(string reason, TimeSpan period) => _fault = new Recorded(reason, Timestamp, period);

    internal void ClearFault() => _fault = null;

    private string? IfRecent(Recorded? recorded) =>
        recorded is not null && time.GetElapsedTime(recorded.At) < recorded.Period ? recorded.Reason : null;

    private sealed record Recorded(string Reason, long At, TimeSpan Period);
}
