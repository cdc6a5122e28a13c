namespace Graft.Consensus;

/// <summary>
/// A range of log entries with the same term, from <see cref="First"/> to <see cref="Last"/> inclusive.
/// </summary>
public readonly record struct TermRun(Term Term, LogIndex First, LogIndex Last)
{
    public override string ToString() => $"[{First}..{Last}]@{Term}";
}
