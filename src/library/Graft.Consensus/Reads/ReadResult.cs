namespace Graft.Consensus;

/// <summary>The result of a read request.</summary>
/// <param name="Id">The host's ID for the read.</param>
/// <param name="Outcome">Whether the read may be served.</param>
/// <param name="Index">If confirmed, the index that must be applied before the read is served.</param>
/// <param name="Level">If confirmed, the consistency level that was actually used.</param>
public readonly record struct ReadResult(ReadId Id, ReadOutcome Outcome, LogIndex Index, ReadLevel Level);

/// <summary>The outcome of a read request. Every read gets one.</summary>
public enum ReadOutcome : byte
{
    /// <summary>The read may be served once the log is applied up to its index.</summary>
    Confirmed,

    /// <summary>
    /// The node that was to confirm the read lost its leadership. The core never returns this value, because it retries
    /// such reads on the next leader.
    /// </summary>
    NotLeader,

    /// <summary>The deadline passed while no leader was known.</summary>
    NoLeader,

    /// <summary>The deadline passed because the known leader didn't reply or couldn't reach a quorum.</summary>
    TimedOut,

    /// <summary>Too many reads are already pending; retry later.</summary>
    Overloaded,

    /// <summary>The core stopped after a storage failure.</summary>
    Stopped,
}

/// <summary>How a read's freshness is established (docs/internals/protocol.md).</summary>
public enum ReadLevel : byte
{
    /// <summary>A quorum confirms the leader after the read has started (thesis §6.4).</summary>
    Linearizable,

    /// <summary>
    /// The leader relies on its lease. This gives the same guarantee as long as clock drift stays within the configured
    /// bound (thesis §6.4.1).
    /// </summary>
    Lease,
}

/// <summary>
/// The host's ID for a read, which is returned in the <see cref="ReadResult"/>. Must be unique among the reads in
/// progress.
/// </summary>
public readonly record struct ReadId(ulong Value)
{
    public override string ToString() => $"r{Value}";
}
