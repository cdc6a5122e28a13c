namespace Graft.Consensus;

/// <summary>Determines whether a learner has caught up with the log (thesis §4.2.1).</summary>
/// <remarks>
/// Replication is divided into rounds. A round covers the entries that were in the log when the round started, and ends
/// when the learner has applied those entries. If a round takes less than an election timeout, the learner is fast
/// enough to complete a commit within that time as a voter, and to start serving within that time as leader. Progress
/// from another term or incarnation doesn't count, so an instance lasts for one leadership only.
/// </remarks>
internal sealed class CatchUp
{
    /// <summary>
    /// The number of rounds after which a learner that hasn't caught up is reported as too slow. The learner is not
    /// removed automatically.
    /// </summary>
    public const int RoundsMax = 10;

    private LogIndex _target;
    private Instant _startedAt;

    public CatchUp(LogIndex last, Instant now)
    {
        _target = last;
        _startedAt = now;
    }

    /// <summary>Rounds completed without having caught up.</summary>
    public int Rounds { get; private set; }

    public bool IsDone { get; private set; }

    public bool IsTooSlow => !IsDone && Rounds >= RoundsMax;

    public void Advance(LogIndex applied, LogIndex last, Instant now, TimeSpan electionTimeout)
    {
        if (IsDone || applied < _target)
        {
            return;
        }

        if (now - _startedAt < electionTimeout)
        {
            IsDone = true;
            return;
        }

        Rounds++;
        _target = last;
        _startedAt = now;
    }

    /// <summary>Resets the progress, because the learner has restarted.</summary>
    public void Restart(LogIndex last, Instant now)
    {
        (IsDone, Rounds, _target, _startedAt) = (false, 0, last, now);
    }
}
