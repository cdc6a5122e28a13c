using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Recovers a cluster from permanent quorum loss, using the data directories of the stopped surviving nodes
/// (docs/internals/recovery.md).
/// </summary>
/// <remarks>
/// Use <see cref="Plan"/> if one machine can access all survivors' directories. Otherwise, inspect each survivor
/// (<see cref="Inspect"/>), recover each group from the most complete one (<see cref="Recover"/>), and apply the
/// recovery to the others (<see cref="Follow"/>) before starting any. Data that only the lost nodes had is lost.
/// </remarks>
public static class ClusterRecovery
{
    // More than the number of elections that a cluster can have held since a survivor last saw one.
    private const ulong TermJump = 1 << 20;

    /// <summary>Inspects all survivors, and plans the recovery of every group.</summary>
    /// <param name="survivors">The data directories of the stopped surviving nodes. See <see cref="FileDisk"/>.</param>
    /// <inheritdoc cref="Inspect" path="/exception"/>
    public static RecoveryPlan Plan(IEnumerable<IDisk> survivors)
    {
        ArgumentNullException.ThrowIfNull(survivors);
        IDisk[] disks = [.. survivors];
        return disks.Length == 0
            ? throw new ArgumentException("At least one survivor is required.", nameof(survivors))
            : new RecoveryPlan(disks, [.. disks.SelectMany(ListCopies)]);
    }

