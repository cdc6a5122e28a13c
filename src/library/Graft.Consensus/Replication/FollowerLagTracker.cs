namespace Graft.Consensus;

/// <summary>
/// Tracks whether a voter keeps up with the log. As long as the voter keeps up, commits wait for that voter's copy and
/// no witness stands in.
/// </summary>
/// <remarks>
/// Replication is divided into rounds, as in <see cref="CatchUp"/>. A round ends when the voter replies and has the
/// whole log as of the round's start. The voter keeps up while rounds take less than an election timeout. A voter that
/// is silent, is fetching a snapshot or can't write completes no round. The timing decides only when a single copy is
/// accepted, and has no effect on safety.
/// </remarks>
internal sealed class FollowerLagTracker
{
    private LogIndex _target;
    private LogIndex _stored;
    private Instant _since;
    private TimeSpan _latency;
    private bool _isTooSlow;
    private bool _isExcused;

    internal FollowerLagTracker(LogIndex last, Instant since) => Begin(last, since);

    /// <summary>The shorter of the last two rounds that stored entries, which ignores a single outage.</summary>
    internal TimeSpan SteadyLatency { get; private set; }

    /// <summary>The duration of the last round that stored entries, or of the current round if longer.</summary>
    internal TimeSpan LatencyAt(Instant now) => now - _since > _latency ? now - _since : _latency;

    internal bool IsKeepingUp(Instant now, TimeSpan electionTimeout) => !_isTooSlow && now - _since < electionTimeout;

    /// <summary>Starts a new round, assuming that the voter kept up until the given time.</summary>
    internal void Begin(LogIndex last, Instant since) =>
        (_target, _since, _isTooSlow, _isExcused) = (last, since, false, false);

    /// <summary>Records a reply from the voter.</summary>
    internal void OnReply(LogIndex match, LogIndex last, Instant now, TimeSpan electionTimeout)
    {
        if (match >= _target)
        {
            if (match > _stored)
            {
                TimeSpan latency = now - _since;
                (SteadyLatency, _latency, _stored) = (latency < _latency ? latency : _latency, latency, match);
            }

            (_isTooSlow, _target, _since, _isExcused) = (now - _since >= electionTimeout, last, now, false);
        }
    }

    /// <summary>
    /// Restarts the round's timer after a pause of this process. Allowed once per round, or repeated pauses would make
    /// us wait forever for an unreachable member.
    /// </summary>
    internal void OnPause(Instant now)
    {
        if (!_isExcused)
        {
            (_since, _isExcused) = (now, true);
        }
    }
}
