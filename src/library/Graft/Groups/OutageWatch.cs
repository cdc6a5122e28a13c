using Graft.Consensus;

namespace Graft;

/// <summary>
/// While the group has no leader, detects whether one can be elected at all, so that callers can fail fast during an
/// outage.
/// </summary>
/// <param name="settings">Specifies how long an outage must last before callers are rejected.</param>
/// <param name="core">The group's core.</param>
/// <param name="getStatus">Returns the group's detailed status as of the current turn.</param>
internal sealed class OutageWatch(GroupSettings settings, RaftCore core, Func<Instant, GroupStatus> getStatus)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private string? _outageMessage;

    /// <summary>The time of the next check whether a leader can be elected. Never while there is a leader.</summary>
    internal Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>
    /// The error for callers if the outage is certain and has lasted long enough; otherwise null. Thread-safe.
    /// </summary>
    internal RejectedException? OutageError =>
        Volatile.Read(ref _outageMessage) is { } message ? new RejectedException(RejectReason.NoQuorum, message) : null;

    /// <summary>Explains why there is no leader, naming the missing nodes.</summary>
    internal string Explain(Instant now) => StatusExplanation.OfLeaderless(getStatus(now));

    /// <summary>Rechecks for an outage if a check is due, or if a caller is waiting during a known outage.</summary>
    /// <returns>A description of the outage, or null if a leader may be elected or no check was made.</returns>
    internal string? Consider(bool isAwaited, Instant now)
    {
        if (
            core.Leader is not null
            || settings.OutageTimeout == TimeSpan.MaxValue
            || core.Membership.Members.IsEmpty
            || core.IsRetired
        )
        {
            if (NextDeadline != Instant.Never)
            {
                NextDeadline = Instant.Never;
                Volatile.Write(ref _outageMessage, null);
            }

            return null;
        }

        if (NextDeadline == Instant.Never)
        {
            NextDeadline = now + settings.OutageTimeout;
            return null;
        }

        // Check once more before rejecting a caller, because a voter may have just come back.
        if (now < NextDeadline && !(_outageMessage is not null && isAwaited))
        {
            return null;
        }

        NextDeadline = now + Interval;
        GroupStatus status = getStatus(now);
        string message = $"No leader can be elected for {settings.Group}. {StatusExplanation.OfLeaderless(status)}";
        Volatile.Write(ref _outageMessage, Outage.IsCertain(status) ? message : null);
        return _outageMessage;
    }
}
