using Graft.Consensus;
using Graft.Network;
using Graft.Run;

namespace Graft.Cli;

/// <summary>Queries how far the members have replicated each of a cluster's Raft groups.</summary>
internal static class ReplicationProgress
{
    internal const string LagUnknown = "the replication lag is unknown";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan BriefTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Adds <see cref="MemberHealth.Pages"/> if the members report an application.</summary>
    internal static async Task<MemberHealth> AddPagesAsync(
        Invocation run,
        MembersView view,
        MemberHealth vitals,
        CancellationToken cancellation,
        TimeSpan? limit = null
    )
    {
        if (vitals.Program is null)
        {
            return vitals with { IsLagUnknown = vitals is { All.Count: 0, Unreported.Count: > 0 } };
        }

        // Unless the application is up, the group may have no leader, or may not exist yet.
        bool expectsLeader =
            vitals is { Program.State: ProgramState.Up } or { Program.Active: null, Unreported.Count: > 0 };
        TimeSpan timeout = expectsLeader ? run.TimeoutAtMost(limit) : BriefTimeout;
        MembersView? pages = await TryListAsync(run, view, ProgramNode.Pages, timeout, cancellation);
        return vitals with { Pages = pages, IsLagUnknown = pages is null && expectsLeader };
    }

    /// <summary>Adds <see cref="MemberHealth.Lagging"/>, which takes a few seconds if there is such a voter.</summary>
    internal static async Task<MemberHealth> AddLaggingAsync(
        Invocation run,
        MembersView view,
        MemberHealth vitals,
        CancellationToken cancellation,
        TimeSpan? limit = null
    )
    {
        // The usual case of an idle cluster needs none of the code below, which would have to be JIT-compiled.
        if (vitals.Pages is null && vitals.Groups.Led.Count == 0 && view.Members.All(static member => member.Lag == 0))
        {
            return vitals;
        }

        using var calls = new SemaphoreSlim(OtherGroups.CallsMax);
        TimeProvider time = run.Terminal.Time;
        TimeSpan timeout = run.TimeoutAtMost(limit ?? MembersView.CatchUpTimeout);

        // A voter that is down is reported as such, except in the page group, where it counts as lagging.
        List<(GroupId Id, MembersView First, MembersView Voters)> groups = [(GraftNode.DefaultGroup, view, view)];
        groups.AddRange(vitals.Groups.Led.Select(static row => (row.Id, row.View, row.View)));
        if (vitals.Pages is { } pages)
        {
            groups.Add((ProgramNode.Pages, pages, view));
        }

        List<NodeId>?[] found = await Task.WhenAll(
            groups.Select(group =>
                FindLaggingAsync(group.First, group.Voters, () => RefreshAsync(group.Id), time, timeout)
            )
        );
        return vitals with
        {
            Lagging =
            [
                .. groups
                    .Select((group, i) => new GroupFacts(group.Id, group.First) { Lagging = found[i] ?? [] })
                    .Where(static group => group.Lagging.Count > 0),
            ],
            IsLagUnknown = vitals.IsLagUnknown || Array.Exists(found, static nodes => nodes is null),
        };

        async Task<MembersView?> RefreshAsync(GroupId group)
        {
            // The call reports a cancellation in the form that the caller expects.
            await Task.Delay(PollInterval, time, CancellationToken.None);
            await calls.WaitAsync(CancellationToken.None);
            try
            {
                return await TryListAsync(run, view, group, timeout, cancellation);
            }
            finally
            {
                calls.Release();
            }
        }
    }

    /// <summary>Returns the voters that don't receive, in time, the entries that a group's leader has now.</summary>
    /// <remarks>
    /// A limit on the lag wouldn't work: a busy group has thousands of small entries in flight, a few hundred large
    /// ones can take minutes, and a new leader reports its whole log as the lag.
    /// </remarks>
    /// <param name="first">The group's current view.</param>
    /// <param name="voters">The view that determines which members are voters and up.</param>
    /// <param name="refresh">Pauses, and returns a newer view, or null if the leader doesn't respond.</param>
    /// <param name="time">The clock.</param>
    /// <param name="timeout">How long the voters may take.</param>
    /// <returns>Null if the leader didn't respond at the end, so that the voters' progress is unknown.</returns>
    internal static async Task<List<NodeId>?> FindLaggingAsync(
        MembersView first,
        MembersView voters,
        Func<Task<MembersView?>> refresh,
        TimeProvider time,
        TimeSpan timeout
    )
    {
        long began = time.GetTimestamp();
        var progress = new GroupProgress(first, first.Last, first.Last);
        List<NodeId> lagging = progress.ListExpected(voters);
        lagging.RemoveAll(progress.IsUpToDate);

        // The last query starts after the timeout, so that a pause of this process isn't blamed on a voter.
        for (bool isLast = false; lagging.Count > 0 && !isLast; )
        {
            isLast = time.GetElapsedTime(began) >= timeout;
            if (await refresh() is { } next)
            {
                lagging.RemoveAll((progress with { View = next }).IsUpToDate);

                // Don't wait for voters that have gone down since the first view.
                isLast |= lagging.TrueForAll(node =>
                    first.Find(node) is { IsReachable: true } && next.Find(node) is { IsReachable: false }
                );
            }
            else if (isLast)
            {
                return null;
            }
        }

        return lagging;
    }

    /// <summary>Queries a group's leader over the open connections. Returns null if none responds.</summary>
    /// <remarks>A node forwards the call to the group's leader, but only if the node belongs to the group.</remarks>
    internal static async Task<MembersView?> TryListAsync(
        Invocation run,
        MembersView view,
        GroupId group,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        long began = run.Terminal.Time.GetTimestamp();
        foreach (CallConnection node in OtherGroups.FindConnections(run, view))
        {
            MembersView? listed = await OtherGroups.TryListAsync(node, group, timeout, cancellation);
            if (listed is not null || run.Terminal.Time.GetElapsedTime(began) >= timeout)
            {
                return listed;
            }
        }

        return null;
    }
}
