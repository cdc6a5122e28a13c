using Graft.Network;

namespace Graft;

/// <summary>Checks the disks, memory and clocks of the members' machines.</summary>
internal static class MachineRules
{
    internal static readonly ConditionKind Disk = new(
        "disk",
        HealthQuestion.Write,
        "A node's disk is full. Warns if there isn't enough space for the data to grow by 10%.",
        "Free up or add disk space, or delete data. No restart is needed."
    );

    internal static readonly ConditionKind Stall = new(
        "disk-stalled",
        HealthQuestion.Write,
        "Reads or writes of a node's disk have not advanced for more than 5 seconds, or an idle node's test write has "
            + "failed. For a learner, this only warns.",
        "[Check the disk](slow.md#disk-latency) and the kernel's log, or [replace the node](replace-a-machine.md)."
    );

    internal static readonly ConditionKind Flush = new(
        "flush",
        HealthQuestion.Write,
        "A node's fsync latency (p99) exceeds 250 ms.",
        "[Use a faster or less busy disk](slow.md)."
    );

    internal static readonly ConditionKind Clocks = new(
        "clocks",
        HealthQuestion.Write,
        "The nodes' clocks differ by more than a second. Only `graft doctor` measures this.",
        "Synchronize the clocks with chrony or ntpd."
    );

    internal static readonly ConditionKind Memory = new(
        "memory",
        HealthQuestion.Write,
        "A node has failed a request for lack of memory in the last ten minutes, has less memory than `--memory` "
            + "specifies, or has less than 3 GiB under statement replication.",
        "[Adjust `--memory`](memory.md), add memory, or send smaller requests."
    );

    /// <summary>The number of refusals since the node last had none for ten minutes.</summary>
    internal static readonly Fact MemoryRefusals = new("memory-refusals");

    internal static readonly Fact MemoryBudget = new("memory-budget");

    /// <summary>The value of <c>--memory</c>, which exceeds the budget if the node lacks that much memory.</summary>
    internal static readonly Fact MemoryRequested = new("memory-requested");

    /// <summary>For how long pending reads or writes have not advanced.</summary>
    internal static readonly Fact DiskDelayTicks = new("disk-delay");

    /// <summary>The error of an idle node's last test write.</summary>
    internal static readonly Fact DiskError = new("disk-error");

    internal static readonly RuleSet Rules = new(Evaluate, [Disk, Stall, Flush, Memory, Clocks]);

    // No budget can stop a committed statement, which may hold 2 GiB (EntryMeter.MemoryBytes). The node needs the rest.
    private const long StatementReplicationBytesMin = 3L << 30;

    // Leases and sessions are affected by clock drift, not offset, but an offset shows in the timestamps stored in
    // rows.
    private static readonly TimeSpan OffsetMax = TimeSpan.FromSeconds(1);

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        List<ClusterFacts.Report> disks = facts.Reports.FindAll(static each =>
            each.Vitals is { DiskFree: not null } or { IsDiskFull: true } or { IsDiskLow: true }
        );
        disks.Sort(static (one, other) => (one.Vitals.DiskFree ?? 0).CompareTo(other.Vitals.DiskFree ?? 0));

        // Free space says little, because a node uses what is free and reclaims it when needed.
        List<ClusterFacts.Report> low = disks.FindAll(static each => each.Vitals.IsDiskFull || each.Vitals.IsDiskLow);
        foreach ((MemberFacts member, NodeVitals vitals) in low)
        {
            yield return OfLowDisk(member, vitals);
        }

        if (disks.Count > 0 && low.Count == 0)
        {
            string free = string.Join(", ", disks.Select(static each => Words.Bytes(each.Vitals.DiskFree ?? 0)));
            yield return Disk.Ok($"disk space is sufficient: {free} free");
        }

        foreach ((MemberFacts member, NodeVitals vitals) in facts.Reports)
        {
            if (MemoryRefusals.Number(vitals) is { } refusals && MemoryBudget.Number(vitals) is { } budget)
            {
                yield return Memory
                    .Warning(
                        $"{member.Name} is short of memory: its budget of {Words.Bytes(budget)} recently had no room "
                            + $"for {Words.Number(refusals)} of its requests",
                        "raise --memory, or send smaller requests:",
                        "graft help memory"
                    )
                    .On(member);
            }

            if (
                vitals.ReplicatesEffects == false
                && !facts.HasProgram
                && MemoryBudget.Number(vitals) is < StatementReplicationBytesMin and long small
            )
            {
                yield return Memory
                    .Warning(
                        $"{member.Name} has {Words.Bytes(small)} of memory, which one write can exhaust under "
                            + "statement replication",
                        $"provide {Words.Bytes(StatementReplicationBytesMin)}, or switch to effects replication:",
                        $"graft configuration set replication=effects --dry-run{facts.CommandSuffix}"
                    )
                    .On(member);
            }

            if (OfReducedBudget(member, vitals) is { } reduced)
            {
                yield return reduced.On(member);
            }

            if (OfStall(member, vitals) is { } stall)
            {
                yield return stall.Disabling(member);
            }
            else if (vitals.FlushSlow is { } slow && DiskStatus.IsSlow(slow))
            {
                yield return Flush
                    .Warning(
                        $"{member.Name} has a slow disk: fsync latency (p99) is {Durations.Format(slow)}",
                        "a slow disk delays writes and can cause leader elections:",
                        "graft help slow"
                    )
                    .On(member);
            }
        }

