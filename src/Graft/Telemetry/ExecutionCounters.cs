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
    private volatile RecordedRefusal? _refusal;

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
            Problem = _problem,
            Refusal =
                _refusal is { } refusal && time.GetElapsedTime(refusal.At) < refusal.Period ? refusal.Reason : null,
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
    internal void RecordRefusal(string reason, TimeSpan period) =>
        _refusal = new RecordedRefusal(reason, Timestamp, period);

    private sealed record RecordedRefusal(string Reason, long At, TimeSpan Period);
}
