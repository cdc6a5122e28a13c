using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>
/// The simulation's state machine: the applied index, and an order-sensitive digest of all applied entries.
/// </summary>
/// <remarks>Nodes that applied the same prefix have equal images, and nodes that differ in any entry don't.</remarks>
public readonly record struct StateImage(LogIndex Applied, ulong Digest)
{
    public StateImage Apply(in LogEntry entry)
    {
        Invariant.Check(entry.Id.Index == Applied.Next, entry.Id, Applied);
        unchecked
        {
            ulong mixed = (Digest ^ entry.Payload ^ (entry.Id.Term.Value << 32)) * 0x9E3779B97F4A7C15;
            return new StateImage(entry.Id.Index, mixed ^ (mixed >> 29));
        }
    }
}
