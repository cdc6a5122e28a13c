namespace Graft;

/// <summary>The destination of a command's result.</summary>
/// <param name="Outcome">The position in <see cref="ApplyWork.Outcomes"/>.</param>
/// <param name="Session">The command's session, or zero if it has none.</param>
/// <param name="Sequence">The command's sequence number.</param>
internal readonly record struct ResultSlot(int Outcome, ulong Session, ulong Sequence);
