using Graft.Network;

namespace Graft;

/// <summary>Caches the leader's view of the members, with one query shared by all callers. Thread-safe.</summary>
/// <remarks>
/// Followers don't normally contact each other, so a follower doesn't know whether the others are up. If the leader has
/// just died, callers get the cached view instead of blocking.
/// </remarks>
internal sealed class LeaderView(GroupActor group, LeaderRequests leaders, TimeProvider time)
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
    internal async Task<GroupProgress?> GetAsync()
    {
        if (group.View.Leader is not { } leader)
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
            refresh = _refresh = _refresh.IsCompleted ? RefreshAsync() : _refresh;
        }

        // Without any view, other members would appear to be down, and the health would be unknown.
        GroupProgress? earlier = Find(leader, AgeMax);
        await (earlier is null ? refresh : BoundedWait.ForAsync(refresh, WaitTimeout, time));
        return Find(leader, AgeMax) ?? earlier;
    }

    private GroupProgress? Find(Consensus.NodeId leader, TimeSpan age)
    {
        lock (_gate)
        {
            return _last?.View.Leader == leader && time.GetElapsedTime(_at) <= age ? _last : null;
        }
    }

    // The leader responds from memory, so a quiesced group stays quiesced.
    private async Task<MembersView?> QueryAsync()
    {
        try
        {
            WriteResult result = await leaders.RequestAsync(
                group,
                CallMethod.ListMembers,
                default,
                MemberWatch.QueryTimeout,
                hops: 0,
                CancellationToken.None
            );
            return MembersView.TryRead(result.Answer.Span);
        }
        catch (GraftException)
        {
            return null;
        }
    }

    // Only one refresh runs at a time, so the history needs no lock.
    private async Task RefreshAsync()
    {
        long began = time.GetTimestamp();
        GroupProgress? progress = null;
        while (await QueryAsync() is { } view)
        {
            progress = _history.Record(view, time.GetElapsedTime(0));
            if (!progress.IsInconclusive || time.GetElapsedTime(began) >= SettleTimeout)
            {
                break;
            }

            await Task.Delay(SettleInterval, time, CancellationToken.None);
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
