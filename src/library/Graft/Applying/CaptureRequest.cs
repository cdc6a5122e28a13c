using Graft.Consensus;

namespace Graft;

/// <summary>Requests a capture of the applier's current state.</summary>
/// <param name="IsWithoutMachine">True on a witness, which has no state machine state to capture.</param>
/// <param name="GapBehind">
/// The last entry of the log if the state is to continue after an index gap (<see cref="IndexGap"/>); otherwise null.
/// </param>
internal sealed record CaptureRequest(bool IsWithoutMachine, LogIndex? GapBehind = null);
