namespace Graft;

/// <summary>A committed execution. The bytes are valid until the call that receives them completes.</summary>
/// <param name="Id">The execution. The next commit's state includes it.</param>
/// <param name="At">The entry's log position, timestamp and seed.</param>
/// <param name="Effects">The bytes of <see cref="Execution.Effects"/>.</param>
/// <param name="Result">
/// The execution's result, or its brief result if the entry doesn't carry the whole result.
/// </param>
/// <param name="Command">The original command, or empty if the entry doesn't carry the command.</param>
internal readonly record struct AppliedEffects(
    ExecutionId Id,
    AppliedAt At,
    ReadOnlyMemory<byte> Effects,
    ReadOnlyMemory<byte> Result,
    ReadOnlyMemory<byte> Command
);
