using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Collects each member's health report and view of a group, and provides the same for this node.
/// </summary>
internal sealed class MemberReports
{
    private readonly NodeRuntime _runtime;
    private readonly NodeNetwork _network;
    private readonly INetwork _transport;

    // Null if the application provides the report, because a server keeps this file itself.
    private readonly LastBackupFile? _lastBackup;

    /// <param name="runtime">The node's groups.</param>
    /// <param name="network">The node's network layer.</param>
    /// <param name="transport">Provides the node's certificate.</param>
    /// <param name="directory">The data directory, or null if the disk is simulated.</param>
    /// <param name="vitals">The application's health report for this node, or null to use the default.</param>
    internal MemberReports(
        NodeRuntime runtime,
        NodeNetwork network,
        INetwork transport,
        string? directory,
        Func<ValueTask<NodeVitals>>? vitals
    )
    {
        (_runtime, _network, _transport) = (runtime, network, transport);
        var addresses = new AddressChecks(runtime, network.Endpoint);
        string timeout = $"{network.Endpoint.Options.ElectionTimeout.Ticks / TimeSpan.TicksPerMillisecond}ms";
        Vitals = async () =>
        {
            NodeVitals own = vitals is null ? DescribeSelf() : await vitals();
            own = SharedSettingRules.ElectionTimeout.Set(own, timeout);
            own = VersionRules.AddRefused(own, network.OlderMembers);
            return await Supplement!(await addresses.AddAsync(runtime.Fitness.Describe(WithDisk(WithGroups(own)))));
        };
        if (vitals is null)
        {
            var lastBackup = new LastBackupFile(directory);
            runtime.Callbacks.BackedUp += () => lastBackup.Set(runtime.Clock.Time.GetUtcNow());
            _lastBackup = lastBackup;
        }
    }

    /// <summary>Returns this node's health report.</summary>
    internal Func<ValueTask<NodeVitals>> Vitals { get; }

    /// <summary>Adds what only the node knows to a health report, which may come from the application.</summary>
    internal required Func<NodeVitals, ValueTask<NodeVitals>> Supplement { get; init; }

    /// <summary>Receives notifications that other nodes send to the application.</summary>
    internal Action<ReadOnlyMemory<byte>>? OnNotification { get; init; }

    private NodeId Self => _runtime.Identity.Node;

    /// <summary>Returns the report for a group's clients. Those of a named group learn nothing about others.</summary>
    internal ValueTask<NodeVitals> DescribeAsync(GroupId group) =>
        GroupNames.IsAssigned(group)
            ? _runtime.Callbacks.DescribeNamedGroup?.Invoke(group) ?? new(new NodeVitals())
            : Vitals();

    /// <summary>Sends a notification to the applications on all other members.</summary>
    /// <returns>The number of members that accepted the notification.</returns>
    internal async Task<int> NotifyAsync(
        GroupId group,
        Membership members,
        ReadOnlyMemory<byte> payload,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        List<Task<bool>> notifications = [];
        foreach (Member member in members.Members)
        {
            if (member.Id != Self)
            {
                notifications.Add(NotifyAsync(group, member.Id, payload, timeout, cancellation));
            }
        }

        return (await ContextTasks.WhenAllAsync(notifications)).Count(static isAccepted => isAccepted);
    }

    private async Task<bool> NotifyAsync(
        GroupId group,
        NodeId node,
        ReadOnlyMemory<byte> payload,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        try
        {
            CallReply reply = await _network.Endpoint.CallAsync(
                node,
                CallMethod.Tell,
                group,
                payload,
                timeout,
                hops: 0,
                cancellation
            );
            return reply.Status == ReplyStatus.Done;
        }
        catch (CallException)
        {
            return false;
        }
    }

    /// <summary>Queries members concurrently.</summary>
    internal Task<MemberReport[]> QueryAsync(
        GroupId group,
        ReadOnlySpan<Member> members,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        List<Task<MemberReport>> queries = [];
        foreach (Member member in members)
        {
            queries.Add(member.Id == Self ? ReportAsync(group) : QueryAsync(group, member.Id, timeout, cancellation));
        }

        return ContextTasks.WhenAllAsync(queries);
    }

    /// <summary>Serves <see cref="CallMethod.MemberVitals"/>.</summary>
    internal async Task<byte[]> RelayAsync(GroupActor group, CallRequest request, CancellationToken cancellation)
    {
        if (
            !BinaryPrimitives.TryReadUInt64LittleEndian(request.Body.Span, out ulong node)
            || group.View.Membership.Find(new NodeId(node)) is not { } member
        )
        {
            throw new RejectedException(RejectReason.Malformed, "The request doesn't name a member of the group.");
        }

        MemberReport[] reports = await QueryAsync(group.Id, [member], WaitTime.Clamp(request.Remaining), cancellation);
        return reports[0].Vitals?.Encode()
            ?? throw new RejectedException(RejectReason.Overloaded, $"{member.Id} sent no health report in time.");
    }

    /// <summary>Returns this node's name, or null if the node has none.</summary>
    internal required Func<string?> OwnName { get; init; }

