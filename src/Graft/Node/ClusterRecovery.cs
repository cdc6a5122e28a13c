using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Recovers a cluster that has permanently lost its quorum, using the data directories of the stopped surviving nodes
/// (docs/internals/recovery.md).
/// </summary>
/// <remarks>
/// First inspect each survivor (<see cref="Inspect"/>). Then recover each group from its most complete survivor
/// (<see cref="Recover"/>), and make the others follow it (<see cref="Follow"/>) before starting any of them. Data that
/// only the lost nodes had is lost.
/// </remarks>
public static class ClusterRecovery
{
    // More than the number of elections that a cluster can have held since a survivor last saw one.
    private const ulong TermJump = 1 << 20;

    /// <summary>Describes a stopped node's copy of each group.</summary>
    /// <remarks>
    /// Opens the log as a node start does: the start is counted, a torn tail is dropped, and a corrupt snapshot is set
    /// aside. The groups' data is unchanged.
    /// </remarks>
    /// <param name="disk">The node's data directory. See <see cref="FileDisk"/>.</param>
    /// <exception cref="RecoveryRefusedException">
    /// The directory belongs to no node, contains no group, or is too full for the end of its log to be made durable.
    /// </exception>
    /// <exception cref="StorageRefusedException">
    /// Another process holds the directory, or a newer version wrote it.
    /// </exception>
    /// <exception cref="StorageFailedException">
    /// The disk failed. No acknowledged data was lost by the attempt.
    /// </exception>
    /// <exception cref="SnapshotException">
    /// A group's newest snapshot belongs to another cluster or was written by a newer version.
    /// </exception>
    /// <exception cref="DiskException">A file could not be opened.</exception>
    public static ImmutableArray<SurvivorState> Inspect(IDisk disk)
    {
        using WriteAheadLog log = Open(disk, out SnapshotStore snapshots, out NodeIdentity identity);
        ImmutableArray<SurvivorState> states =
        [
            .. log.Recovery.Groups.Select(group => Survivor.Of(identity, group, snapshots).State),
        ];
        log.Close();
        return states;
    }

