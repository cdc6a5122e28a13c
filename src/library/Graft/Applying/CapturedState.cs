using Graft.Consensus;

namespace Graft;

/// <summary>
/// A group's state after an entry, including sessions and addresses. Applying continues while the captured state is
/// written out.
/// </summary>
/// <param name="Position">The position of the state.</param>
/// <param name="Head">The node's own system state, encoded.</param>
/// <param name="Image">The state machine's state.</param>
/// <param name="GapEnd">The index at which the state continues after an index gap, or null without a gap.</param>
internal sealed record CapturedState(
    StatePosition Position,
    ReadOnlyMemory<byte> Head,
    IStateImage Image,
    LogIndex? GapEnd = null
)
{
    /// <summary>The last entry of the snapshot. A snapshot never contains staged parts.</summary>
    internal EntryId Last => Position.BeforeParts ?? Position.Applied;
}
