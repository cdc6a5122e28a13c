namespace Graft;

/// <summary>A command that is too large for the leader's queue, and that the state machine keeps in memory.</summary>
/// <param name="Handle">
/// The short command to submit instead. An executor that can't find the original rejects the handle as too large.
/// </param>
/// <param name="Release">Frees the original.</param>
internal readonly record struct HeldCommand(ReadOnlyMemory<byte> Handle, Action Release);