    /// <summary>Describes a stopped node's copy of each group.</summary>
    /// <remarks>
    /// Opens the log as a node start does: the start is counted, a torn tail is dropped, and a corrupt snapshot is set
    /// aside. The groups' data is unchanged.
    /// </remarks>
    /// <param name="disk">The node's data directory. See <see cref="FileDisk"/>.</param>
    /// <exception cref="RecoveryRefusedException">
    /// The directory belongs to no node or contains no group, or the disk is too full to make the end of the log
    /// durable.
    /// </exception>
    /// <exception cref="StorageRefusedException">
    /// The directory is locked by another process, or was written by a newer version.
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
        new RestoredDirectory(disk).RecordInspection(log.Incarnation);
        ImmutableArray<SurvivorState> states =
        [
            .. log.Recovery.Groups.Select(group => Survivor.Of(identity, group, snapshots).State),
        ];
        log.Close();
        return states;
    }

    /// <summary>
    /// Makes this node the only voter of the groups that lost their quorum, in a new epoch. When started, the node
    /// becomes their leader, and the other listed survivors rejoin.
    /// </summary>
    /// <param name="disk">The node's data directory.</param>
    /// <param name="others">
    /// The other survivors of these groups, as returned by <see cref="Inspect"/>. They rejoin with their existing data
    /// after a call to <see cref="Follow"/>. Any node that is not listed must be wiped, as must a listed node that is
    /// more complete than this one (see <see cref="RecoveryOptions.AcceptsLoss"/>).
    /// </param>
    /// <param name="options">Specifies the groups to recover and whether data loss is accepted.</param>
    /// <returns>The node's new state in each recovered group.</returns>
    /// <exception cref="RecoveryRefusedException">
    /// Another survivor is more complete or belongs to another cluster, this node's log cannot be trusted, or the
    /// groups to recover are ambiguous.
    /// </exception>
    /// <exception cref="StorageRefusedException">
    /// The directory is locked by another process, or was written by a newer version.
    /// </exception>
    /// <exception cref="StorageFailedException">
    /// The disk failed. Either all groups were recovered or none, unless there were too many for one log batch; call
    /// <see cref="Inspect"/> to see whether they are in a new epoch.
    /// </exception>
    /// <exception cref="SnapshotException">
    /// A group's newest snapshot belongs to another cluster or was written by a newer version. No group was recovered.
    /// </exception>
    /// <exception cref="DiskException">A file could not be opened. No group was recovered.</exception>
    /// <exception cref="IOException">The disk is full.</exception>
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
            ThrowIfUnfit(own.State, own.IsWitness, others, options.AcceptsLoss);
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

        // The removal marker is only a hint, so it can go first. A divergence marker must outlive a failed recovery.
        RemovalMarker.Delete(disk);
        log.MakeDurable(writes);
        RecoveredDirectory.Accept(disk, [.. all.Select(static own => own.State)], written);
        foreach (Survivor own in chosen)
        {
            // This state is now authoritative. With the marker in place, this node would wait to fetch a state from the
            // other nodes, while they wait for this node.
            new DivergenceMarker(disk, own.State.Group).Delete();
        }

        log.Close();
        return [.. written];
    }

    /// <summary>
    /// Makes a survivor that was listed in the recovery part of the recovered cluster. Call this before restarting the
    /// survivor. The survivor keeps its data, and no longer accepts nodes from before the recovery.
    /// </summary>
    /// <param name="disk">The survivor's data directory.</param>
    /// <param name="recovered">The result of <see cref="Recover"/>, for all recovered groups.</param>
    /// <returns>The node's new state in each of these groups.</returns>
    /// <exception cref="RecoveryRefusedException">
    /// The node was not listed in the recovery, or belongs to another cluster or a later recovery.
    /// </exception>
    /// <exception cref="StorageRefusedException">
    /// The directory is locked by another process, or was written by a newer version.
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

            // Use a term that no leader ever had, so that no probe matches this entry and the leader overwrites the
            // entry.
            var term = new Term(leader.Term.Value - 1);
            own.AddTo(writes, new EntryId(term, own.End.Index.Next), leader.Membership, forgetsLoss: false);
            written.Add(own.State with { Epoch = leader.Epoch, Term = term, Membership = leader.Membership });
        }

        if (written.Count == 0)
        {
            throw new RecoveryRefusedException(
                $"{identity.Node} has none of the recovered groups. Add it to the cluster as a new node."
            );
        }

        RemovalMarker.Delete(disk);
        log.MakeDurable(writes);
        RecoveredDirectory.Accept(disk, [.. all.Select(static own => own.State)], written);
        log.Close();
        return [.. written];
    }

    internal static Epoch NextEpoch(Epoch latest, ulong? drawn) =>
        latest.Next(drawn ?? BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))));

    private static List<RecoveryPlan.Copy> ListCopies(IDisk disk, int position)
    {
        using WriteAheadLog log = Open(disk, out SnapshotStore snapshots, out NodeIdentity identity);
        new RestoredDirectory(disk).RecordInspection(log.Incarnation);
        List<RecoveryPlan.Copy> copies = [];
        foreach (RecoveredGroup group in log.Recovery.Groups)
        {
            var own = Survivor.Of(identity, group, snapshots);
            SystemState? system =
                group.Id == GroupRegistry.First && !own.IsWitness
                    ? StoredGroups.Read(log, snapshots, own.Restore.State)
                    : null;
            long bytes = RecoverySpace.EstimateStateBytes(group, own.Restore.State.Snapshot);
            copies.Add(new RecoveryPlan.Copy(position, own.State, own.IsWitness, system, bytes));
        }

        log.Close();
        return copies.Exists(static copy => copy.State.Group == GroupRegistry.First)
            ? copies
            : throw new RecoveryRefusedException(
                $"The log of {identity.Node} does not contain the default group. Recover without that node."
            );
    }

    private static WriteAheadLog Open(IDisk disk, out SnapshotStore snapshots, out NodeIdentity identity)
    {
        ArgumentNullException.ThrowIfNull(disk);
        new RestoredDirectory(disk).Prepare();
        if (LogTools.Describe(disk) is not { Cluster: { } cluster, Node: { } node })
        {
            throw new RecoveryRefusedException(
                "The directory is not a node's data directory: no node identity was found."
            );
        }

        identity = new NodeIdentity(cluster, node);

        // The salt below is only a fallback for a directory that doesn't have one.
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
                        "The disk is full, so the end of the log cannot be made durable. Free some disk space first."
                    )
                : log.Recovery.Groups.IsEmpty
                    ? throw new RecoveryRefusedException(
                        $"The log of {node}{(log.Recovery.MayLackGroups ? " is corrupt and" : "")} contains no "
                            + "groups. Recover from another survivor."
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
                        ?? throw new RecoveryRefusedException($"The log of {all[0].State.Node} does not contain {id}.")
                    ),
            ];
        }

        if (mayLackGroups)
        {
            throw new RecoveryRefusedException(
                $"The log of {all[0].State.Node} is corrupt, and some groups may be missing. "
                    + "Specify the groups to recover."
            );
        }

        // A group in which this node is only a learner or witness must be recovered from another survivor.
        Survivor[] eligible = [.. all.Where(static own => own.IsVoter && !own.IsWitness)];
        if (eligible.Length == 0)
        {
            throw new RecoveryRefusedException(
                $"{all[0].State.Group} can't be recovered from {all[0].State.Node}. {all[0].State.WhyNot}"
            );
        }

        // Don't recover a group whose quorum may still be alive: those nodes would be left in an earlier epoch, and
        // their connections would be rejected.
        if (Array.Find(eligible, own => !VotersOf(own).SetEquals(VotersOf(eligible[0]))) is { } other)
        {
            throw new RecoveryRefusedException(
                $"{eligible[0].State.Group} and {other.State.Group} have different voters, so one of them may still "
                    + "have a quorum. Specify the groups to recover."
            );
        }

        return eligible;
    }

    private static HashSet<NodeId> VotersOf(Survivor own) =>
        [
            .. own
                .State.Membership.Members.ToArray()
                .Where(static member => member.IsVoter || member.Role == MemberRole.Joining)
                .Select(static member => member.Id),
        ];

    // Use one epoch for all groups recovered together, higher than any existing one, because a node announces a single
    // epoch for all groups.
    private static Epoch EpochOf(Survivor[] all, Survivor[] chosen, SurvivorState[] named, RecoveryOptions options)
    {
        Epoch latest = all.Select(static own => own.State.Epoch)
            .Concat(named.Select(static other => other.Epoch))
            .MaxBy(static each => each.Number);
        if (options.PartOf is not { } part)
        {
            return NextEpoch(latest, options.Drawn);
        }

        Epoch reached = chosen
            .Select(static own => own.State.Epoch)
            .Concat(named.Select(static other => other.Epoch))
            .MaxBy(static each => each.Number);
        return part.Number > reached.Number && (part == latest || part.Number > latest.Number)
            ? part
            : throw new RecoveryRefusedException(
                $"Epoch {part} must be later than the existing epoch "
                    + $"{(reached.Number >= part.Number ? reached : latest)}. Recover without specifying an epoch."
            );
    }

    private static Member Joining(Member member) =>
        member with
        {
            Role =
                member.Role == MemberRole.Learner && !member.VotesInOutgoing ? MemberRole.Learner : MemberRole.Joining,
            VotesInOutgoing = false,
        };

    internal static void ThrowIfUnfit(
        SurvivorState own,
        bool isWitness,
        IReadOnlyCollection<SurvivorState> others,
        bool acceptsLoss
    )
    {
        if (own.WhyNot is { } reason && (isWitness || !acceptsLoss))
        {
            throw new RecoveryRefusedException(
                $"{own.Group} can't be recovered from {own.Node}. "
                    + $"{reason}{(isWitness ? "" : " If there is no other survivor, accept the data loss.")}"
            );
        }

        foreach (SurvivorState other in others)
        {
            if (other.Cluster != own.Cluster)
            {
                throw new RecoveryRefusedException(
                    $"{other.Node} belongs to cluster {other.Cluster}, but {own.Node} belongs to {own.Cluster}. "
                        + "All survivors must belong to the same cluster."
                );
            }

            if (other.Group != own.Group)
            {
                continue;
            }

            if (other.Node == own.Node || others.Count(each => each.Group == own.Group && each.Node == other.Node) > 1)
            {
                throw new RecoveryRefusedException(
                    $"{other.Node} is listed twice. List each other survivor once, and omit the node that is "
                        + "being recovered."
                );
            }

            if (!own.Membership.Contains(other.Node))
            {
                throw new RecoveryRefusedException(
                    $"{other.Node} is not a member of {own.Group} according to the configuration on {own.Node}. "
                        + "Add it as a new node after the recovery."
                );
            }

            if (!own.IsAtLeastAsCompleteAs(other))
            {
                ThrowIfMoreComplete(own, other, acceptsLoss);
            }
        }
    }

    internal static void ThrowIfMoreComplete(SurvivorState own, SurvivorState other, bool acceptsLoss)
    {
        string lack =
            $"{other.Node} has the log of {own.Group} up to {other.Last}, but {own.Node} only up to {own.Last}. "
            + $"The entries missing on {own.Node} may have been committed.";
        if (other.WhyNot is null)
        {
            throw new RecoveryRefusedException($"{lack} Recover from {other.Node} instead.");
        }

        if (!acceptsLoss)
        {
            throw new RecoveryRefusedException(
                $"{lack} However, the group can't be recovered from {other.Node}. {other.WhyNot} If no usable "
                    + $"survivor is more complete than {own.Node}, accept the loss of the entries between "
                    + $"{own.Last} and {other.Last}, recover from {own.Node}, and wipe {other.Node}."
            );
        }
    }

    private static void ThrowIfNoFollower(SurvivorState own, SurvivorState leader)
    {
        if (leader.Cluster != own.Cluster)
        {
            throw new RecoveryRefusedException(
                $"{leader.Node} belongs to cluster {leader.Cluster}, but {own.Node} belongs to {own.Cluster}."
            );
        }

        if (leader.Node == own.Node || !leader.Membership.Contains(own.Node))
        {
            throw new RecoveryRefusedException(
                leader.Node == own.Node
                    ? $"{own.Group} was recovered from {own.Node} itself. "
                        + "That node becomes the leader when started, and does not need to follow the recovery."
                    : $"{own.Node} was not listed as a survivor when {own.Group} was recovered, or was excluded "
                        + "because its log was ahead. Wipe its data directory and add it as a new node."
            );
        }

        if (own.Epoch != leader.Epoch && own.Epoch.Number >= leader.Epoch.Number)
        {
            throw new RecoveryRefusedException(
                $"{own.Group} is in epoch {own.Epoch} on {own.Node}, but was recovered in epoch {leader.Epoch}. "
                    + "The nodes of one of the two recoveries must be wiped."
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
            string? reason =
                state.Lost is not null
                    ? "Its log has lost entries that may have been acknowledged. Recover from another survivor; "
                        + "this node then catches up from that survivor."
                : state.HardState.Log == LogKind.HeadersOnly
                    ? "The node was a witness, so its log contains no payloads."
                : !membership.IsVoter(identity.Node)
                    ? "The node is not a voter of the group according to its own configuration, and may be "
                        + "missing committed entries."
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
                    reason
                ),
                restore,
                end
            );
        }

        /// <summary>
        /// Adds the writes that append a configuration to the log. The configuration takes effect as soon as it is
        /// appended.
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

        // A bootstrapped group that has never had a leader has no log kind yet, but needs one as soon as a second entry
        // is appended.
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
