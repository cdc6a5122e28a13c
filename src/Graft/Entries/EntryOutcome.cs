using Graft.Consensus;

namespace Graft;

/// <summary>The outcome of one committed entry.</summary>
/// <param name="Entry">The entry.</param>
/// <param name="Refusal">
/// The reason that the command was rejected. None if the command was executed, now or on an earlier attempt.
/// </param>
/// <param name="Index">
/// The index at which the command took effect. Earlier than the entry if the entry is a duplicate.
/// </param>
/// <param name="Answer">The state machine's result.</param>
internal readonly record struct EntryOutcome(
    EntryId Entry,
    RejectReason Refusal,
    LogIndex Index,
    ReadOnlyMemory<byte> Answer
);