    private NodeVitals DescribeSelf() =>
        new()
        {
            Name = OwnName() ?? Self.ToString(),
            Version = typeof(GraftNode).Assembly.GetName().Version?.ToString(3) ?? "",
            Repair = _runtime.DescribeRepairs(),
            Clock = DateTimeOffset.UnixEpoch.AddTicks(_runtime.Clock.WallTicks),
            BackupAt = _lastBackup?.At,
            CertificateExpires = _transport.CertificateExpires,
            AddressConflict = _network.AddressConflict,
        };

    // The application's report may cover only the default group.
    private NodeVitals WithGroups(NodeVitals vitals)
    {
        string? snapshotFailure = null;
        SortedList<GroupId, string> blocked = [];
        foreach (GroupActor group in _runtime.AllGroups())
        {
            GroupView view = group.View;
            snapshotFailure ??= group.SnapshotFailure is { } failure ? $"{NameOf(group)}: {failure}" : null;
            bool isHalted = view.Halted is not null && !group.Fitness.IsHaltedEverywhere;
            bool isWorse = isHalted ? !vitals.IsHalted : vitals is { Trouble.Length: 0, IsHalted: false };
            if (isWorse && (view.Halted?.Message ?? view.Divergence) is { } trouble)
            {
                vitals = vitals with { Trouble = _runtime.Names.In(Either("", trouble, group)), IsHalted = isHalted };
            }

            if (group.OnDisk is IExecutingStateMachine machine)
            {
                vitals = vitals with
                {
                    ExecutorProblem = Either(vitals.ExecutorProblem, group.Execution?.Problem, group),
                    RefusedCommand = Either(vitals.RefusedCommand, group.Execution?.Refusal, group),
                    Damage = Either(vitals.Damage, machine.Damage, group),
                };
                vitals = ExtensionFacts.Loaded.Set(vitals, machine.LoadedExtensions);
                vitals = ExtensionRules.AddTo(vitals, machine.ExtensionFiles);
                if (machine.BlockingWork is { } work)
                {
                    blocked.Add(group.Id, work);
                }
            }
        }

        // The default group sorts first, so that a named database never hides that group's request.
        if (vitals.BlockingWork.Length == 0 && blocked.Count > 0)
        {
            vitals = vitals with { BlockingWork = blocked.Values[0] };
        }

        if (blocked.Keys.Where(GroupNames.IsAssigned).ToList() is [var oldest, ..] databases)
        {
            string names = MemberText.Groups(databases, _runtime.FindDatabase);
            vitals = StateRules.BlockedDatabases.Set(vitals, names);
            vitals = StateRules.BlockingDatabaseWork.Set(vitals, blocked[oldest]);
        }

        return SnapshotRules.Failure.Set(vitals, snapshotFailure);

        string Either(string first, string? second, GroupActor group) =>
            first.Length > 0 || string.IsNullOrEmpty(second) ? first
            : GroupNames.IsAssigned(group.Id) ? $"{NameOf(group)}: {second}"
            : second;
    }

    private string NameOf(GroupActor group) =>
        _runtime.Registry.Find(group.Id) is { } named ? $"database {named.Name}" : group.Id.ToString();

    private NodeVitals WithDisk(NodeVitals vitals)
    {
        GroupActor[] groups = _runtime.AllGroups();
        bool isFull = vitals.IsDiskFull || Array.Exists(groups, static group => group.IsDiskFull);
        DiskUsage? usage = groups.FirstOrDefault()?.DiskUsage;
        return vitals with
        {
            IsDiskFull = isFull,
            IsDiskLow = usage is { IsLow: true },
            DiskFree = vitals.DiskFree ?? (isFull ? usage?.FreeBytes : null),
            DiskGrowth = usage?.GrowthBytes,
            DiskHolders = usage?.ListHolders() ?? "",
        };
    }

    private async Task<MemberReport> ReportAsync(GroupId id)
    {
        try
        {
            return _runtime.Find(id) is { } group
                ? new MemberReport(Self, await group.DescribeAsync(), await DescribeAsync(id), null)
                : new MemberReport(Self, null, null, $"{Self} does not host {id}.");
        }
        catch (RejectedException rejection)
        {
            return new MemberReport(Self, null, null, rejection.Message);
        }
    }

    private async Task<MemberReport> QueryAsync(
        GroupId id,
        NodeId node,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        Instant deadline = _runtime.Clock.Now + timeout;
        GroupInfo? known = null;
        try
        {
            CallReply reply = await _network.Endpoint.CallAsync(
                node,
                CallMethod.Describe,
                id,
                default,
                timeout,
                hops: 0,
                cancellation
            );
            known = reply.Status == ReplyStatus.Done ? GroupInfo.TryRead(reply.Body.Span) : null;
            if (known is null or { IsDeleted: true })
            {
                return new MemberReport(node, null, null, $"{node} does not host {id}.");
            }

            TimeSpan left = WaitTime.Clamp(deadline - _runtime.Clock.Now);
            reply = await _network.Endpoint.CallAsync(
                node,
                CallMethod.Vitals,
                id,
                default,
                left,
                hops: 0,
                cancellation
            );
            NodeVitals? vitals = reply.Status == ReplyStatus.Done ? NodeVitals.TryRead(reply.Body.Span) : null;
            return new MemberReport(node, known, vitals, null);
        }
        catch (CallException exception)
        {
            return new MemberReport(node, known, null, known is null ? exception.Message : null);
        }
    }
}
