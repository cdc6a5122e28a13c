using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>The members of an application's Raft groups other than the default group.</summary>
/// <param name="Led">The groups whose leaders responded.</param>
/// <param name="Leaderless">The groups for which no leader responded.</param>
internal sealed record OtherGroups(IReadOnlyList<OtherGroups.Row> Led, IReadOnlyList<GroupId> Leaderless)
{
    /// <summary>The number of concurrent calls, well below a node's limit for one connection.</summary>
    internal const int CallsMax = 256;

    internal const string NotListed = "no node responded with the list of the cluster's Raft groups";

    internal static readonly OtherGroups None = new([], []);

    // A member that is up may be unreachable from this machine, and one member is enough.
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan SettlingTime = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Whether a node listed the application's groups, even if there were none. False for servers without named
    /// databases.
    /// </summary>
    internal bool IsListed { get; init; }

    /// <inheritdoc cref="ClusterFacts.FindGroupName"/>
    internal Func<GroupId, string?>? FindName { get; init; }

    internal IEnumerable<GroupId> Ids => Leaderless.Concat(Led.Select(static row => row.Id));

    /// <summary>Adds the nodes that belong only to other groups to the default group's members.</summary>
    internal MembersView WithAllMembers(MembersView view) =>
        view with
        {
            Members =
            [
                .. view
                    .Members.Concat(Led.SelectMany(static row => row.View.Members))
                    .DistinctBy(static member => member.Node),
            ],
        };

    /// <summary>Connects to the members, and queries the groups.</summary>
    /// <exception cref="FailureException">No member lists the groups, so there may be any number of them.</exception>
    internal static async Task<OtherGroups> QueryAsync(Invocation run, MembersView view, CancellationToken cancellation)
    {
        foreach (TimeSpan timeout in new[] { ConnectTimeout, run.Timeout })
        {
            await Task.WhenAll(
                AddressesOf(run, view).Select(node => TryConnectAsync(run, node, timeout, cancellation))
            );
            if (await TryQueryAsync(run, view, cancellation) is { } groups)
            {
                return groups;
            }
        }

        throw new FailureException(
            new Failure(FailureCode.Unreachable, NotListed)
            {
                IsRetryable = true,
                Hints = [$"graft status{run.Seeds.CommandSuffix}"],
            }
        );
    }

    /// <summary>Queries the groups over the connections that are already open.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="view">The default group's members.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <returns>Null if the groups are unknown.</returns>
    /// <exception cref="FailureException">A member refuses to list the groups, and no other lists them.</exception>
    internal static async Task<OtherGroups?> TryQueryAsync(
        Invocation run,
        MembersView view,
        CancellationToken cancellation
    )
    {
        List<CallConnection> nodes = FindConnections(run, view);
        List<CallConnection> full = nodes.FindAll(node => view.Find(node.Server.Node) is { Member.IsWitness: false });
        nodes = [.. full, .. nodes.Except(full)];
        KnownGroups listing = await KnownGroups.QueryAsync(run, view, nodes, full, cancellation);
        if (listing.IsManaged)
        {
            return None;
        }

        if (listing.Groups is not { } groups)
        {
            return listing.Refusal is { } refusal ? throw new FailureException(refusal) : null;
        }

        OtherGroups first = await ListMembersAsync(run, nodes, groups, cancellation);
        if (first.Leaderless.Count == 0)
        {
            return first;
        }

        // A group that is being created or deleted has no leader for a moment, which is not a fault.
        await Task.Delay(SettlingTime, run.Terminal.Time, CancellationToken.None);
        if (await KnownGroups.QueryAsync(run, view, full, full, cancellation) is not { Groups: { } remaining })
        {
            return first;
        }

        OtherGroups second = await ListMembersAsync(
            run,
            nodes,
            [.. first.Leaderless.Intersect(remaining)],
            cancellation
        );
        return second with { Led = [.. first.Led.Concat(second.Led).OrderBy(static row => row.Id)] };
    }

    /// <summary>Returns the open connections to the cluster's nodes, with the leader's first.</summary>
    internal static List<CallConnection> FindConnections(Invocation run, MembersView view)
    {
        var nodes = new List<CallConnection>();
        foreach (NodeAddress address in AddressesOf(run, view))
        {
            // Another node, even of another cluster, may have taken over a member's address.
            if (
                run.Lines.Find(address) is { Server.Node: { } id } open
                && (view.Find(id) is not null || run.Seeds.Addresses.Contains(address))
                && !nodes.Exists(other => other.Server.Node == id)
            )
            {
                nodes.Add(open);
            }
        }

        return nodes;
    }

