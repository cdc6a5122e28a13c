namespace Graft.Consensus;

// Bootstrapping a group on nodes that are already running.
public sealed partial class RaftCore
{
    /// <summary>
    /// Bootstraps the group by appending the initial configuration to an empty log, as
    /// <see cref="RestoredState.Founding"/> does for an empty disk. The entry is persisted like any other, and
    /// dependent messages wait until it is durable.
    /// </summary>
    /// <param name="membership">
    /// The initial configuration. Must be identical on every member and in every call, so use an agreed source such as
    /// another group's log.
    /// </param>
    /// <param name="now">The current time.</param>
    /// <returns>
    /// False, with no effect, if this node already has a log for the group or may have lost one. Late and repeated
    /// calls are safe, because members that proceeded without this node have the same first entry.
    /// </returns>
    /// <exception cref="ArgumentException">The configuration has no voters, or is joint.</exception>
    public bool Found(Membership membership, Instant now)
    {
        ArgumentNullException.ThrowIfNull(membership);
        if (membership.IncomingVoters.Length == 0 || membership.IsJoint)
        {
            throw new ArgumentException(
                $"Cannot bootstrap a group with these members: {membership}. "
                    + "The initial configuration must have at least one voter and must not be joint.",
                nameof(membership)
            );
        }

        Observe(now);
        if (_isStopped || _follower is not { } follower || _repair is not null || _log.Last != EntryId.Zero)
        {
            return false;
        }

        WakeUp(isAnswered: false);
        if (_term == Term.Zero)
        {
            RaiseTerm(new Term(1));
        }

        var first = new LogIndex(1);
        _log.Append(new Term(1), 1);
        _memberships.Append(first, membership);
        _ownEntries.Add(new OwnEntry(_log.Last, membership));

        // The entry is committed, because every possible leader of this group has the same first entry.
        _commit = first;
        follower.Verified = LogIndex.Max(follower.Verified, first);
        MarkHardStateChanged();
        OnCommitAdvanced();
        return true;
    }
}