        if (OfClocks([.. facts.Members.Where(static member => member.ClockOffset is not null)]) is { } clocks)
        {
            yield return clocks;
        }
    }

    private static Condition? OfReducedBudget(MemberFacts member, NodeVitals vitals) =>
        (MemoryRequested.Number(vitals), MemoryBudget.Number(vitals)) is ({ } requested, { } budget)
        && requested > budget
            ? Memory.Warning(
                $"{member.Name} has reduced its memory budget from {Words.Bytes(requested)} to {Words.Bytes(budget)}",
                "its container or machine has no more memory. Add memory, or lower --memory:",
                "graft help memory"
            )
            : null;

    // Heartbeats need no disk, so such a node still responds, and a leader without a successor stays the leader.
    private static Condition? OfStall(MemberFacts member, NodeVitals vitals)
    {
        const string Check = "the node can't acknowledge writes. Check its disk and the kernel's log:";
        ConditionState state = member.Member.IsVoter ? ConditionState.Failing : ConditionState.Warning;
        var delay = new TimeSpan(DiskDelayTicks.Number(vitals) ?? 0);
        string? problem =
            delay > MembersView.CatchUpTimeout ? $"a read or write has been pending for {Durations.Roughly(delay)}"
            : DiskError.Text(vitals) is { } error ? $"a test write failed: {error}"
            : null;
        return problem is null
            ? null
            : Stall.In(state, $"the disk of {member.Name} has stalled: {problem}", Check, "graft help slow");
    }

    private static Condition OfLowDisk(MemberFacts member, NodeVitals vitals)
    {
        string reason = vitals.DiskFree is { } free
            ? $"{member.Name} has only {Words.Bytes(free)} of free disk space"
            : $"{member.Name} is low on disk space";
        string? largest = DatabaseTotals.Largest.Text(vitals);
        string usage =
            (largest is null ? "" : $". Largest databases: {largest}")
            + (vitals.DiskHolders.Length > 0 ? $". Disk usage: {vitals.DiskHolders}" : "");
        if (!vitals.IsDiskFull)
        {
            const string Need = "a snapshot and a restore each need as much free space as the database uses";
            return Disk.Warning(reason, $"{Need}. Free up or add disk space{usage}").On(member);
        }

        string remedy = $"a node that runs out of disk space rejects writes. Free up or add disk space now{usage}";
        return Disk.Failing(reason, remedy) with
        {
            Member = member,
            DisablesMember = true,
            Hint =
                $"free up disk space on {member.Name}; a node rejects writes when its disk is full"
                + (largest is null ? "" : $"\nlargest databases: {largest}")
                + (vitals.DiskHolders.Length > 0 ? $"\ndisk usage: {vitals.DiskHolders}" : ""),
        };
    }

    private static Condition? OfClocks(MemberFacts[] measured)
    {
        if (measured is [{ ClockOffset: { } offset } only] && offset.Duration() > OffsetMax)
        {
            return Clocks.Warning(
                $"the clock of {only.Name} is {Durations.Roughly(offset.Duration())} "
                    + $"{(offset > TimeSpan.Zero ? "ahead of" : "behind")} this machine's",
                "synchronize both clocks with chrony or ntpd: timestamps in rows come from the node's clock"
            );
        }

        if (measured.Length < 2)
        {
            return null;
        }

        TimeSpan[] offsets = [.. measured.Select(static member => member.ClockOffset.GetValueOrDefault())];
        TimeSpan apart = offsets.Max() - offsets.Min();
        string milliseconds = Words.Number((long)Math.Ceiling(apart.TotalMilliseconds));
        return apart <= OffsetMax
            ? Clocks.Ok($"clocks agree within {milliseconds} ms")
            : Clocks.Warning(
                $"clocks differ by {milliseconds} ms",
                "synchronize the clocks with chrony or ntpd: timestamps in rows come from the leader's clock"
            );
    }
}
