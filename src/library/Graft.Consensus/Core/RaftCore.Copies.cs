namespace Graft.Consensus;

// Decides which entries witnesses may receive, and tracks how many members store them in full
// (docs/internals/protocol.md, "Witnesses").
public sealed partial class RaftCore
{
    /// <summary>
    /// The leader that we last heard from, at <see cref="_leaderHeardAt"/>. Null if that node has since replied to one
    /// of our campaigns, or we have since been leader.
    /// </summary>
    private NodeId? _leaderHeard;

    /// <summary>
    /// Gets the entries that are under-replicated because a witness stood in for an unavailable voter. Null if this
    /// node knows of none, or is not the leader.
    /// </summary>
    public CopyShortage? CopyShortage
    {
        get
        {
            if (_leader is not { Tracker.HasWitness: true } leader)
            {
                return null;
            }

            // This leader doesn't know which entries the members store until it has committed an entry in the current
            // configuration.
            bool isSettled = _commit >= LogIndex.Max(leader.FirstIndex, _memberships.LatestIndex);
            LogIndex end = LogIndex.Max(leader.SentWithFewCopies, isSettled ? _commit : LogIndex.Zero);
            (DataReplicaSet incoming, DataReplicaSet outgoing) = leader.Tracker.Copies;
            return (incoming.FindShortage(end), outgoing.FindShortage(end)) switch
            {
                ({ } left, { } right) => left.Above <= right.Above ? left : right,
                (var left, var right) => left ?? right,
            };
        }
    }

    // Runs for each Ready, because a member may have stored more entries or may now count as unavailable.
    private void UpdateCopies(LeaderState leader)
    {
        if (!leader.Tracker.HasWitness)
        {
            return;
        }

        // The leader counts as keeping up only while its own disk writes complete.
        leader.Self?.Pace.Begin(_log.Last.Index, Instant.Earlier(_now, DiskPendingSince));
        (DataReplicaSet incoming, DataReplicaSet outgoing) = leader.Tracker.Copies;
        leader.SendableToWitnesses = LogIndex.Min(
            incoming.Sendable(_now, _options.ElectionTimeout),
            outgoing.Sendable(_now, _options.ElectionTimeout)
        );
        if (Planted.WitnessTakesSingleCopy)
        {
            leader.SendableToWitnesses = LogIndex.Zero;
            foreach (Progress member in leader.Tracker.All)
            {
                leader.SendableToWitnesses = IsEligible(member.Id)
                    ? LogIndex.Max(leader.SendableToWitnesses, member.Match)
                    : leader.SendableToWitnesses;
            }
        }
    }

    private void OnSentToWitness(LeaderState leader, LogIndex last)
    {
        (DataReplicaSet incoming, DataReplicaSet outgoing) = leader.Tracker.Copies;
        if (last > LogIndex.Min(incoming.Stored, outgoing.Stored) && !Planted.WitnessTakesSingleCopy)
        {
            leader.SentWithFewCopies = LogIndex.Max(leader.SentWithFewCopies, last);
        }
    }

    // Count the previous leader as silent since we last heard from it, unless it has replied to our campaign since. If
    // its silence caused the election, a witness may then stand in without waiting for a second election timeout.
    private void RememberSilence(LeaderState leader)
    {
        foreach (Progress member in leader.Tracker.All)
        {
            member.Presume(_log.Last.Index);
        }

        if (_leaderHeard is { } before && leader.Tracker.Find(before) is { } progress)
        {
            progress.Pace.Begin(_log.Last.Index, _leaderHeardAt);
        }

        _leaderHeard = null;
    }
}