    /// <summary>
    /// Makes this node the only voter of the groups that lost their quorum, in a new epoch. When started, the node
    /// becomes their leader, and the other named survivors join it.
    /// </summary>
    /// <param name="disk">The node's data directory.</param>
    /// <param name="others">
    /// The other survivors of these groups, as returned by <see cref="Inspect"/>. They rejoin with their existing data
    /// after a call to <see cref="Follow"/>. Any node that is not listed must be wiped.
    /// </param>
    /// <param name="options">Specifies the groups to recover and whether data loss is accepted.</param>
    /// <returns>The node's new state in each recovered group.</returns>
    /// <exception cref="RecoveryRefusedException">
    /// Another survivor is more complete or belongs to another cluster, this node's log cannot be trusted, or the
    /// groups to recover are ambiguous.
    /// </exception>
    /// <exception cref="StorageRefusedException">
    /// Another process holds the directory, or a newer version wrote it.
    /// </exception>
    /// <exception cref="StorageFailedException">
    /// The disk failed. Either all groups were recovered or none; call <see cref="Inspect"/> to see whether they are in
    /// a new epoch.
    /// </exception>
    /// <exception cref="SnapshotException">
    /// A group's newest snapshot belongs to another cluster or was written by a newer version. No group was recovered.
    /// </exception>
    /// <exception cref="DiskException">A file could not be opened. No group was recovered.</exception>
    public static ImmutableArray<SurvivorState> Recover(
        IDisk disk,
        IReadOnlyCollection<SurvivorState> others,
        RecoveryOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(others);
        options ??= new RecoveryOptions();
        using WriteAheadLog log = Open(disk, out SnapshotStore snapshots, out NodeIdentity identity);
        Survivor[] all = [.. log.Recovery.Groups.Select(group => Survivor.Of(identity, group, snapshots))];
        Survivor[] chosen = Choose(all, options, log.Recovery.MayLackGroups);
        foreach (Survivor own in chosen)
        {
            ThrowIfUnfit(own, others, options.AcceptsLoss);
        }

        SurvivorState[] named = [.. others.Where(other => chosen.Any(own => own.State.Group == other.Group))];
        Epoch epoch = EpochOf(all, chosen, named, options);
        var writes = new List<LogWrite>();
        var written = new List<SurvivorState>();
        foreach (Survivor own in chosen)
        {
            SurvivorState state = own.State;
            SurvivorState[] mates = [.. named.Where(other => other.Group == state.Group)];
            var term = new Term(
                mates.Select(static other => other.Term.Value).Append(state.Term.Value).Max() + TermJump
            );

            // Exclude survivors that have more than this one: they may know their extra entries to be committed, and
            // would never drop them. They must be wiped.
            Membership membership = Membership
                .Of([
                    new Member(state.Node, MemberRole.Voter),
                    .. mates
                        .Where(state.IsAtLeastAsCompleteAs)
                        .Select(other => Joining(state.Membership.Find(other.Node)!.Value)),
                ])
                .In(epoch);
            var entry = new EntryId(term, own.End.Index.Next);
            own.AddTo(writes, entry, membership, forgetsLoss: true);
            written.Add(
                state with
                {
                    Epoch = epoch,
                    Term = term,
                    Last = entry,
                    Membership = membership,
                    WhyNot = null,
                }
            );
        }

        RemovalMarker.Delete(disk);
        foreach (Survivor own in chosen)
        {
            // This state is now authoritative. If the node waited for a better one, it would wait for nodes that are
            // waiting for it.
            new DivergenceMarker(disk, own.State.Group).Delete();
        }

        log.MakeDurable(writes);
        log.Close();
        return [.. written];
    }

    /// <summary>
    /// Makes a named survivor part of the recovered cluster. Call this before restarting the survivor. It keeps its
    /// data, and no longer accepts nodes from before the recovery.
    /// </summary>
    /// <param name="disk">The survivor's data directory.</param>
    /// <param name="recovered">The result of <see cref="Recover"/>, for all recovered groups.</param>
    /// <returns>The node's new state in each of these groups.</returns>
    /// <exception cref="RecoveryRefusedException">
    /// The node was not named in the recovery, or belongs to another cluster or a later recovery.
    /// </exception>
    /// <exception cref="StorageRefusedException">
    /// Another process holds the directory, or a newer version wrote it.
    /// </exception>
    public static ImmutableArray<SurvivorState> Follow(IDisk disk, IReadOnlyCollection<SurvivorState> recovered)
    {
        ArgumentNullException.ThrowIfNull(recovered);
        using WriteAheadLog log = Open(disk, out SnapshotStore snapshots, out NodeIdentity identity);
        Survivor[] all = [.. log.Recovery.Groups.Select(group => Survivor.Of(identity, group, snapshots))];
        var writes = new List<LogWrite>();
        var written = new List<SurvivorState>();
        foreach (SurvivorState leader in recovered)
        {
            if (Array.Find(all, own => own.State.Group == leader.Group) is not { } own)
            {
                continue;
            }

            ThrowIfNoFollower(own.State, leader);
            if (own.State.Epoch == leader.Epoch)
            {
                written.Add(own.State);
                continue;
            }

            // Use a term that no leader ever had, so that no probe matches this entry and the leader's log replaces it.
            var term = new Term(leader.Term.Value - 1);
            own.AddTo(writes, new EntryId(term, own.End.Index.Next), leader.Membership, forgetsLoss: false);
            written.Add(own.State with { Epoch = leader.Epoch, Term = term, Membership = leader.Membership });
        }

        if (written.Count == 0)
        {
            throw new RecoveryRefusedException(
                $"{identity.Node} has none of the groups that were recovered. Let it join as a new node."
            );
        }

        RemovalMarker.Delete(disk);
        log.MakeDurable(writes);
        log.Close();
        return [.. written];
    }

