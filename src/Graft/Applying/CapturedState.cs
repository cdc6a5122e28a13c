using Graft.Consensus;

namespace Graft;

/// <summary>
/// A group's state after an entry, including sessions and addresses. It is written out while applying continues.
/// </summary>
/// <param name="Position">The position of the state.</param>
/// <param name="Head">The node's own system state, encoded.</param>
/// <param name="Image">The state machine's state.</param>
/// <param name="GapEnd">The index at which the state continues after a gap, or null if there is no gap.</param>
internal sealed record CapturedState(
    StatePosition Position,
    ReadOnlyMemory<byte> Head,
    IStateImage Image,
    LogIndex? GapEnd = null
);
