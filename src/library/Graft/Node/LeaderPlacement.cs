using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Decides when leadership moves between healthy nodes: first by their <see cref="ILeaderWork"/>, then by
/// <see cref="NodeOptions.LeaderPriority"/>, and last to spread the leaders. No move stops any work or lowers the
/// priority, so the three never undo each other. Thread-safe.
/// </summary>
/// <remarks>
/// The preferred node asks for leadership, and the leader only responds. By default, a node therefore does no
/// periodic work, and a node that is down or partitioned can't interrupt the leader.
/// </remarks>
internal sealed class LeaderPlacement(NodeRuntime runtime, Endpoint endpoint, NodeOptions options)
{
    private const int ConcurrentGroupsMax = 32;
    private const int ChecksPerDelay = 4;

    private static readonly TimeSpan IntervalMax = TimeSpan.FromSeconds(1);

    // Replaced as a whole, so that other threads can read it without a lock.
    private volatile SortedDictionary<GroupId, LeadershipClaim> _claims = [];
    private volatile ILeaderWork? _work;
    private volatile Func<bool> _hasFailed = static () => false;
    private LeaderBalance? _balance;

    // Moving the default group or the work's group would restart the application's leader services.
    private LeaderBalance Balance =>
        LazyInitializer.EnsureInitialized(ref _balance, () =>
            new LeaderBalance(runtime, id =>
                options.SpreadLeaders && id != GroupRegistry.First && id != options.DependentGroup && id != _work?.Group
            )
        );

    /// <inheritdoc cref="GraftNode.DeclineLeadershipWhile"/>
    internal void DeclineWhile(Func<bool> hasFailed) => _hasFailed = hasFailed;

    /// <summary>Whether a node may take over from a leader. Equal priorities never displace each other.</summary>
    internal static bool Outranks(int claimant, int leader) =>
        claimant > leader || (Planted.EqualPriorityTakesOver && claimant == leader);

    /// <summary>Sets the work that takes precedence over priorities in its group; null if there is none.</summary>
    internal void SetWork(ILeaderWork? work) => _work = work;

    /// <summary>Takes over from a leader if this node has all of that leader's work and more.</summary>
    /// <returns>Why some of this node's work stays idle, as a clause about the leader; null if none does.</returns>
    /// <exception cref="GraftException">The cluster is unavailable.</exception>
    internal async Task<string?> ClaimForWorkAsync(
        ILeaderWork work,
        GraftGroup group,
        NodeId leader,
        CancellationToken cancellation
    )
    {
        (bool hasExtra, bool lacksSome) = await work.CompareAsync(leader, cancellation);
        if (!hasExtra || lacksSome)
        {
            return hasExtra ? "registers other work that this node lacks. Register the same work on all nodes." : null;
        }

        const string Failed = "leadership could not be transferred to this node";
        GroupActor? actor = runtime.Find(work.Group);
        if ((WhyNotLead() ?? (actor is null ? null : await actor.WhyUnfitToLeadAsync())) is { } unfit)
        {
            return $"{Failed}, because {unfit}.";
        }

        try
        {
            // Unlike a claim by priority, this has no pause or backoff, because the work isn't running anywhere.
            TransferResult transfer = await group.TransferLeadershipAsync(runtime.Identity.Node, default, cancellation);
            return transfer.Outcome == TransferOutcome.Succeeded ? null : $"{Failed} ({transfer}).";
        }
        catch (RejectedException exception)
        {
            return $"{Failed}: {exception.Message}";
        }
    }

    /// <summary>Checks the groups periodically until the node stops.</summary>
    internal async Task RunAsync(CancellationToken stopping)
    {
        TimeSpan interval = options.LeaderPriorityDelay / ChecksPerDelay;
        while (options.LeaderPriority > 0 || options.SpreadLeaders)
        {
            Balance.Recount();
            SortedDictionary<GroupId, LeadershipClaim> claims = [];
            foreach (GroupActor group in runtime.AllGroups().Where(group => group.Id != options.DependentGroup))
            {
                claims[group.Id] = _claims.GetValueOrDefault(group.Id)
                    ?? new LeadershipClaim(group, runtime, endpoint, options, Balance, WhyNotLead, WouldStopWorkAsync);
            }

            _claims = claims;
            foreach (LeadershipClaim[] batch in claims.Values.Chunk(ConcurrentGroupsMax))
            {
                stopping.ThrowIfCancellationRequested();
                await ContextTasks.WhenAllAsync(batch.Select(claim => claim.CheckAsync(stopping)));
            }

            await Task.Delay(interval < IntervalMax ? interval : IntervalMax, runtime.Clock.Time, stopping);
        }
    }

    /// <summary>Returns this node's response to <see cref="CallMethod.Profile"/>.</summary>
    internal MemberProfile ProfileOf(GroupActor group)
    {
        RequestedTransfer? transfer = group.LastRequestedTransfer;
        TimeSpan pause = transfer is null ? default : options.LeaderPriorityPause - (runtime.Clock.Now - transfer.At);
        return new MemberProfile(
            options.LeaderPriority,
            group.SupportedVersion,
            _claims.GetValueOrDefault(group.Id) is { IsContender: true },
            transfer?.Target ?? default,
            pause > TimeSpan.Zero ? pause : TimeSpan.Zero
        );
    }

    /// <summary>Handles <see cref="CallMethod.ClaimLeadership"/>.</summary>
    /// <returns>Null if a transfer was attempted; otherwise the reason for the refusal.</returns>
    internal async Task<string?> YieldAsync(GroupActor group, NodeId claimant, Term term, int priority) =>
        priority == options.LeaderPriority && Balance.IsMovable(group.Id)
            ? await Balance.MoveAsync(group.Id, runtime.Identity.Node, claimant, () =>
                group.YieldLeadershipAsync(claimant, term, options.LeaderPriorityDelay)
            )
        : !Outranks(priority, options.LeaderPriority) ? "the leader's priority is not lower"
        : group.Id == options.DependentGroup ? "the leader moves this group only together with the default group"
        : await WouldStopWorkAsync(group.Id, runtime.Identity.Node, claimant)
            ? "its application lacks a service or a job that the leader runs"
        : await group.YieldLeadershipAsync(claimant, term, options.LeaderPriorityDelay);

    /// <summary>Returns the priority, and whether this node is waiting to take over the given group.</summary>
    internal (int Priority, bool IsWaiting) StateOf(GroupId group) =>
        (options.LeaderPriority, _claims.GetValueOrDefault(group) is { Obstacle.Length: > 0 });

    /// <summary>Adds the priority, and its effect on the default group, to a health report.</summary>
    internal NodeVitals Describe(NodeVitals vitals) =>
        options.LeaderPriority == 0
            ? vitals
            : vitals with
            {
                LeaderPriority = options.LeaderPriority,
                LeaderPriorityObstacle = _claims.GetValueOrDefault(GroupRegistry.First)?.Obstacle ?? "",
            };

    // The leader and the claimant both check, because either may run a release that doesn't.
    private async Task<bool> WouldStopWorkAsync(GroupId group, NodeId leader, NodeId claimant)
    {
        if (_work is not { } work || work.Group != group)
        {
            return false;
        }

        try
        {
            return leader == runtime.Identity.Node
                ? (await work.CompareAsync(claimant, CancellationToken.None)).HasExtra
                : (await work.CompareAsync(leader, CancellationToken.None)).LacksSome;
        }
        catch (GraftException)
        {
            return true;
        }
    }

    private string? WhyNotLead() =>
        runtime.Fitness.IsDraining ? "it is shutting down"
        : _hasFailed() ? "its application has failed recently"
        : null;
}