    private static WriteAheadLog Open(IDisk disk, out SnapshotStore snapshots, out NodeIdentity identity)
    {
        ArgumentNullException.ThrowIfNull(disk);
        if (LogTools.Describe(disk) is not { Cluster: { } cluster, Node: { } node })
        {
            throw new RecoveryRefusedException("This is no node's data directory: nothing in it says whose it is.");
        }

        identity = new NodeIdentity(cluster, node);

        // The directory has its own salt. This value is used only if it has none.
        var log = WriteAheadLog.Open(
            disk,
            new LogOptions
            {
                Cluster = cluster,
                Node = node,
                Holder = "a recovery",
                Salt = 0,
                SegmentBytes = 16 << 20,
            }
        );
        try
        {
            while (!log.IsProven && log.Maintain()) { }

            snapshots = SnapshotStore.Open(disk, cluster, []);
            return !log.IsProven
                    ? throw new RecoveryRefusedException(
                        "The disk is full, so that the end of the log can't be made safe. Free some space first."
                    )
                : log.Recovery.Groups.IsEmpty
                    ? throw new RecoveryRefusedException(
                        $"There is no group in the log of {node}{(log.Recovery.MayLackGroups ? ", which is damaged" : "")}. Recover from another survivor."
                    )
                : log;
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    private static Survivor[] Choose(Survivor[] all, RecoveryOptions options, bool mayLackGroups)
    {
        if (options.Groups.Count > 0)
        {
            return
            [
                .. options
                    .Groups.Distinct()
                    .Select(id =>
                        Array.Find(all, own => own.State.Group == id)
                        ?? throw new RecoveryRefusedException($"{id} isn't in the log of {all[0].State.Node}.")
                    ),
            ];
        }

        if (mayLackGroups)
        {
            throw new RecoveryRefusedException(
                $"The log of {all[0].State.Node} is damaged, and groups may be missing in it. Name the groups that are to be recovered from it."
            );
        }

        // A group in which this node is only a learner or witness must be recovered from another survivor.
        Survivor[] fit = [.. all.Where(static own => own.IsVoter && !own.IsWitness)];
        if (fit.Length == 0)
        {
            throw new RecoveryRefusedException(
                $"{all[0].State.Group} can't be recovered from {all[0].State.Node}. {all[0].State.WhyNot}"
            );
        }

        // Don't recover a group whose quorum may still be alive: its nodes would belong to an earlier epoch and be
        // refused.
        if (Array.Find(fit, own => !VotersOf(own).SetEquals(VotersOf(fit[0]))) is { } other)
        {
            throw new RecoveryRefusedException(
                $"{fit[0].State.Group} and {other.State.Group} have different voters, so one may have lost its quorum and the other not. Name the groups that are to be recovered."
            );
        }

        return fit;
    }

    private static HashSet<NodeId> VotersOf(Survivor own) =>
        [
            .. own
                .State.Membership.Members.ToArray()
                .Where(static member => member.IsVoter || member.Role == MemberRole.Joining)
                .Select(static member => member.Id),
        ];

    // Use one epoch for all groups recovered together, higher than any existing one, because a node announces a single
    // epoch regardless of the groups it shares.
    private static Epoch EpochOf(Survivor[] all, Survivor[] chosen, SurvivorState[] named, RecoveryOptions options)
    {
        Epoch latest = all.Select(static own => own.State.Epoch)
            .Concat(named.Select(static other => other.Epoch))
            .MaxBy(static each => each.Number);
        if (options.PartOf is not { } part)
        {
            return latest.Next(
                options.Drawn ?? BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)))
            );
        }

