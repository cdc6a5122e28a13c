using Graft.Network;

namespace Graft.Server;

/// <summary>Caches the leader's view of the members, with one query shared by all callers. Thread-safe.</summary>
/// <remarks>
/// Followers don't normally contact each other, so a follower doesn't know whether the others are up. If the leader has
/// just died, callers get the cached view instead of blocking.
/// </remarks>
/// <param name="findGroup">Returns the group, or null if this node doesn't have it.</param>
internal sealed class LeaderView(Func<GraftGroup?> findGroup)
{
    // Kept short because the status page must load quickly even when the leader is gone.
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMilliseconds(30);

    // A view younger than this is returned without a new query.
    private static readonly TimeSpan Freshness = TimeSpan.FromMilliseconds(900);

    // A view older than this is discarded as stale.
    private static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private readonly LagHistory _history = new();
    private Task _refresh = Task.CompletedTask;
    private MembersView? _last;
    private long _at;

    /// <summary>Returns the leader's view, or null if no leader is known or the leader hasn't responded yet.</summary>
    internal async ValueTask<MembersView?> GetAsync()
    {
        if (findGroup() is not { Leader: { } leader } group)
        {
            return null;
        }

        if (Find(leader, Freshness) is { } fresh)
        {
            return fresh;
        }

        Task refresh;
        lock (_gate)
        {
            // The query is shared, so don't tie it to the first caller's cancellation token.
            refresh = _refresh = _refresh.IsCompleted ? RefreshAsync(group) : _refresh;
        }

        // Without any view, other members would appear to be down, and lagging ones to be healthy.
        MembersView? earlier = Find(leader, AgeMax);
        await (earlier is null ? refresh : Task.WhenAny(refresh, Task.Delay(WaitTimeout, CancellationToken.None)));
        return Find(leader, AgeMax) ?? earlier;
    }

    /// <inheritdoc cref="LagHistory.IsLagging"/>
    internal bool IsLagging(Consensus.NodeId node)
    {
        lock (_gate)
        {
            return _last is not null && _history.IsLagging(_last, node);
        }
    }

    private MembersView? Find(Consensus.NodeId leader, TimeSpan age)
    {
        lock (_gate)
        {
            return _last?.Leader == leader && TimeProvider.System.GetElapsedTime(_at) <= age ? _last : null;
        }
    }

    private async Task RefreshAsync(GraftGroup group)
    {
        if (await ClusterView.QueryLeaderAsync(group, CancellationToken.None) is { } view)
        {
            lock (_gate)
            {
                (_last, _at) = (view, TimeProvider.System.GetTimestamp());
                _history.Record(view, TimeProvider.System.GetElapsedTime(0, _at));
            }
        }
    }
}
