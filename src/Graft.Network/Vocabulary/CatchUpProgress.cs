using System.Globalization;
using Graft.Consensus;

namespace Graft;

/// <summary>A member's progress in catching up with the leader's log, and an estimate of the remaining time.</summary>
public sealed record CatchUpProgress
{
    /// <summary>The member and its current role.</summary>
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
    /// Whether catch-up has ended: the member has reached its intended role, or cannot without intervention.
    /// </summary>
    public required bool IsEnd { get; init; }

    public override string ToString() =>
        Phase switch
        {
            CatchUpPhase.Unheard => $"{Member.Id} hasn't answered yet.",
            CatchUpPhase.Probing => $"{Member.Id} is being asked what it has; {EntriesLeft} entries are missing.",
            CatchUpPhase.Snapshot => string.Create(
                CultureInfo.InvariantCulture,
                $"{Member.Id} has {BytesDone} of {BytesDone + BytesLeft} bytes of the snapshot{Ending("bytes")}."
            ),
            CatchUpPhase.Log => string.Create(
                CultureInfo.InvariantCulture,
                $"{Member.Id} has the log up to {Match}; {EntriesLeft} entries are missing{Ending("entries")}."
            ),
            CatchUpPhase.CaughtUp => $"{Member} has caught up.",
            CatchUpPhase.TooSlow =>
                $"{Member.Id} is too slow: {EntriesLeft} entries are missing after ten rounds. It stays as it is, and can be removed.",
            CatchUpPhase.Unfit =>
                $"{Member.Id} has a log of the other kind: remove it, and give it a new id and an empty disk.",
            _ => $"{Member.Id} no longer holds what it had acknowledged: remove it and add it empty.",
        };

    private string Ending(string unit) =>
        Eta is { } eta
            ? string.Create(CultureInfo.InvariantCulture, $", {Rate:0} {unit} a second, {eta.TotalSeconds:0} s to go")
            : "";
}

/// <summary>A member's catch-up phase, as seen by the leader. The values are part of the wire format.</summary>
public enum CatchUpPhase : byte
{
    /// <summary>The member has not responded to this leader yet.</summary>
    Unheard = 0,

    /// <summary>The leader is finding the point at which the member's log matches its own.</summary>
    Probing = 1,

    /// <summary>The member is fetching a snapshot, because the entries that it lacks have been compacted.</summary>
    Snapshot = 2,

    /// <summary>The member is receiving log entries.</summary>
    Log = 3,

    /// <summary>The member is keeping up: it receives the whole log within an election timeout.</summary>
    CaughtUp = 4,

    /// <summary>
    /// In each of ten catch-up rounds, more entries accumulated than the member could receive within an election
    /// timeout. It remains a member and can be removed.
    /// </summary>
    TooSlow = 5,

    /// <summary>
    /// The member has the wrong kind of log: it was a witness and is now a full member, or vice versa. It needs a new
    /// id and an empty disk.
    /// </summary>
    Unfit = 6,

    /// <summary>
    /// The member has lost entries that it acknowledged, because its disk was rolled back or did not persist them.
    /// Remove it and add it again with an empty disk.
    /// </summary>
    Suspect = 7,
}
