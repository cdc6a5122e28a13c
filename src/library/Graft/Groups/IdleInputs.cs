using Graft.Consensus;

namespace Graft;

/// <summary>The inputs that don't start a turn, but wait for the next one. By default, there are none.</summary>
/// <param name="Batch">The number of the batch whose completion can wait, or zero.</param>
/// <param name="AcknowledgedThrough">The index up to which a follower's acknowledgement can wait, or zero.</param>
internal readonly record struct IdleInputs(ulong Batch, LogIndex AcknowledgedThrough);
