namespace Graft.Coordination;

/// <summary>The context in which a lock command is applied.</summary>
/// <param name="Index">The command's log index.</param>
/// <param name="Fence">
/// The fencing token for any grant that the command causes. Higher than the token of any earlier entry.
/// </param>
/// <param name="Time">The log time in ticks, for display only.</param>
internal readonly record struct LockApplyContext(ulong Index, long Fence, long Time);
