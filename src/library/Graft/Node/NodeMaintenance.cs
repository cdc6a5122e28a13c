using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>A running node's background maintenance of groups, addresses and links.</summary>
internal sealed class NodeMaintenance(
    NodeRuntime runtime,
    NodeNetwork network,
    NodeAddresses addresses,
    NodeRemovals removals,
    RemovalSearch search,
    GroupJoins joins,
    GroupRequests requests,
    LeaderPlacement priorities,
    ClusterMembership membership,
    NodeOptions options,
    CancellationToken stopping
)
{
    /// <summary>
    /// The interval between maintenance rounds, which also poll for this node's removal. The polling delays nothing,
    /// because a node that was removed while offline has no other work.
    /// </summary>
    internal static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>The timeout for a query to another member.</summary>
    internal static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(1);

    private readonly VersionActivation _versions = new(runtime, network.Endpoint, stopping);
    private readonly HeldNames _heldNames = new(runtime, network.Endpoint, requests, stopping);
    private Task _settling = Task.CompletedTask;
    private Task _confirming = Task.CompletedTask;
    private Task _watching = Task.CompletedTask;
    private Task _starting = Task.CompletedTask;
    private Task _recording = Task.CompletedTask;

    internal required StartupSteps Startup { get; init; }

    internal required UnlistedMembers Unlisted { private get; init; }

    internal required ResultComparison Results { private get; init; }

    /// <summary>
    /// Starts determining which groups a corrupt log may have contained, and whether the restored groups still exist.
    /// Also starts the <see cref="Startup"/> steps, on which a join may depend.
    /// </summary>
    /// <param name="unconfirmed">The result of <see cref="NodeRuntime.HoldRestoredGroups"/>.</param>
    internal void SettleGroups(GroupActor[] unconfirmed)
    {
        Startup.Readiness.Declared.Host();
        _settling = runtime.RunUntilStopAsync(() => runtime.SettleGroupsAsync(QueryGroupsAsync, stopping));
        _confirming = runtime.RunUntilStopAsync(() => runtime.ConfirmGroupsAsync(unconfirmed, stopping));
        _starting = runtime.RunUntilStopAsync(() => Startup.RunAsync(QueryGroupsAsync));
    }

    /// <summary>Starts the remaining maintenance once the node is up.</summary>
    /// <param name="missing">The configured groups that the node is not yet a member of.</param>
    internal void Begin(GroupActor[] missing) => _watching = WatchAsync(missing);

    /// <summary>Completes shortly after the node begins to stop.</summary>
    internal async Task EndAsync()
    {
        await _settling;
        await _confirming;
        await _starting;
        await _watching;
        await joins.Arrived;
    }

    // A node that has already joined continues with the groups that an earlier start didn't get to. A group that can't
    // be joined now blocks nothing else.
    private async Task WatchAsync(GroupActor[] missing)
    {
        // A node that isn't a witness joins existing groups automatically.
        DeclaredGroups declared = Startup.Readiness.Declared;
        Task creating = runtime.RunUntilStopAsync(() =>
            declared.RunAsync(id => requests.CreateAsync(id, default, stopping), stopping)
        );
        Task joining = ContextTasks.WhenAllAsync(
            (declared.CreatesConfigured && options.JoinAs != MemberKind.Witness ? [] : missing).Select(group =>
                runtime.RunUntilStopAsync(() => joins.JoinLateAsync(group))
            )
        );
        Task claiming = runtime.RunUntilStopAsync(() => priorities.RunAsync(stopping));
        Task timing = runtime.RunUntilStopAsync(Unlisted.WatchPausesAsync);
        await runtime.RunUntilStopAsync(MaintainAsync);
        await timing;
        await claiming;
        await _versions.Round;
        await _recording;
        await _heldNames.Round;
        await membership.Round;
        await Unlisted.Round;
        await Results.Round;
        await creating;
        await joining;
    }

    private async Task MaintainAsync()
    {
        while (true)
        {
            _versions.Poll();

            // This includes groups that have started since the last round.
            if (!await addresses.IsAnnouncedAsync(stopping) && options.HasSeeds)
            {
                // Peers that dial this node's old address never connect, so their own addresses stay unknown here, and
                // the local log may not contain them yet.
                await joins.QuerySeedsAsync(GraftNode.DefaultGroup, network.Learn, stopping);
            }

            await Task.Delay(Interval, runtime.Clock.Time, stopping);
            network.DropNonMembers();
            network.LinkVoters();
            removals.ForgetOutdated();
            joins.JoinCreated();
            if (runtime.Registry.Revision > 0)
            {
                runtime.EraseDeleted();
                _heldNames.Poll();
            }

            membership.Poll();
            Unlisted.Poll();
            Results.Poll();
            _recording = _recording.IsCompleted ? runtime.RunUntilStopAsync(Startup.RecordContractsAsync) : _recording;
            await search.PollAsync();
            await Startup.Readiness.Origin.RecordAsync(isRetry: true, stopping);
        }
    }

    /// <summary>Asks the other members for the groups, which a witness's or a new node's state doesn't list.</summary>
    /// <returns>Null if no member responds.</returns>
    internal async Task<IReadOnlyCollection<GroupId>?> QueryGroupsAsync(
        GroupActor first,
        CancellationToken cancellation
    )
    {
        bool hasKnownAddress = false;
        foreach (Member member in first.View.Membership.Members.ToArray())
        {
            if (member.Id == runtime.Identity.Node || member.IsWitness || network.AddressOf(member.Id) is null)
            {
                continue;
            }

            hasKnownAddress = true;
            try
            {
                CallReply reply = await network.Endpoint.CallAsync(
                    member.Id,
                    CallMethod.ListGroups,
                    GraftNode.DefaultGroup,
                    default,
                    QueryTimeout,
                    hops: 0,
                    cancellation
                );
                if (reply.Status == ReplyStatus.Done && GroupList.TryRead(reply.Body.Span) is { } groups)
                {
                    return groups;
                }
            }
            catch (CallException)
            {
                // Try the next member.
            }
        }

        if (!hasKnownAddress && options.HasSeeds)
        {
            await joins.QuerySeedsAsync(GraftNode.DefaultGroup, network.Learn, cancellation);
        }

        return null;
    }
}
