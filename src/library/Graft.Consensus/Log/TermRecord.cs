namespace Graft.Consensus;

/// <summary>Identifies one leadership, to distinguish it from another one that reused its term.</summary>
/// <param name="First">The first entry that the leader appended.</param>
/// <param name="Id">A random number that the leader's process chose.</param>
/// <param name="IsCommitted">Whether <paramref name="First"/> is known to be committed.</param>
internal readonly record struct TermRecord(EntryId First, ulong Id, bool IsCommitted)
{
    internal Term Term => First.Term;
}
