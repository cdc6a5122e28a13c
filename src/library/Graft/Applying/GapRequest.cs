using Graft.Consensus;

namespace Graft;

/// <summary>
/// Requests that the unchanged state be advanced past an index gap (<see cref="IndexGap"/>), after everything submitted
/// so far.
/// </summary>
/// <param name="End">The end of the gap, which then counts as applied.</param>
internal sealed record GapRequest(EntryId End);
