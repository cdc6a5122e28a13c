using Graft.Consensus;

namespace Graft;

/// <summary>A write that the state machine has executed, and what remains of its result.</summary>
/// <param name="Index">The write's log index.</param>
internal sealed record ResolvedWrite(LogIndex Index)
{
    /// <summary>Whether <see cref="Result"/> is available. An available result may be empty.</summary>
    internal bool HasResult { get; init; }

    internal ReadOnlyMemory<byte> Result { get; init; }

    /// <summary>The <see cref="Execution.BriefResult"/>, if the entry carries that instead of the result.</summary>
    internal ReadOnlyMemory<byte> BriefResult { get; init; }

    /// <summary>The command that produced <see cref="BriefResult"/>.</summary>
    internal ReadOnlyMemory<byte> Command { get; init; }

    internal static ResolvedWrite Of(LogIndex index, ReadOnlyMemory<byte> result) =>
        new(index) { HasResult = true, Result = result };

    internal WriteResult ToWriteResult() => new(Index, Result);
}
