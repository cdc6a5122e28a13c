namespace Graft.Consensus;

// After recovery from quorum loss, the log skips a range of indexes (the gap), because the lost indexes must not be
// reused (docs/internals/recovery.md, "The gap").
public sealed partial class RaftCore
{
    private bool _awaitsGap;

    /// <summary>
    /// Whether this node refrains from campaigning until <see cref="CrossGap"/> or <see cref="GoOnWithoutGap"/> is
    /// called.
    /// </summary>
    public bool AwaitsGap => _awaitsGap;

    /// <summary>
    /// Suspends campaigning until the host has inserted a gap of unused indexes after the end of the log.
    /// </summary>
    /// <remarks>
    /// Call only on a node that a recovery made the sole voter, and before that node first becomes leader. No other
    /// node can then overwrite the log.
    /// </remarks>
    /// <param name="kept">The last entry from before the recovery. The log is committed up to this index.</param>
    /// <param name="now">The current time.</param>
    public void AwaitGap(LogIndex kept, Instant now)
    {
        Observe(now);
        Invariant.Check(_follower is { Leader: null } && kept <= _log.Last.Index, kept, _log.Last);
        _awaitsGap = true;
        if (kept > _commit)
        {
            _commit = kept;
            _follower!.Verified = LogIndex.Max(_follower.Verified, kept);
            OnCommitAdvanced();
        }
    }

    /// <summary>
    /// Replaces the log with a snapshot that ends after the gap. The snapshot must already be durable under its final
    /// name.
    /// </summary>
    /// <param name="snapshot">
    /// Contains the state from before the recovery and the configuration that the recovery wrote.
    /// </param>
    /// <param name="now">The current time.</param>
    public void CrossGap(Snapshot snapshot, Instant now)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        Observe(now);
        Invariant.Check(_awaitsGap && snapshot.Last.Index > _log.Last.Index, snapshot.Last, _log.Last);
        _awaitsGap = false;
        if (!_isStopped)
        {
            Install(snapshot);
        }
    }

    /// <summary>Resumes normal campaigning when no gap can be inserted.</summary>
    public void GoOnWithoutGap(Instant now)
    {
        Observe(now);
        _awaitsGap = false;
    }
}