    /// <summary>Queries a group's leader through a node. Returns null if the call fails.</summary>
    internal static async Task<MembersView?> TryListAsync(
        CallConnection node,
        GroupId group,
        TimeSpan timeout,
        CancellationToken cancellation
    ) =>
        ResultOf(await TryCallAsync(node, CallMethod.ListMembers, group, [], timeout, cancellation)) is { } listed
            ? MembersView.TryRead(listed.Answer.Span)
            : null;

    /// <summary>Makes one call.</summary>
    /// <returns>Null if the node doesn't respond.</returns>
    internal static async Task<CallReply?> TryCallAsync(
        CallConnection node,
        ushort method,
        GroupId group,
        byte[] body,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        try
        {
            return await node.CallAsync(method, group, body, timeout, cancellation);
        }
        catch (IOException)
        {
            return null;
        }
        catch (OperationCanceledException)
        {
            throw new FailureException(new Failure(FailureCode.Interrupted, "interrupted"));
        }
    }

    /// <summary>Returns the result of a successful membership call, or null if the call failed.</summary>
    internal static WriteResult? ResultOf(CallReply? reply) =>
        reply is { Status: ReplyStatus.Done } done && WriteReply.TryRead(done.Body, out WriteResult result)
            ? result
            : null;

    // The leader comes first, because it is the first to know of a new group.
    private static List<NodeAddress> AddressesOf(Invocation run, MembersView view)
    {
        var addresses = new List<NodeAddress>();
        foreach (MemberView member in view.Members)
        {
            if (view.IsUp(member) && member.Address.Length > 0)
            {
                addresses.Insert(member.Node == view.Leader ? 0 : addresses.Count, NodeAddress.Parse(member.Address));
            }
        }

        foreach (NodeAddress seed in run.Seeds.Addresses)
        {
            if (!addresses.Contains(seed))
            {
                addresses.Add(seed);
            }
        }

        return addresses;
    }

    /// <summary>Connects to a node, or returns the connection that is already open.</summary>
    /// <returns>Null if the node doesn't respond, or refuses the handshake.</returns>
    internal static async Task<CallConnection?> TryConnectAsync(
        Invocation run,
        NodeAddress node,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        try
        {
            return await run.Lines.OpenAsync(run, node, timeout, cancellation);
        }
        catch (IOException)
        {
            return null;
        }
        catch (OperationCanceledException)
        {
            throw new FailureException(new Failure(FailureCode.Interrupted, "interrupted"));
        }
    }

    // A node forwards each call to the group's leader, but only if the node belongs to the group. So try every node,
    // and limit the time that each may spend waiting for leaders.
    private static async Task<OtherGroups> ListMembersAsync(
        Invocation run,
        List<CallConnection> nodes,
        List<GroupId> groups,
        CancellationToken cancellation
    )
    {
        var led = new SortedDictionary<GroupId, Row>();
        foreach (CallConnection node in nodes)
        {
            long began = run.Terminal.Time.GetTimestamp();
            foreach (GroupId[] batch in groups.Chunk(CallsMax))
            {
                Row?[] rows = await Task.WhenAll(
                    batch.Select(group =>
                        PendingQuorum.WaitAsync(
                            run,
                            () => TryQueryRowAsync(node, group),
                            static row => row is not null && PendingQuorum.IsPending(row.View),
                            cancellation
                        )
                    )
                );
                foreach (Row row in rows.OfType<Row>())
                {
                    led.Add(row.Id, row);
                }

                if (
                    run.Terminal.Time.GetElapsedTime(began) > run.Timeout
                    && Array.TrueForAll(rows, static row => row is null)
                )
                {
                    break;
                }
            }

            groups.RemoveAll(led.ContainsKey);
        }

        return new OtherGroups([.. led.Values], groups) { IsListed = true };

        async Task<Row?> TryQueryRowAsync(CallConnection node, GroupId group) =>
            await TryListAsync(node, group, run.OutageTimeout, cancellation) is { } view
                ? new Row(group, view, node)
                : null;
    }

    /// <param name="Id">The group.</param>
    /// <param name="View">The leader's view of the members.</param>
    /// <param name="Route">The connection over which the leader responded.</param>
    internal sealed record Row(GroupId Id, MembersView View, CallConnection Route);
}
