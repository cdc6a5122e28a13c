namespace Graft;

/// <summary>Identifies one execution of a command on a leader. The default value means no execution.</summary>
/// <param name="Term">The leader's term.</param>
/// <param name="Number">A counter that starts at 1, only increases, and is never reused in that term.</param>
internal readonly record struct ExecutionId(ulong Term, ulong Number)
{
    /// <summary>Returns whether this execution was started after the other one.</summary>
    internal bool IsAfter(ExecutionId other) => Term > other.Term || (Term == other.Term && Number > other.Number);
}
