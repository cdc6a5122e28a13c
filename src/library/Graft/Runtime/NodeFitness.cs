using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Combines each <see cref="GroupFitness"/> with the state of the whole node (docs/internals/fitness.md). Thread-safe,
/// and never waits for a group, the disk or a peer.
/// </summary>
internal sealed class NodeFitness(NodeRuntime runtime)
{
    private volatile bool _isDraining;

    internal DiskWatch Disk { get; } =
        new(
            runtime.Disk.Tracking(),
            () => runtime.AllGroups().Select(static group => (group.OnDisk as IRepairableStateMachine)?.Files),
            runtime.Flushes,
            runtime.Clock
        );

    /// <summary>Whether the node is shutting down.</summary>
    internal bool IsDraining => _isDraining;

    /// <summary>For how long pending reads or writes have not advanced.</summary>
    internal TimeSpan DiskDelay =>
        Disk.DelayAt(
            runtime.AllGroups().Select(static group => group.LogDelay).DefaultIfEmpty().Max(),
            runtime.Clock.Now
        );

    internal void BeginDraining() => _isDraining = true;

    /// <summary>Returns why this node must not become a voter of a group now, or null if it may.</summary>
    internal string? WhyNotPromote(GroupActor group) =>
        _isDraining ? "it is shutting down"
        : group.Fitness.IsHaltedEverywhere ? group.Fitness.Progress.Describe()
        : group.Fitness.Impairment.Describe();

    /// <summary>Returns whether a group works on no node, so that a starting node needn't catch up in it.</summary>
    /// <remarks>A group may have started while this node was down, so its leader gets time to make contact.</remarks>
    internal bool IsOutOfService(GroupActor group) =>
        group.Fitness.IsHaltedEverywhere
        || (
            (group.Fitness.IsUnstarted || (GroupNames.IsAssigned(group.Id) && group.View.Leader is null))
            && (group.View.Membership.Contains(runtime.Identity.Node) || runtime.IsMissingSinceRecovery(group))
            && HasSettled(group)
            && runtime.Find(GroupRegistry.First) is { View.Leader: not null } first
            && HasSettled(first)
        );

    /// <summary>Adds the evaluation to a health report.</summary>
    internal NodeVitals Describe(NodeVitals vitals)
    {
        GroupActor[] groups = Array.FindAll(runtime.AllGroups(), static group =>
            !group.IsStopped && group.View.Removed is null
        );
        GroupActor[] working = Array.FindAll(groups, static group => !group.Fitness.IsHaltedEverywhere);
        GroupId[] halted = [.. groups.Except(working).Select(static group => group.Id)];
        Impairment lag = working
            .Select(static group => group.Fitness.Progress)
            .Where(static each => each is Impairment.MissingCopy or Impairment.LogBehind or Impairment.StateBehind)
            .DefaultIfEmpty()
            .Min();
        vitals = MemberRules.OwnLag.Set(vitals, lag == Impairment.StateBehind ? null : lag.Describe());
        vitals = StateRules.IsBehind.Set(vitals, lag == Impairment.StateBehind ? 1 : null);
        vitals = StateRules.ApplyDelayTicks.Set(
            vitals,
            working.Select(static group => group.ApplyDelay.Ticks).DefaultIfEmpty().Max()
        );
        vitals = MachineRules.DiskDelayTicks.Set(vitals, DiskDelay.Ticks);
        vitals = MachineRules.DiskError.Set(vitals, Disk.Error);
        vitals = FitnessRules.FsyncTicks.Set(vitals, Disk.Latency.Ticks);
        vitals = FitnessRules.HaltedGroups.Set(
            vitals,
            halted.Length > 0 ? MemberText.Groups(halted, id => runtime.Registry.Find(id)?.Name) : null
        );
        return FitnessRules.IsDraining.Set(vitals, _isDraining ? 1 : null);
    }

    private bool HasSettled(GroupActor group) =>
        group.Fitness.LeaderState.AgeAt(runtime.Clock.Now) >= GroupFitness.Limit;
}
