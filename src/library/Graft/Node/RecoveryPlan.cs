using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// A plan to recover all of a cluster's groups from quorum loss, made by <see cref="ClusterRecovery.Plan"/>.
/// </summary>
/// <remarks>After an interruption, keep the nodes stopped, and make and apply a new plan.</remarks>
public sealed class RecoveryPlan
{
    private readonly IDisk[] _disks;
    private readonly Epoch _latest;

    /// <param name="disks">The survivors.</param>
    /// <param name="copies">Every survivor's copy of every group.</param>
    internal RecoveryPlan(IDisk[] disks, Copy[] copies)
    {
        _disks = disks;
        _latest = copies.Select(static copy => copy.State.Epoch).MaxBy(static epoch => epoch.Number);
        Group[] all =
        [
            .. copies
                .GroupBy(static copy => copy.State.Group)
                .OrderBy(static group => (group.Key != GroupRegistry.First, group.Key))
                .Select(Rank),
        ];
        GroupRegistry registry = all[0].Source.System?.Groups ?? new GroupRegistry();
        Names = registry.Names;

        // A lagging survivor may still have a deleted group, and a witness has no data to recover.
        Groups = [all[0], .. all.Skip(1).Where(group => !registry.IsDeleted(group.Id) && group.Source.HasData)];
        Sources = [.. Groups.Select(static group => group.Source.State)];
        GroupId[] recovered = [.. Groups.Skip(1).Select(static group => group.Id)];
        LostGroups = [.. registry.Live.Except(recovered)];
        UnregisteredGroups = [.. recovered.Except(registry.Live)];
        LostMembers =
        [
            .. Sources
                .SelectMany(static source => source.Membership.Members.ToArray())
                .Select(static member => member.Id)
                .Except(copies.Select(static copy => copy.State.Node)),
        ];
        Space =
        [
            .. from each in Groups
            from copy in each.Followers.Prepend(each.Source)
            where !copy.IsWitness
            group each.Source.StateBytes by (copy.Disk, copy.State.Node) into sizes
            let capacity = (disks[sizes.Key.Disk] as FileDisk)?.Measure() ?? DiskCapacity.Unknown
            select new RecoverySpace(sizes.Key.Node, sizes.Sum(), capacity.FreeBytes),
        ];
    }

    /// <summary>Gets the copy that each group is recovered from, beginning with the default group's.</summary>
    public ImmutableArray<SurvivorState> Sources { get; }

    /// <summary>Gets the members of any group that aren't among the survivors. They must not be running.</summary>
    public ImmutableArray<NodeId> LostMembers { get; }

    /// <summary>Gets the groups whose data no survivor has. They aren't recovered.</summary>
    public ImmutableArray<GroupId> LostGroups { get; }

    /// <summary>
    /// Gets the groups that are recovered although the record of their creation was lost. A new node joins them only if
    /// they are in its <see cref="NodeOptions.Groups"/>.
    /// </summary>
    public ImmutableArray<GroupId> UnregisteredGroups { get; }

    /// <summary>Gets whether a recoverable group lacks a quorum, or an earlier recovery was interrupted.</summary>
    public bool IsNeeded => !Groups.All(static group => group.HasQuorum);

    /// <summary>Gets a message for each survivor that may lack the disk space for a snapshot of every group.</summary>
    public ImmutableArray<string> Warnings => [.. Space.Select(static each => each.Warning).OfType<string>()];

    /// <summary>The named groups after the recovery.</summary>
    internal GroupNameTable Names { get; }

    internal ImmutableArray<RecoverySpace> Space { get; }

    /// <summary>The groups to recover, beginning with the default group.</summary>
    internal ImmutableArray<Group> Groups { get; }

    /// <summary>Whether an earlier recovery has changed only some of the copies.</summary>
    internal bool IsResumed =>
        Groups.Any(group => group.Followers.Append(group.Source).Any(copy => copy.State.Epoch != _latest));

    /// <summary>Recovers every group from its source, all in one epoch, and makes the other survivors follow.</summary>
    /// <param name="acceptsLoss">
    /// Whether to continue although data is known to be missing: see <see cref="LostGroups"/> and
    /// <see cref="RecoveryOptions.AcceptsLoss"/>.
    /// </param>
    /// <exception cref="RecoveryRefusedException">
    /// A group can't be recovered. All groups are checked before the first write.
    /// </exception>
    /// <exception cref="StorageRefusedException">A directory is locked by another process.</exception>
    /// <exception cref="StorageFailedException">A disk failed. The recovery may be incomplete.</exception>
    /// <exception cref="IOException">A disk is full. The recovery may be incomplete.</exception>
    public void Apply(bool acceptsLoss = false)
    {
        foreach ((int _, Action write) in ListSteps(acceptsLoss))
        {
            write();
        }
    }

    /// <summary>Returns a node's ID for a message, after its name or else its address, if one is known.</summary>
    internal string LabelOf(NodeId node)
    {
        (string name, string address) = NodeAddress.Divide(
            Groups[0].Source.System?.Addresses.Addresses.GetValueOrDefault(node) ?? ""
        );
        return address.Length == 0 ? $"{node}" : $"{(name.Length > 0 ? name : address)} ({node})";
    }

