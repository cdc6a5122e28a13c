using Graft.Consensus;

namespace Graft;

/// <summary>Requests that an applier restore its state from a snapshot.</summary>
/// <param name="Last">The last entry in the snapshot.</param>
/// <param name="Content">The snapshot's content, which the applier closes.</param>
/// <param name="IsWithoutMachine">True on a witness, which has no state machine state to restore.</param>
internal sealed record RestoreRequest(EntryId Last, Stream Content, bool IsWithoutMachine);
