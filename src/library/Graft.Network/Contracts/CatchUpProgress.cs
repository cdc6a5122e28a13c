using System.Globalization;
using Graft.Consensus;

namespace Graft;

/// <summary>A member's progress in catching up with the leader's log, and an estimate of the remaining time.</summary>
public sealed record CatchUpProgress
{
    /// <summary>The member's ID and current role.</summary>
    public required Member Member { get; init; }

    /// <summary>The current catch-up phase.</summary>
    public required CatchUpPhase Phase { get; init; }

    /// <summary>The index of the last entry that the member has.</summary>
    public required LogIndex Match { get; init; }

    /// <summary>The number of entries in the leader's log that the member lacks. The log may keep growing.</summary>
    public required ulong EntriesLeft { get; init; }

    /// <summary>The number of snapshot bytes received, during <see cref="CatchUpPhase.Snapshot"/>.</summary>
    public required long BytesDone { get; init; }

    /// <summary>The number of snapshot bytes remaining, during <see cref="CatchUpPhase.Snapshot"/>.</summary>
    public required long BytesLeft { get; init; }

    /// <summary>
    /// The average rate since the phase began: bytes per second for a snapshot, otherwise entries per second. Zero
    /// until there is progress.
    /// </summary>
    public required double Rate { get; init; }

    /// <summary>The estimated time remaining in this phase at the current rate, or null if unknown.</summary>
    public required TimeSpan? Eta { get; init; }

    /// <summary>
    /// Whether catch-up has ended: the member has reached the intended role, or cannot do so without intervention.
    /// </summary>
    public required bool IsEnd { get; init; }

    public override string ToString() =>
        Phase switch
        {
            CatchUpPhase.Unheard => $"{Member.Id} has not responded yet.",
            CatchUpPhase.Probing => $"{Member.Id} is being probed to find where its log matches the leader's; "
                + $"{EntriesLeft} entries behind.",
            CatchUpPhase.Snapshot => string.Create(
                CultureInfo.InvariantCulture,
                $"{Member.Id} has received {BytesDone} of {BytesDone + BytesLeft} bytes of the "
                    + $"snapshot{RateSuffix("bytes")}."
            ),
            CatchUpPhase.Log => string.Create(
                CultureInfo.InvariantCulture,
                $"{Member.Id} has replicated the log up to index {Match}; "
                    + $"{EntriesLeft} entries behind{RateSuffix("entries")}."
            ),
            CatchUpPhase.CaughtUp => $"{Member.Id} has caught up.",
            CatchUpPhase.TooSlow =>
                $"{Member.Id} is too slow: it is still {EntriesLeft} entries behind after ten catch-up rounds. "
                    + $"The node keeps its current role and can be removed.",
            CatchUpPhase.Unfit => $"{Member.Id} has the wrong kind of log for its role (witness or full member). "
                + $"Remove the node, then add it again with a new ID and an empty data directory.",
            _ => $"{Member.Id} has lost log entries that it had acknowledged. "
                + "Remove the node, then add it again with an empty data directory.",
        };

    private string RateSuffix(string unit) =>
        Eta is { } eta
            ? string.Create(CultureInfo.InvariantCulture, $", {Rate:0} {unit}/s, {eta.TotalSeconds:0} s remaining")
            : "";
}

/// <summary>A member's catch-up phase, as seen by the leader. The values are part of the wire format.</summary>
public enum CatchUpPhase : byte
{
    /// <summary>The member has not responded to this leader yet.</summary>
    Unheard = 0,

    /// <summary>The leader is searching for the last entry that both logs have in common.</summary>
    Probing = 1,

    /// <summary>The member is fetching a snapshot, because the missing entries have been compacted.</summary>
    Snapshot = 2,

    /// <summary>The member is receiving log entries.</summary>
    Log = 3,

    /// <summary>The member is keeping up, and receives the whole log within an election timeout.</summary>
    CaughtUp = 4,

    /// <summary>
    /// In each of ten catch-up rounds, more entries accumulated than the member could receive within an election
    /// timeout. The node remains a member and can be removed.
    /// </summary>
    TooSlow = 5,

    /// <summary>
    /// The member has the wrong kind of log: a former witness is now a full member, or vice versa. The node needs a new
    /// ID and an empty data directory.
    /// </summary>
    Unfit = 6,

    /// <summary>
    /// The member has lost acknowledged entries, because the disk was rolled back or did not persist them. Remove the
    /// node and add it again with an empty data directory.
    /// </summary>
    Suspect = 7,
}
