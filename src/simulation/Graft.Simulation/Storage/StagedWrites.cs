using Graft.Storage;

namespace Graft.Simulation.Storage;

/// <summary>The writes of one batch.</summary>
internal sealed class StagedWrites
{
    internal List<LogWrite> Writes { get; } = [];

    /// <summary>The truncated groups, each with the last index that it keeps.</summary>
    internal SortedSet<(ulong Group, ulong After)> Truncated { get; } = [];

    internal void Clear()
    {
        Writes.Clear();
        Truncated.Clear();
    }
}
