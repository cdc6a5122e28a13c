namespace Graft;

/// <summary>The disk space of the executions that a leader has admitted to the log, but not applied yet.</summary>
internal sealed class AdmittedEffects
{
    private readonly Queue<(ExecutionId Id, long Bytes, long GrowthBytes)> _executions = new();

    /// <summary>The execution that was admitted last.</summary>
    internal ExecutionId Last { get; private set; }

    internal long Bytes { get; private set; }

    /// <summary>The amount by which the executions enlarge the state.</summary>
    internal long GrowthBytes { get; private set; }

    internal void Add(ExecutionId id, long bytes, long growthBytes)
    {
        _executions.Enqueue((id, bytes, growthBytes));
        (Last, Bytes, GrowthBytes) = (id, Bytes + bytes, GrowthBytes + growthBytes);
    }

    /// <summary>Removes the executions up to the given one, and returns their space.</summary>
    internal long Settle(ExecutionId applied)
    {
        long before = Bytes;
        while (_executions.Count > 0 && !_executions.Peek().Id.IsAfter(applied))
        {
            (_, long bytes, long growthBytes) = _executions.Dequeue();
            (Bytes, GrowthBytes) = (Bytes - bytes, GrowthBytes - growthBytes);
        }

        return before - Bytes;
    }

    internal void Clear()
    {
        _executions.Clear();
        (Bytes, GrowthBytes) = (0, 0);
    }
}
