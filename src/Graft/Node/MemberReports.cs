using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Collects each group member's own view of the group and of its health, and provides the same for this node.
/// </summary>
internal sealed class MemberReports
{
    private readonly NodeRuntime _runtime;
    private readonly NodeNetwork _network;
    private readonly NodeOptions _options;
    private readonly INetwork _bytes;

    /// <param name="runtime">The node's groups.</param>
    /// <param name="network">The transport to other members.</param>
    /// <param name="options">Provides the node's name.</param>
    /// <param name="bytes">Provides the node's certificate.</param>
    /// <param name="vitals">The application's health report for this node, or null to use the default.</param>
    internal MemberReports(
        NodeRuntime runtime,
        NodeNetwork network,
        NodeOptions options,
        INetwork bytes,
        Func<ValueTask<NodeVitals>>? vitals
    )
    {
        (_runtime, _network, _options, _bytes) = (runtime, network, options, bytes);
        Vitals = vitals ?? DescribeSelfAsync;
    }

    /// <summary>Returns this node's health report.</summary>
    internal Func<ValueTask<NodeVitals>> Vitals { get; }

    /// <summary>Receives notifications that other nodes send to the application.</summary>
    internal Action<ReadOnlyMemory<byte>>? OnNotification { get; init; }

    private NodeId Self => _runtime.Identity.Node;

    /// <summary>Sends a notification to the applications on all other members.</summary>
    /// <returns>The number of members that accepted it.</returns>
    internal async Task<int> NotifyAsync(
        GroupId group,
        Membership members,
        ReadOnlyMemory<byte> what,
        TimeSpan patience,
        CancellationToken cancellation
    )
    {
        List<Task<bool>> told = [];
        foreach (Member member in members.Members)
        {
            if (member.Id != Self)
            {
                told.Add(NotifyAsync(group, member.Id, what, patience, cancellation));
            }
        }

        return (await ContextTasks.WhenAllAsync(told)).Count(static one => one);
    }

    private async Task<bool> NotifyAsync(
        GroupId group,
        NodeId node,
        ReadOnlyMemory<byte> what,
        TimeSpan patience,
        CancellationToken cancellation
    )
    {
        try
        {
            CallReply reply = await _network.Endpoint.CallAsync(
                node,
                CallMethod.Tell,
                group,
                what,
                patience,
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

    /// <summary>Queries all members concurrently.</summary>
    internal Task<MemberReport[]> QueryAsync(
        GroupId group,
        Membership members,
        TimeSpan patience,
        CancellationToken cancellation
    )
    {
        List<Task<MemberReport>> asked = [];
        foreach (Member member in members.Members)
        {
            asked.Add(member.Id == Self ? ReportAsync(group) : QueryAsync(group, member.Id, patience, cancellation));
        }

        return ContextTasks.WhenAllAsync(asked);
    }

    // The default health report. It shows every operator of the cluster whether this node's state machines have halted
    // or diverged.
    private async ValueTask<NodeVitals> DescribeSelfAsync()
    {
        string trouble = "";
        bool isHalted = false;
        foreach (GroupActor group in _runtime.AllGroups())
        {
            GroupStatus status = await group.GetGroupStatusAsync();
            trouble = trouble.Length > 0 ? trouble : status.Halted?.Message ?? status.Divergence ?? "";
            isHalted |= status.Halted is not null;
        }

        return new NodeVitals
        {
            Name = _options.Name ?? Self.ToString(),
            Version = typeof(GraftNode).Assembly.GetName().Version?.ToString(3) ?? "",
            Trouble = trouble,
            IsHalted = isHalted,
            Clock = DateTimeOffset.UnixEpoch.AddTicks(_runtime.Clock.WallTicks),
            CertificateExpires = _bytes.CertificateExpires,
            AddressConflict = _network.AddressConflict,
        };
    }

    private async Task<MemberReport> ReportAsync(GroupId id)
    {
        try
        {
            GroupInfo known = await _runtime.Find(id)!.DescribeAsync();
            return new MemberReport(Self, known, await Vitals(), null);
        }
        catch (RejectedException ended)
        {
            return new MemberReport(Self, null, null, ended.Message);
        }
    }

    private async Task<MemberReport> QueryAsync(
        GroupId id,
        NodeId node,
        TimeSpan patience,
        CancellationToken cancellation
    )
    {
        Instant deadline = _runtime.Clock.Now + patience;
        GroupInfo? known = null;
        try
        {
            CallReply reply = await _network.Endpoint.CallAsync(
                node,
                CallMethod.Describe,
                id,
                default,
                patience,
                hops: 0,
                cancellation
            );
            known = reply.Status == ReplyStatus.Done ? GroupInfo.TryRead(reply.Body.Span) : null;
            if (known is null or { IsDeleted: true })
            {
                return new MemberReport(node, null, null, $"{node} doesn't know {id}.");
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
        catch (CallException unanswered)
        {
            return new MemberReport(node, known, null, known is null ? unanswered.Message : null);
        }
    }
}
