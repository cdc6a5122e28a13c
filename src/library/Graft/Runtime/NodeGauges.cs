using System.Diagnostics.Metrics;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// A node's observable instruments, which report the state of groups and links when a listener collects measurements.
/// </summary>
internal sealed class NodeGauges
{
    private readonly NodeMeters _meters;
    private readonly Func<GroupActor[]> _groups;

    private NodeGauges(NodeMeters meters, Func<GroupActor[]> groups) => (_meters, _groups) = (meters, groups);

    /// <summary>Adds the instruments to the node's meter.</summary>
    internal static void AddTo(NodeMeters meters, Func<GroupActor[]> groups) =>
        new NodeGauges(meters, groups).Observe();

    private void Observe()
    {
        Gauge("graft.group.leader", "{leader}", "1 if this node is the leader of the group, else 0.", group =>
        {
            PublishCounters(group);
            return group.View.Role == Role.Leader ? 1 : 0;
        });
        Gauge("graft.leader.priority", "{priority}", "This node's leader priority.", group =>
            _meters.PriorityOf?.Invoke(group.Id).Priority ?? 0
        );
        Gauge(
            "graft.leader.priority.waiting",
            "{group}",
            "1 if this node has a higher priority than the leader and has not taken over, else 0.",
            group => _meters.PriorityOf?.Invoke(group.Id) is { IsWaiting: true } ? 1 : 0
        );
        Gauge("graft.group.led", "{group}", "1 if this node knows the leader of the group, else 0.", static group =>
            group.View.Leader is null ? 0 : 1
        );
        Gauge("graft.group.halted", "{group}", "1 if this node's state machine has halted, else 0.", static group =>
            group.View.Halted is null ? 0 : 1
        );
        Gauge("graft.group.witness", "{group}", "1 if this node is a witness in the group, else 0.", static group =>
            group.View.IsWitness ? 1 : 0
        );
        Gauge("graft.group.term", "{term}", "Current Raft term of the group.", static group =>
            (long)group.View.Term.Value
        );
        Gauge(
            "graft.group.missing_copies",
            "{copy}",
            "Number of full copies that the latest writes lack because a witness substituted for an unavailable "
                + "member. Reported only by the leader.",
            static group => group.View.CopyShortage is { } shortage ? shortage.Wanted - shortage.Copies : 0
        );
        Gauge(
            "graft.log.commit",
            "{entry}",
            "Index of the last log entry that this node knows to be committed.",
            static group => (long)group.Commit.Value
        );
        Gauge("graft.log.applied", "{entry}", "Index of the last log entry that this node has applied.", static group =>
            (long)group.Applied.Value
        );
        Gauge("graft.log.tail.size", "By", "Size of the log entries kept in memory.", static group => group.TailBytes);
        Gauge("graft.write.queue.size", "By", "Size of the writes waiting to be appended to the log.", static group =>
            group.QueuedBytes
        );
        _meters.Meter.CreateObservableCounter(
            "graft.group.repairs",
            () => Array.ConvertAll(_groups(), static group => new Measurement<long>(group.Repairs, group.Meters.Tag)),
            "{repair}",
            "Number of times that this node has rebuilt its copy of the data after finding damage."
        );
        ObserveExecution();
        ObserveDisk();
        _meters.Meter.CreateObservableGauge(
            "graft.member.lag",
            MemberLags,
            "{entry}",
            "Replication lag of a member, in log entries. Reported only by the leader."
        );
        _meters.Meter.CreateObservableGauge(
            "graft.link.connected",
            () => Links<long>(static link => link.IsConnected ? 1 : 0),
            "{link}",
            "1 if this node is connected to the member, else 0."
        );
        _meters.Meter.CreateObservableGauge(
            "graft.link.queue.size",
            () => Links<long>(static link => link.QueuedBytes),
            "By",
            "Size of the messages waiting to be sent to the member."
        );
        _meters.Meter.CreateObservableGauge(
            "graft.link.round_trip",
            () => Links<double>(static link => link.RoundTrip?.TotalSeconds),
            "s",
            "Round-trip time to the member. Absent until first measured."
        );
        _meters.Meter.CreateObservableGauge(
            "graft.certificate.remaining",
            () =>
                _meters.CertificateTime?.Invoke() is { } left
                    ? [new Measurement<double>(left.TotalSeconds)]
                    : Array.Empty<Measurement<double>>(),
            "s",
            "Time until the node's certificate or CA certificate expires. Absent without TLS."
        );
        _meters.Meter.CreateObservableCounter(
            "graft.link.drops",
            () => Links<long>(static link => link.Drops),
            "{message}",
            "Number of messages to the member that were dropped. Dropped messages are sent again."
        );
    }

