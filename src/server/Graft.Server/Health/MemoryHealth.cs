using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Adds a node's memory budget and its recent refusals to its health report. Thread-safe.</summary>
/// <param name="memory">The budget, or null if the node has none.</param>
/// <param name="time">The clock.</param>
/// <param name="requested">The budget that the operator has set, if any.</param>
internal sealed class MemoryHealth(SqliteMemory? memory, TimeProvider time, long? requested = null)
{
    private static readonly TimeSpan Window = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private long _total;
    private long _expired;
    private long _refusedAt;

    /// <summary>Returns the number of recent refusals. Call periodically, so that their age is known.</summary>
    internal long Sample()
    {
        lock (_gate)
        {
            _expired = time.GetElapsedTime(_refusedAt) >= Window ? _total : _expired;
            if (memory?.Refusals is { } total && total != _total)
            {
                (_total, _refusedAt) = (total, time.GetTimestamp());
            }

            return _total - _expired;
        }
    }

    internal NodeVitals AddTo(NodeVitals vitals) =>
        MachineRules.MemoryRefusals.Set(
            MachineRules.MemoryBudget.Set(MachineRules.MemoryRequested.Set(vitals, requested), memory?.Shares.Total),
            Sample() is > 0 and long refusals ? refusals : null
        );
}