        Epoch reached = chosen
            .Select(static own => own.State.Epoch)
            .Concat(named.Select(static other => other.Epoch))
            .MaxBy(static each => each.Number);
        return part.Number > reached.Number && (part == latest || part.Number > latest.Number)
            ? part
            : throw new RecoveryRefusedException(
                $"Epoch {part} isn't later than {(reached.Number >= part.Number ? reached : latest)}, which there is. Recover without naming it."
            );
    }

    private static Member Joining(Member member) =>
        member with
        {
            Role =
                member.Role == MemberRole.Learner && !member.VotesInOutgoing ? MemberRole.Learner : MemberRole.Joining,
            VotesInOutgoing = false,
        };

    private static void ThrowIfUnfit(Survivor survivor, IReadOnlyCollection<SurvivorState> others, bool acceptsLoss)
    {
        SurvivorState own = survivor.State;
        if (own.WhyNot is { } why && (survivor.IsWitness || !acceptsLoss))
        {
            throw new RecoveryRefusedException(
                $"{own.Group} can't be recovered from {own.Node}. {why}{(survivor.IsWitness ? "" : " If there is no other, accept the loss.")}"
            );
        }

        foreach (SurvivorState other in others)
        {
            if (other.Cluster != own.Cluster)
            {
                throw new RecoveryRefusedException(
                    $"{other.Node} belongs to cluster {other.Cluster}, and {own.Node} to {own.Cluster}. Name survivors of one cluster."
                );
            }

            if (other.Group != own.Group)
            {
                continue;
            }

            if (other.Node == own.Node || others.Count(each => each.Group == own.Group && each.Node == other.Node) > 1)
            {
                throw new RecoveryRefusedException(
                    $"{other.Node} is named twice. Name each other survivor once, and not the one that is recovered."
                );
            }

            if (!own.Membership.Contains(other.Node))
            {
                throw new RecoveryRefusedException(
                    $"{other.Node} is no member of {own.Group} by the configuration of {own.Node}. Let it join as a new node afterwards."
                );
            }

            if (!own.IsAtLeastAsCompleteAs(other))
            {
                ThrowIfMoreComplete(own, other, acceptsLoss);
            }
        }
    }

    private static void ThrowIfMoreComplete(SurvivorState own, SurvivorState other, bool acceptsLoss)
    {
        string lack =
            $"{other.Node} has {own.Group} up to {other.Last}, and {own.Node} up to {own.Last}: what {own.Node} lacks may have been committed.";
        if (other.WhyNot is null)
        {
            throw new RecoveryRefusedException($"{lack} Recover {other.Node} instead.");
        }

        if (!acceptsLoss)
        {
            throw new RecoveryRefusedException(
                $"{lack} But the group can't be recovered from {other.Node}. {other.WhyNot} If no survivor has more than {own.Node} and is fit, accept the loss of what lies "
                    + $"between {own.Last} and {other.Last}, recover {own.Node}, and wipe {other.Node}."
            );
        }
    }

    private static void ThrowIfNoFollower(SurvivorState own, SurvivorState leader)
    {
        if (leader.Cluster != own.Cluster)
        {
            throw new RecoveryRefusedException(
                $"{leader.Node} belongs to cluster {leader.Cluster}, and {own.Node} to {own.Cluster}."
            );
        }

        if (leader.Node == own.Node || !leader.Membership.Contains(own.Node))
        {
            throw new RecoveryRefusedException(
                leader.Node == own.Node
                    ? $"{own.Group} was recovered from {own.Node} itself. It leads when it's started, and follows nobody."
                    : $"{own.Node} wasn't named when {own.Group} was recovered. Wipe its directory and let it join as a new node."
            );
        }

        if (own.Epoch != leader.Epoch && own.Epoch.Number >= leader.Epoch.Number)
        {
            throw new RecoveryRefusedException(
                $"{own.Group} is of epoch {own.Epoch} at {own.Node}, and was recovered in {leader.Epoch}: of two recoveries one has to be wiped."
            );
        }
    }

    /// <summary>One group in the directory being examined.</summary>
    /// <param name="State">The state reported to the caller.</param>
    /// <param name="Restore">The group's data on disk.</param>
    /// <param name="End">The last entry of the group's log.</param>
    private sealed record Survivor(SurvivorState State, GroupRestore Restore, EntryId End)
    {
        internal bool IsVoter => State.Membership.IsVoter(State.Node);

        internal bool IsWitness => Restore.State.HardState.Log == LogKind.HeadersOnly;

        internal static Survivor Of(NodeIdentity identity, RecoveredGroup group, SnapshotStore snapshots)
        {
            var restore = GroupRestore.Of(group.Id, group, snapshots);
            RestoredState state = restore.State;
            EntryId end = state.Log.IsEmpty ? state.LogStart : new EntryId(state.Log[^1].Term, state.Log[^1].Last);
            LogIndex commit = LogIndex.Max(state.HardState.Commit, state.Snapshot?.Last.Index ?? LogIndex.Zero);
            Membership membership = state.Memberships.IsEmpty
                ? state.MembershipAtStart.Membership
                : state.Memberships[^1].Membership;
            string? whyNot =
                state.Lost is not null
                    ? "Its log lost entries that it may have acknowledged. Recover from another survivor; this one refills from it."
                : state.HardState.Log == LogKind.HeadersOnly ? "It was a witness: its log has no payloads."
                : !membership.IsVoter(identity.Node)
                    ? "It is no voter of the group, by its own configuration. What it lacks may have been committed."
                : null;
            EntryId last = BelowMarks(state, identity.Node);
            return new Survivor(
                new SurvivorState(
                    identity.Cluster,
                    identity.Node,
                    group.Id,
                    membership.Epoch,
                    state.HardState.Term,
                    last,
                    commit,
                    membership,
                    whyNot
                ),
                restore,
                end
            );
        }

        /// <summary>
        /// Adds the writes that append this configuration to the end of the log and so make it effective.
        /// </summary>
        internal void AddTo(List<LogWrite> writes, EntryId entry, Membership membership, bool forgetsLoss)
        {
            if (Restore.First is { } first)
            {
                writes.Add(first);
            }

            byte[] encoded = new byte[MembershipCodec.GetSize(membership)];
            MembershipCodec.Write(membership, encoded);
            var write = new LogWrite();
            write.Begin(State.Group);
            write.HardState = Restore.State.HardState with
            {
                Term = entry.Term,
                VotedFor = null,
                Log = KindOfLog(membership),
            };
            write.ForgetsLoss = forgetsLoss && Restore.State.Lost is not null;
            write.Add(StoredEntry.Born(entry, EntryKind.Membership, encoded));
            writes.Add(write);
        }

        // A bootstrapped group that has never had a leader has no log kind yet, but needs one once it has an entry
        // after the first.
        private LogKind KindOfLog(Membership membership) =>
            Restore.State.HardState.Log is not LogKind.Undecided and LogKind known ? known
            : membership.Find(State.Node) is { IsWitness: true } ? LogKind.HeadersOnly
            : LogKind.Full;

        // Ignore the marker entries added by Follow, which don't indicate how complete a log is.
        private static EntryId BelowMarks(RestoredState state, NodeId self)
        {
            int runs = state.Log.Length;
            for (int i = state.Memberships.Length - 1; i >= 0 && runs > 0; i--, runs--)
            {
                (LogIndex index, Membership membership) = state.Memberships[i];
                Membership before = i > 0 ? state.Memberships[i - 1].Membership : state.MembershipAtStart.Membership;
                bool isMark =
                    state.Log[runs - 1].First == index
                    && state.Log[runs - 1].Last == index
                    && membership.Epoch.Number > before.Epoch.Number
                    && !membership.IsVoter(self);
                if (!isMark)
                {
                    break;
                }
            }

            return runs > 0 ? new EntryId(state.Log[runs - 1].Term, state.Log[runs - 1].Last) : state.LogStart;
        }
    }
}
