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

    // After a pause, one view can't distinguish a lagging voter from the normal lag of a busy group.
    private static readonly TimeSpan SettleTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan SettleInterval = TimeSpan.FromMilliseconds(25);

    private readonly Lock _gate = new();
    private readonly LagHistory _history = new();
    private Task _refresh = Task.CompletedTask;
    private GroupProgress? _last;
    private long _at;

    /// <summary>Returns the leader's view, or null if no leader is known or the leader hasn't responded yet.</summary>
    internal async ValueTask<GroupProgress?> GetAsync()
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

        // Without any view, other members would appear to be down, and the health would be unknown.
        GroupProgress? earlier = Find(leader, AgeMax);
        await (earlier is null ? refresh : Task.WhenAny(refresh, Task.Delay(WaitTimeout, CancellationToken.None)));
        return Find(leader, AgeMax) ?? earlier;
    }

    private GroupProgress? Find(Consensus.NodeId leader, TimeSpan age)
    {
        lock (_gate)
        {
            return _last?.View.Leader == leader && TimeProvider.System.GetElapsedTime(_at) <= age ? _last : null;
        }
    }

    // Only one refresh runs at a time, so the history needs no lock.
    private async Task RefreshAsync(GraftGroup group)
    {
        TimeProvider time = TimeProvider.System;
        long began = time.GetTimestamp();
        GroupProgress? progress = null;
        while (await ClusterView.QueryLeaderAsync(group, CancellationToken.None) is { } view)
        {
            progress = _history.Record(view, time.GetElapsedTime(0));
            if (!progress.IsInconclusive || time.GetElapsedTime(began) >= SettleTimeout)
            {
                break;
            }

            await Task.Delay(SettleInterval, CancellationToken.None);
        }

        if (progress is not null)
        {
            lock (_gate)
            {
                (_last, _at) = (progress, time.GetTimestamp());
            }
        }
    }
}