    private void ObserveExecution()
    {
        _meters.Meter.CreateObservableGauge(
            "graft.group.effects",
            () => Executions(static status => status.ReplicatesEffects ? 1L : 0L),
            "{group}",
            "1 if the group replicates effects, and 0 if it replicates statements."
        );
        _meters.Meter.CreateObservableGauge(
            "graft.execution.queue.length",
            () => Executions(static status => (long)status.QueueLength),
            "{write}",
            "Number of writes that the leader has admitted and not yet appended to the log."
        );
        _meters.Meter.CreateObservableCounter(
            "graft.execution.commands",
            () => Executions(static status => status.Executions),
            "{command}",
            "Number of commands that this node has executed as the leader."
        );
        _meters.Meter.CreateObservableCounter(
            "graft.execution.time",
            () => Executions(static status => status.ExecutionTime.TotalSeconds),
            "s",
            "Time that this node has spent executing commands as the leader."
        );
        _meters.Meter.CreateObservableCounter(
            "graft.execution.effects.size",
            () => Executions(static status => status.EffectBytes),
            "By",
            "Size of the effects that this node has appended to the log."
        );
        _meters.Meter.CreateObservableCounter(
            "graft.execution.voids",
            () => Executions(static status => status.VoidEntries),
            "{entry}",
            "Number of writes that this node appended as the leader, but whose effects were discarded as void."
        );
        _meters.Meter.CreateObservableCounter(
            "graft.execution.resets",
            () => Executions(static status => status.Resets),
            "{reset}",
            "Number of times that this node has reset its executor, which runs commands on the leader."
        );
        _meters.Meter.CreateObservableGauge(
            "graft.execution.failing",
            () => Executions(static status => status.Problem is null ? 0L : 1L),
            "{group}",
            "1 if this node can't execute commands now, or couldn't at some time in the last ten minutes, else 0."
        );
        _meters.Meter.CreateObservableGauge(
            "graft.execution.refusing",
            () => Executions(static status => status.Refusal is null ? 0L : 1L),
            "{group}",
            "1 if, in the last ten minutes, this node has refused a command that had crashed it, else 0."
        );
    }

    // Only groups whose state machine can replicate effects report a value.
    private List<Measurement<T>> Executions<T>(Func<ExecutionStatus, T> value)
        where T : struct
    {
        List<Measurement<T>> values = [];
        foreach (GroupActor group in _groups())
        {
            if (group.Execution is { } status)
            {
                values.Add(new Measurement<T>(value(status), group.Meters.Tag));
            }
        }

        return values;
    }

    // Publish each counter at zero. A counter doesn't exist until a value is recorded, so an alert on increases would
    // miss the first increment.
    private void PublishCounters(GroupActor group)
    {
        ReadOnlySpan<Counter<long>> counters =
        [
            _meters.Overloads,
            _meters.Elections,
            _meters.LeaderChanges,
            _meters.SnapshotsTaken,
            _meters.SnapshotsInstalled,
        ];
        foreach (Counter<long> counter in counters)
        {
            counter.Count(group.Meters.Tag, 0);
        }
    }

    private void ObserveDisk()
    {
        Gauge("graft.disk.full", "{group}", "1 if this node has no disk space for new data, else 0.", static group =>
            group.IsDiskFull ? 1 : 0
        );
        DiskGauge("graft.disk.free", "Free space on the data disk.", static usage => [new(usage.FreeBytes)]);
        DiskGauge("graft.disk.headroom", "How much data can be added before the disk counts as full.", static usage =>
            [new(usage.GrowthBytes)]
        );
        DiskGauge("graft.disk.usage", "Used space on the data disk, by kind of file.", static usage =>
            usage.Holders.Select(static holder => new Measurement<long>(
                holder.Bytes,
                new KeyValuePair<string, object?>("graft.kind", holder.Name)
            ))
        );
    }

    private void DiskGauge(string name, string description, Func<DiskUsage, IEnumerable<Measurement<long>>> read) =>
        _meters.Meter.CreateObservableGauge(
            name,
            () => _groups() is [{ DiskUsage: { } usage }, ..] ? read(usage) : [],
            "By",
            description
        );

    private void Gauge(string name, string unit, string description, Func<GroupActor, long> value) =>
        _meters.Meter.CreateObservableGauge(
            name,
            () => Array.ConvertAll(_groups(), group => new Measurement<long>(value(group), group.Meters.Tag)),
            unit,
            description
        );

    private List<Measurement<long>> MemberLags()
    {
        List<Measurement<long>> lags = [];
        foreach (GroupActor group in _groups())
        {
            foreach (MemberStatus member in group.PollMembers())
            {
                lags.Add(
                    new Measurement<long>(
                        (long)member.Lag,
                        group.Meters.Tag,
                        new("graft.peer", member.Member.Id.ToString())
                    )
                );
            }
        }

        return lags;
    }

    private List<Measurement<T>> Links<T>(Func<LinkStatus, T?> value)
        where T : struct
    {
        var nodes = new SortedSet<NodeId>();
        foreach (GroupActor group in _groups())
        {
            foreach (Member member in group.View.Membership.Members)
            {
                nodes.Add(member.Id);
            }
        }

        List<Measurement<T>> links = [];
        foreach (NodeId node in nodes)
        {
            if (_meters.LinkOf?.Invoke(node) is { } link && value(link) is { } measured)
            {
                var peer = new KeyValuePair<string, object?>("graft.peer", node.ToString());
                links.Add(new Measurement<T>(measured, peer));
            }
        }

        return links;
    }
}
