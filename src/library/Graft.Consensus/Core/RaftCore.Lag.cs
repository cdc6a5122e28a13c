namespace Graft.Consensus;

// Lets the host compare this node's progress with that of the other members. No Raft decision depends on these values
// (docs/internals/fitness.md).
public sealed partial class RaftCore
{
    private (Term Term, LogIndex Index) _leaderCommit;
    private LogIndex? _appliedElsewhere;

    /// <summary>The leader's last known commit index, which may lie beyond this node's log.</summary>
    internal LogIndex LeaderCommit => _leader is null ? _leaderCommit.Index : _commit;

    /// <summary>The index up to which this node's disk is known to have the leader's entries.</summary>
    internal LogIndex StoredIndex => LogIndex.Min(_durable, _follower?.Verified ?? _durable);

    /// <summary>
    /// Returns the last entry that the leader has applied or, on the leader, that a possible successor has applied.
    /// Zero if those nodes have halted, and null before the first heartbeat.
    /// </summary>
    /// <remarks>A former leader keeps its last result until it hears from its successor.</remarks>
    internal LogIndex? FindAppliedElsewhere() =>
        _appliedElsewhere = _leader is { } leader ? AppliedBySuccessors(leader) : _appliedElsewhere;

    private LogIndex AppliedBySuccessors(LeaderState leader)
    {
        LogIndex highest = LogIndex.Zero;
        foreach (Progress member in leader.Tracker.All)
        {
            if (member != leader.Self && !member.StateLag.IsHalted && !IsUnreachable(member) && IsEligible(member.Id))
            {
                LogIndex known = LogIndex.Min(member.Match, member.CommitSent);
                highest = LogIndex.Max(highest, LogIndex.Min(known, member.StateLag.Applied));
            }
        }

        return highest;
    }

    private Message WithProgress(in Message heartbeat) =>
        heartbeat with
        {
            Flags = heartbeat.Flags | HaltedFlag,
            Sequence = _commit - heartbeat.Commit,
            Entry = new EntryId(Term.Zero, Unapplied),
        };

    private void RecordLeaderProgress(in Message heartbeat)
    {
        var commit = new LogIndex(unchecked(heartbeat.Commit.Value + heartbeat.Sequence));
        RecordLeaderCommit(commit);
        _appliedElsewhere =
            heartbeat.IsTransfer ? LogIndex.Zero
            : heartbeat.Entry.Index == LogIndex.Zero ? commit
            : heartbeat.Entry.Index.Previous;
    }

    private void RecordLeaderCommit(LogIndex commit) =>
        _leaderCommit = (_term, _leaderCommit.Term == _term ? LogIndex.Max(_leaderCommit.Index, commit) : commit);
}
