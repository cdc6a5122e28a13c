using Graft.Consensus;

namespace Graft;

/// <summary>The outcome of one committed entry.</summary>
/// <param name="Entry">The entry.</param>
/// <param name="Refusal">
/// The reason that the command was rejected. None if the command was executed, now or on an earlier attempt.
/// </param>
/// <param name="Index">
/// The index at which the command took effect. Earlier than the entry if the entry is a duplicate. For an entry
/// that opens a session, the session ID.
/// </param>
/// <param name="Answer">
/// The state machine's result. Empty for applied effects whose entry carries only the brief result.
/// </param>
internal readonly record struct EntryOutcome(
    EntryId Entry,
    RejectReason Refusal,
    LogIndex Index,
    ReadOnlyMemory<byte> Answer
)
{
    /// <summary>What the rules of effects replication decided about the entry.</summary>
    internal EffectsFate Fate { get; init; }

    /// <summary>For a duplicate, the digest of the request that has used the sequence number, or zero.</summary>
    internal ulong EarlierDigest { get; init; }

    /// <inheritdoc cref="EffectsFate.Void"/>
    internal bool IsVoid => Fate == EffectsFate.Void;

    /// <summary>Returns the outcome of a void entry. The refusal prevents any reader from reporting success.</summary>
    internal static EntryOutcome Void(EntryId entry) =>
        new(entry, RejectReason.Superseded, entry.Index, default) { Fate = EffectsFate.Void };
}