    /// <summary>Checks all groups, and returns the writes to perform in order, each with its survivor.</summary>
    internal List<(int Disk, Action Write)> ListSteps(bool acceptsLoss)
    {
        Check(acceptsLoss);
        Epoch epoch = ClusterRecovery.NextEpoch(_latest, drawn: null);
        Dictionary<GroupId, SurvivorState> recovered = [];
        List<(int Disk, Action Write)> steps = [];
        foreach (IGrouping<int, Group> source in Groups.GroupBy(static group => group.Source.Disk))
        {
            var options = new RecoveryOptions
            {
                Groups = [.. source.Select(static group => group.Id)],
                AcceptsLoss = acceptsLoss,
                PartOf = epoch,
            };
            SurvivorState[] others =
            [
                .. source.SelectMany(static group => group.Members).Select(static copy => copy.State),
            ];
            steps.Add((source.Key, Recover));

            void Recover()
            {
                foreach (SurvivorState state in ClusterRecovery.Recover(_disks[source.Key], others, options))
                {
                    recovered[state.Group] = state;
                }
            }
        }

        foreach (
            IGrouping<int, Copy> follower in Groups
                .SelectMany(static group => group.Followers)
                .GroupBy(static copy => copy.Disk)
        )
        {
            steps.Add((follower.Key, Follow));

            void Follow() =>
                ClusterRecovery.Follow(_disks[follower.Key], [.. follower.Select(copy => recovered[copy.State.Group])]);
        }

        // The plan covers the whole cluster, so a group that it skips on a survivor was deleted, lost or left.
        foreach (int disk in steps.Select(static step => step.Disk).Distinct().ToArray())
        {
            int last = steps.FindLastIndex(step => step.Disk == disk);
            steps[last] = (disk, steps[last].Write + (() => OutdatedMarker.Delete(_disks[disk])));
        }

        return steps;
    }

    private void Check(bool acceptsLoss)
    {
        // A membership change may have been half done, so a survivor needs to belong to only one group.
        HashSet<int> belonging =
        [
            .. Groups.SelectMany(static group => group.Members.Append(group.Source)).Select(static copy => copy.Disk),
        ];
        foreach (Group group in Groups)
        {
            SurvivorState source = group.Source.State;
            IEnumerable<Copy> strangers = group.Ranked.Where(copy =>
                !belonging.Contains(copy.Disk) || copy.State.Cluster != source.Cluster
            );
            ClusterRecovery.ThrowIfUnfit(
                source,
                group.Source.IsWitness,
                [.. group.Members.Union(strangers).Select(static copy => copy.State)],
                acceptsLoss
            );
            foreach (Copy ahead in group.Ranked.Where(copy => !source.IsAtLeastAsCompleteAs(copy.State)))
            {
                ClusterRecovery.ThrowIfMoreComplete(source, ahead.State, acceptsLoss);
            }
        }

        if (!LostGroups.IsEmpty && !acceptsLoss)
        {
            throw new RecoveryRefusedException(
                $"No survivor has the data of {MemberText.Groups(LostGroups, id => Names.Find(id)?.Name)}. Add a "
                    + "survivor that has, or accept the data loss to recover the other groups."
            );
        }
    }

    // Copies that are unfit for recovery rank last, however long their logs are.
    private static Group Rank(IEnumerable<Copy> copies) =>
        new([
            .. copies
                .OrderBy(static copy => (!copy.HasData, copy.State.WhyNot is not null))
                .ThenByDescending(static copy => (copy.State.Last.Term.Value, copy.State.Last.Index.Value)),
        ]);

    /// <summary>One survivor's copy of one group.</summary>
    /// <param name="Disk">The survivor's position in the list of survivors.</param>
    /// <param name="State">The state of the copy.</param>
    /// <param name="IsWitness">Whether the log has no payloads.</param>
    /// <param name="System">For a full copy of the default group, the groups and addresses that it lists.</param>
    /// <param name="StateBytes">The estimated size of a new snapshot.</param>
    internal sealed record Copy(int Disk, SurvivorState State, bool IsWitness, SystemState? System, long StateBytes)
    {
        internal bool HasData => !IsWitness && !State.Membership.Members.IsEmpty;
    }

    /// <summary>The copies of one group, with the most complete usable copy first.</summary>
    internal sealed record Group(Copy[] Ranked)
    {
        internal GroupId Id => Source.State.Group;

        internal Copy Source => Ranked[0];

        /// <summary>The other survivors that are members according to the source.</summary>
        internal IEnumerable<Copy> Members =>
            Ranked.Skip(1).Where(copy => Source.State.Membership.Contains(copy.State.Node));

        /// <summary>The members that remain. One whose log is ahead of the source's would never follow it.</summary>
        internal IEnumerable<Copy> Followers => Members.Where(copy => Source.State.IsAtLeastAsCompleteAs(copy.State));

        // A member in another epoch was left behind by an interrupted recovery, and would be rejected.
        internal bool HasQuorum =>
            HasMajority(Source.State.Membership.IncomingVoters.ToArray())
            && (!Source.State.Membership.IsJoint || HasMajority(Source.State.Membership.OutgoingVoters.ToArray()))
            && Members.All(copy => copy.State.Epoch == Source.State.Epoch);

        private bool HasMajority(NodeId[] voters) =>
            voters.Count(voter => Ranked.Any(copy => copy.State.Node == voter && copy.State.WhyNot is null)) * 2
            > voters.Length;
    }
}
